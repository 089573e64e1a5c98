/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CERTIFICATE_STATUS_H
#define COMMON_SECURITY_CERTIFICATE_STATUS_H

/* Whether a certificate was revoked. What no authority vouches for counts as revoked. May take seconds. */
#include <stdbool.h>

#include "common/security/revocation_cache.h"

enum { CERTIFICATE_REFUSAL_BYTES = 200 };

/* By OCSP: responders go first, and lists tell what they do not. False: refusal says why, as an error of TLS. */
bool certificate_status_is_good(struct revocation_cache *a, bool by_ocsp, X509 *certificate,
                                X509 *issuer, char refusal[CERTIFICATE_REFUSAL_BYTES]);

#endif
