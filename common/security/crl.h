/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CRL_H
#define COMMON_SECURITY_CRL_H

/* Certificate revocation lists (CRL, RFC 5280), from the distribution points that a certificate names. */
#include "common/security/revocation_cache.h"

/* Looks the certificate up in its issuer's CRLs. If the status is unknown, *why is the cause, a static string. */
enum revocation_status crl_look_up(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                   const char **why);
/* Returns the certificate's distribution point if it has no supported one, else NULL. The caller frees it. */
char *crl_find_unreadable(const X509 *certificate);

#endif
