/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_AUDIT_H
#define SERVER_ADMIN_AUDIT_H

/*
 * Lines of the audit log: who has changed what, or tried to. Apache 3.8's form, `key=value` with
 * tabs between them; control characters in values are shown as \xNN, so that a client cannot forge
 * lines. The last key, zxid, is an addition: `zkserver history` finds the line of a txn by it.
 * Each line ends with a newline. Any thread.
 */
#include "common/buf.h"
#include "server/core/client.h"
#include "server/tree/data_tree.h"

/* A write of a client that is over; a multi that went well is a line for each of its ops. body: as
 * it came. */
void audit_print_request(const struct client *c, const char *ip, int32_t type, struct slice body,
                         const struct apply_result *result, int64_t zxid, struct buf *out);
/* An ephemeral that goes with its session. user: that of this process. */
void audit_print_ephemeral(int64_t session_id, int64_t zxid, const char *user, struct slice path,
                           struct buf *out);
/* operation: serverStart, serverStop. */
void audit_print_server(const char *operation, const char *result, const char *user,
                        struct buf *out);

#endif
