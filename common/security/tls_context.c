/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/tls_context.h"

#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/buf.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "common/security/tls.h"
#include "common/security/tls_store.h"

/* Calls take for each piece between commas, without the blanks around it, until one is refused. */
static bool for_each_piece(const char *list, bool (*take)(void *arg, const char *piece), void *arg)
{
    static const char separators[] = ", \t";
    for (const char *at = list + strspn(list, separators); *at; at += strspn(at, separators)) {
        size_t len = strcspn(at, separators);
        char *piece = xstrndup(at, len);
        bool ok = take(arg, piece);
        free(piece);
        if (!ok) {
            return false;
        }
        at += len;
    }
    return true;
}

/* ---- protocols ------------------------------------------------------------------------------- */

struct protocols {
    bool v1_2;
    bool v1_3;
    char **error;
};

/* Java knows them too, and does not speak them: they may stand in a list beside others. */
static bool is_old(const char *name)
{
    static const char *const old[] = { "SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1" };
    for (size_t i = 0; i < sizeof(old) / sizeof(old[0]); i++) {
        if (strcasecmp(name, old[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool take_protocol(void *arg, const char *name)
{
    struct protocols *p = arg;
    bool is_any = strcasecmp(name, "TLS") == 0;
    bool is_1_2 = strcasecmp(name, "TLSv1.2") == 0;
    bool is_1_3 = strcasecmp(name, "TLSv1.3") == 0;
    if (!is_any && !is_1_2 && !is_1_3 && !is_old(name)) {
        *p->error = xasprintf("protocol %s: only TLSv1.2 and TLSv1.3 are supported", name);
        return false;
    }
    p->v1_2 |= is_any || is_1_2;
    p->v1_3 |= is_any || is_1_3;
    return true;
}

static bool set_protocols(SSL_CTX *ctx, const struct tls_options *o, char **error)
{
    struct protocols p = { .error = error };
    const char *list = o->enabled_protocols ? o->enabled_protocols : o->protocol;
    if (!for_each_piece(list ? list : "TLS", take_protocol, &p)) {
        return false;
    }
    if (!p.v1_2 && !p.v1_3) {
        *error = xasprintf("protocol %s: only TLSv1.2 and TLSv1.3 are supported", list ? list : "");
        return false;
    }
    SSL_CTX_set_min_proto_version(ctx, p.v1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(ctx, p.v1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
    return true;
}

/* ---- cipher suites --------------------------------------------------------------------------- */

/* OpenSSL keeps those of TLS 1.3 in a list of their own, and has other names for the older ones. */
struct suites {
    struct buf v1_2;
    struct buf v1_3;
    struct buf unknown;
};

static void add_name(struct buf *to, const char *separator, const char *name)
{
    buf_printf(to, "%s%s", buf_readable(to) > 0 ? separator : "", name);
}

/* Java has some that OpenSSL has given up. The others of the list are as good without them. */
static bool take_suite(void *arg, const char *name)
{
    struct suites *s = arg;
    const char *openssl_name = OPENSSL_cipher_name(name);
    if (strcmp(openssl_name, "(NONE)") == 0) {
        add_name(&s->unknown, ", ", name);
    } else {
        add_name(strstr(name, "_WITH_") ? &s->v1_2 : &s->v1_3, ":", openssl_name);
    }
    return true;
}

static bool set_suites(SSL_CTX *ctx, const struct tls_options *o, char **error)
{
    struct suites s = { BUF_EMPTY, BUF_EMPTY, BUF_EMPTY };
    if (!o->ciphersuites) {
        return true;
    }
    for_each_piece(o->ciphersuites, take_suite, &s);
    /* An empty list of either kind leaves only the other kind. */
    char *v1_2 = buf_take_str(&s.v1_2);
    char *v1_3 = buf_take_str(&s.v1_3);
    char *unknown = buf_take_str(&s.unknown);
    bool ok = *v1_2 || *v1_3;
    if (!ok) {
        *error = xasprintf("cipher suites %s: OpenSSL has none of them", o->ciphersuites);
    } else if (*unknown) {
        log_warn("tls", "ignoring cipher suites that OpenSSL does not support: %s", unknown);
    }
    if (ok &&
        ((*v1_2 && !SSL_CTX_set_cipher_list(ctx, v1_2)) || !SSL_CTX_set_ciphersuites(ctx, v1_3))) {
        *error = xasprintf("cipher suites %s: OpenSSL refuses them", o->ciphersuites);
        ok = false;
    }
    if (ok && !*v1_2) {
        SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION);
    }
    if (ok && !*v1_3) {
        SSL_CTX_set_max_proto_version(ctx, TLS1_2_VERSION);
    }
    free(v1_2);
    free(v1_3);
    free(unknown);
    return ok;
}

/* ---- life ------------------------------------------------------------------------------------ */

/* No resumption: every connection shows its certificate again, so that an exchanged trust store counts
 * for all that come after it. */
static void set_modes(SSL_CTX *ctx)
{
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(ctx, 0);
    SSL_CTX_set_dh_auto(ctx, 1);
}

static int accept_verify(int client_auth)
{
    switch (client_auth) {
    case TLS_CLIENT_AUTH_NONE:
        return SSL_VERIFY_NONE;
    case TLS_CLIENT_AUTH_WANT:
        return SSL_VERIFY_PEER;
    default:
        return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    }
}

static bool set_key(SSL_CTX *ctx, const struct tls_options *o, char **error)
{
    bool is_needed = !o->is_client || o->key_store.location;
    return !is_needed || tls_store_load_key(ctx, &o->key_store, error);
}

static bool set_trust(SSL_CTX *ctx, const struct tls_options *o, char **error)
{
    if (o->trust_store.location) {
        return tls_store_load_trust(ctx, &o->trust_store, o->is_client, error);
    }
    if (o->client_auth == TLS_CLIENT_AUTH_NONE) {
        return true;
    }
    *error = xstrdup("trustStore.location is not set: peer certificates cannot be verified");
    return false;
}

struct tls_context *tls_context_load(const struct tls_options *o, char **error)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    BIO_METHOD *bytes = tls_bytes_method();
    if (!ctx || !bytes) {
        *error = xstrdup("OpenSSL is out of memory");
        goto err_free;
    }
    set_modes(ctx);
    if (!set_protocols(ctx, o, error) || !set_suites(ctx, o, error) || !set_key(ctx, o, error) ||
        !set_trust(ctx, o, error)) {
        goto err_free;
    }
    struct tls_context *c = xcalloc(1, sizeof(*c));
    *c = (struct tls_context){ 1, ctx, bytes, accept_verify(o->client_auth), tls_validity_of(ctx) };
    return c;

err_free:
    ERR_clear_error();
    BIO_meth_free(bytes);
    SSL_CTX_free(ctx);
    return NULL;
}

bool tls_context_replace(struct tls_context **current, struct tls_context *next, int64_t now_s)
{
    if (*current && !tls_validity_may_replace(&(*current)->validity, &next->validity, now_s)) {
        return false;
    }
    tls_context_unref(*current);
    *current = next;
    return true;
}

struct tls_context *tls_context_ref(struct tls_context *c)
{
    c->refcount++;
    return c;
}

void tls_context_unref(struct tls_context *c)
{
    if (c && --c->refcount == 0) {
        SSL_CTX_free(c->ctx);
        BIO_meth_free(c->bytes);
        free(c);
    }
}
