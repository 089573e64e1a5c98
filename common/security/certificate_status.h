/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CERTIFICATE_STATUS_H
#define COMMON_SECURITY_CERTIFICATE_STATUS_H

/*
 * Revocation check of a certificate by CRL or OCSP. Fails closed: an unknown status is rejected. Can block for seconds.
 */
#include <stdbool.h>

#include "common/security/revocation_cache.h"

enum { CERTIFICATE_REFUSAL_BYTES = 200 };

/* by_ocsp: try OCSP first and fall back to CRLs. False: refusal has the TLS error message. */
bool certificate_status_is_good(struct revocation_cache *a, bool by_ocsp, X509 *certificate,
                                X509 *issuer, char refusal[CERTIFICATE_REFUSAL_BYTES]);

#endif
