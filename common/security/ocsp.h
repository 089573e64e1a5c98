/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_OCSP_H
#define COMMON_SECURITY_OCSP_H

/*
 * An OCSP client (RFC 6960). It queries the responders that a certificate names, to find out
 * whether the certificate has been revoked.
 */
#include "common/security/revocation_cache.h"

/* Queries the certificate's revocation status, and does not cache the result. If the status is
 * unknown, *why is set to a static string that gives the cause. */
enum revocation_status ocsp_query(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                  const char **why);

#endif
