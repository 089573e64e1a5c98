/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_EXPIRY_H
#define CLIENT_ZKC_ZKC_EXPIRY_H

/*
 * Reports when the certificate of the mount's next connection expires: as a metric, and as a daily warning. A connection
 * can outlast a certificate, so the files are also read once an hour. I/O thread. Starts as all 0.
 */
#include <stdatomic.h>
#include <stdint.h>

#include "client/security.h"

struct zkc_expiry {
    _Atomic int64_t not_after_s; /* any thread may read it; 0: there is no certificate */
    struct tls_validity current; /* of the context in use at the last check */
    int64_t checked_ms;          /* monotonic */
    struct tls_validity_warning warning;
};

/* Cheap unless a check is due. current: the context in use, or NULL. */
void zkc_expiry_check(struct zkc_expiry *e, const struct security *s,
                      const struct tls_context *current);

#endif
