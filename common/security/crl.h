/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CRL_H
#define COMMON_SECURITY_CRL_H

/* Checks certificates against certificate revocation lists (CRLs, RFC 5280), which are downloaded
 * from the distribution points that each certificate names. */
#include "common/security/revocation_cache.h"

/* Looks up the certificate in its issuer's CRLs, and returns its revocation status. If the status
 * is unknown, *why is set to a static string that gives the cause. */
enum revocation_status crl_look_up(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                   const char **why);
/* If the certificate names CRL distribution points but none of them is an http or https URL,
 * returns the first URL, which the caller frees. Otherwise returns NULL. */
char *crl_find_unreadable(const X509 *certificate);

#endif
