/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_RECONFIG_H
#define SERVER_CORE_RECONFIG_H

/*
 * What a reconfig request makes of a configuration (ZAB-15; Apache's PrepRequestProcessor).
 * Joiners and leavers are names of single servers, a full list replaces everything. Pure.
 */
#include "server/core/quorum_config.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"

/* Makes the configuration that r asks for, with this version; the caller gets the reference. Returns ZK_BAD_ARGUMENTS
 * or ZK_MARSHALLING_ERROR where Apache does. */
enum zk_err reconfig_make(const struct quorum_config *from, const struct reconfig_request *r,
                          int64_t version, struct quorum_config **out);

#endif
