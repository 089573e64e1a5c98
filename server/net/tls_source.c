/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/tls_source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/security/crl.h"

enum { LOOK_MS = 1000, RETRY_MS = 3000, EXPIRY_CHECK_MS = 60 * 1000, TURN_US_MAX = 4000 };

static void stamp_file(const char *path, struct tls_file_stamp *out)
{
    struct stat st;
    memset(out, 0, sizeof(*out)); /* they are compared as bytes */
    if (path && stat(path, &st) == 0) {
        out->ctime = st.st_ctim;
        out->size = st.st_size;
        out->ino = st.st_ino;
    }
}

static void stamp_all(const struct tls_options *o, struct tls_file_stamp *stamps)
{
    stamp_file(o->key_store.location, &stamps[0]);
    stamp_file(o->trust_store.location, &stamps[1]);
    stamp_file(o->key_store.password_path, &stamps[2]);
    stamp_file(o->trust_store.password_path, &stamps[3]);
}

/* Others are likely to have certificates of the same authority. */
static void warn_of_lists(const struct tls_source *s)
{
    const struct tls_options *o = s->options;
    const X509 *own = SSL_CTX_get0_certificate(s->context->ctx);
    char *url =
        o->checks_revocation && !o->asks_responders && own ? crl_find_unreadable(own) : NULL;
    if (url) {
        log_warn("net",
                 "%s: cannot fetch this server's CRL from %.200s: only http and https are "
                 "supported; peers with such a certificate will be refused",
                 s->name, url);
        free(url);
    }
}

static int64_t now_s(void)
{
    return clock_wall_ms() / 1000;
}

static void check_expiry(struct tls_source *s)
{
    const struct tls_validity *v = &s->context->validity;
    int64_t now = now_s();
    atomic_store(&s->not_after_s, v->not_after_s);
    if (tls_validity_warning_is_due(&s->warning, v, now)) {
        char *text = tls_validity_describe(v, s->options->key_store.location, now);
        log_warn("net", "%s: %s", s->name, text);
        free(text);
    }
}

static bool use_pending(struct tls_source *s, int64_t now)
{
    if (!tls_context_replace(&s->context, s->pending, now)) {
        return false;
    }
    s->pending = NULL;
    log_info("net", "%s: new connections have the new certificates", s->name);
    return true;
}

static void read_again(struct tls_source *s, bool is_retry)
{
    char *error = NULL;
    tls_context_unref(s->pending);
    s->pending = tls_context_load(s->options, &error);
    s->retry_ms = s->pending ? 0 : clock_now_ms() + RETRY_MS;
    int64_t now = now_s();
    if (s->pending && !use_pending(s, now)) {
        error = tls_validity_describe(&s->pending->validity, s->options->key_store.location, now);
    }
    if (error && (s->pending || !is_retry)) {
        log_error("net", "%s: keeping the old certificates, the new ones cannot be used: %s",
                  s->name, error);
    }
    free(error);
}

static bool is_in_force(const struct tls_context *c)
{
    enum tls_validity_state state = tls_validity_state(&c->validity, now_s());
    return state == TLS_VALID || state == TLS_EXPIRES_SOON;
}

/* Reads the same files again while the certificate is not valid, because another entry of the key
 * store may be valid by now. */
static void choose_again(struct tls_source *s)
{
    struct tls_file_stamp now[TLS_SOURCE_FILES];
    if (is_in_force(s->context) || clock_now_ms() < s->choice_ms) {
        return;
    }
    s->choice_ms = clock_now_ms() + RETRY_MS;
    stamp_all(s->options, now);
    char *error = NULL;
    struct tls_context *next =
        memcmp(now, s->stamps, sizeof(now)) == 0 ? tls_context_load(s->options, &error) : NULL;
    if (next && is_in_force(next)) {
        tls_context_unref(s->pending);
        s->pending = next;
        use_pending(s, now_s());
    } else {
        tls_context_unref(next);
    }
    free(error);
}

static void set_timer(struct tls_source *s)
{
    bool is_calm = !s->reloads && tls_validity_state(&s->context->validity, now_s()) == TLS_VALID;
    loop_timer_set(s->loop, &s->timer, clock_now_ms() + (is_calm ? EXPIRY_CHECK_MS : LOOK_MS));
}

/* The stamps are taken before the files are read: what changes meanwhile is seen the next time. */
static void look_at_files(struct tls_source *s)
{
    struct tls_file_stamp now[TLS_SOURCE_FILES];
    stamp_all(s->options, now);
    if (memcmp(now, s->stamps, sizeof(now)) != 0) {
        memcpy(s->stamps, now, sizeof(now));
        read_again(s, false);
    } else if (s->retry_ms != 0 && clock_now_ms() >= s->retry_ms) {
        read_again(s, true);
    } else if (s->pending) {
        use_pending(s, now_s());
    }
}

static void look(void *arg)
{
    struct tls_source *s = arg;
    if (s->reloads) {
        look_at_files(s);
    }
    choose_again(s);
    check_expiry(s);
    set_timer(s);
}

int tls_source_open(struct tls_source *s, struct loop *loop, const char *name,
                    const struct tls_options *options, bool reloads)
{
    char *error = NULL;
    *s = (struct tls_source){ .loop = loop, .name = name, .options = options, .reloads = reloads };
    s->timer = (struct loop_timer){ .fn = look, .arg = s };
    stamp_all(options, s->stamps);
    s->context = tls_context_load(options, &error);
    if (!s->context) {
        log_error("net", "%s: cannot load the TLS configuration: %s", name, error);
        free(error);
        return -EINVAL;
    }
    warn_of_lists(s);
    if (options->checks_revocation || options->asks_responders) {
        int err = revocation_start(loop, options->asks_responders, &s->revocation);
        if (err < 0) {
            log_error("net", "%s: cannot start the revocation threads: %s", name, strerror(-err));
            tls_source_close(s);
            return err;
        }
    }
    check_expiry(s);
    set_timer(s);
    return 0;
}

void tls_source_close(struct tls_source *s)
{
    if (s->loop) {
        loop_timer_cancel(s->loop, &s->timer);
    }
    revocation_stop(s->revocation);
    s->revocation = NULL;
    tls_context_unref(s->context);
    s->context = NULL;
    tls_context_unref(s->pending);
    s->pending = NULL;
    atomic_store(&s->not_after_s, 0);
}

bool tls_source_may_shake_hands(struct tls_source *s)
{
    if (s->turn_ms != s->loop->now_ms) {
        s->turn_ms = s->loop->now_ms;
        s->spent_us = 0;
    }
    return s->spent_us < TURN_US_MAX;
}
