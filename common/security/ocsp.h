/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_OCSP_H
#define COMMON_SECURITY_OCSP_H

/* The online certificate status protocol (OCSP, RFC 6960), with the responders that a certificate names. */
#include "common/security/revocation_cache.h"

/* Asks for the certificate's status now. *why, static, tells what is the matter if that is not known. */
enum revocation_status ocsp_query(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                  const char **why);

#endif
