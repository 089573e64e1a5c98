/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_OCSP_H
#define COMMON_SECURITY_OCSP_H

/*
 * OCSP client (RFC 6960): queries the responders that a certificate names.
 */
#include "common/security/revocation_cache.h"

/* Queries the certificate's status, without caching. If it is unknown, *why is the cause, a static string. */
enum revocation_status ocsp_query(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                  const char **why);

#endif
