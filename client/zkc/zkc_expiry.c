/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_expiry.h"

#include <stdlib.h>

#include "common/clock.h"
#include "common/log.h"

enum { CHECK_MS = 3600 * 1000 };

/* Returns the validity period of the certificate that the next connection would use. This is
 * normally the certificate in the TLS files. If that certificate cannot be loaded or may not
 * replace the current one, the function returns *current. Errors are ignored here, because the next
 * connection logs them. */
static struct tls_validity next_validity(const struct security *s,
                                         const struct tls_validity *current, int64_t now_s)
{
    char *error = NULL;
    struct tls_context *next = security_load_tls(s, &error);
    struct tls_validity v = next && tls_validity_may_replace(current, &next->validity, now_s)
                                ? next->validity
                                : *current;
    tls_context_unref(next);
    free(error);
    return v;
}

void zkc_expiry_check(struct zkc_expiry *e, const struct security *s,
                      const struct tls_context *current)
{
    if (!current || current->validity.not_after_s == 0) {
        return;
    }
    bool is_new = current->validity.not_after_s != e->current.not_after_s;
    if (!is_new && clock_now_ms() - e->checked_ms < CHECK_MS) {
        return;
    }
    e->current = current->validity;
    e->checked_ms = clock_now_ms();
    int64_t now_s = clock_wall_ms() / 1000;
    const struct tls_validity v = is_new ? e->current : next_validity(s, &e->current, now_s);
    atomic_store(&e->not_after_s, v.not_after_s);
    if (tls_validity_warning_is_due(&e->warning, &v, now_s)) {
        char *text = tls_validity_describe(&v, s->files.key_store.location, now_s);
        log_warn("zkc", "%s", text);
        free(text);
    }
}
