/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_EXPIRY_H
#define CLIENT_ZKC_ZKC_EXPIRY_H

/*
 * Reports when the client certificate for the mount's next connection expires, both as a metric and
 * as a daily warning. A connection can outlast its certificate, so the TLS files are also read once
 * an hour. Only the I/O thread runs the check. Zero-initialise the struct before use.
 */
#include <stdatomic.h>
#include <stdint.h>

#include "client/security.h"

struct zkc_expiry {
    /* The certificate's expiry time, or 0 if there is no certificate; any thread may read it. */
    _Atomic int64_t not_after_s;
    /* The validity of the certificate that was in use at the last check. */
    struct tls_validity current;
    int64_t checked_ms; /* monotonic time of the last check */
    struct tls_validity_warning warning;
};

/* Updates the certificate's expiry time, and logs a warning if one is due. The call is cheap unless
 * the certificate has changed or an hour has passed. current is the TLS context in use, or NULL. */
void zkc_expiry_check(struct zkc_expiry *e, const struct security *s,
                      const struct tls_context *current);

#endif
