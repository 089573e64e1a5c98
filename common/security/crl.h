/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CRL_H
#define COMMON_SECURITY_CRL_H

/* Certificate revocation lists (CRL, RFC 5280), from the distribution points that a certificate names. */
#include "common/security/revocation_cache.h"

/* Looks the certificate up in its issuer's lists. *why, static, tells what is the matter if that is not known. */
enum revocation_status crl_look_up(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                   const char **why);
/* Returns where the lists of such certificates are, if that is nowhere that can be read; the caller frees it. Else NULL. */
char *crl_find_unreadable(const X509 *certificate);

#endif
