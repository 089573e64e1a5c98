/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/http_fetch.h"

#include <errno.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/host_lookup.h"
#include "common/xalloc.h"

struct line {
    int fd;
    int64_t deadline_ms;
    const atomic_bool *is_stopping; /* checked every LOOK_MS milliseconds while waiting */
};

enum { LOOK_MS = 100, REDIRECTS_MAX = 5 };

static bool wait_for(const struct line *l, short events)
{
    struct pollfd p = { .fd = l->fd, .events = events };
    while (clock_now_ms() < l->deadline_ms && !atomic_load(l->is_stopping)) {
        if (poll(&p, 1, LOOK_MS) == 1) {
            return true;
        }
    }
    return false;
}

/* ---- the BIO between OpenSSL and the socket -------------------------------------------------- */

static int on_read(BIO *bio, char *to, int size)
{
    const struct line *l = BIO_get_data(bio);
    return wait_for(l, POLLIN) ? (int)recv(l->fd, to, (size_t)size, 0) : -1;
}

static int on_write(BIO *bio, const char *from, int len)
{
    const struct line *l = BIO_get_data(bio);
    return wait_for(l, POLLOUT) ? (int)send(l->fd, from, (size_t)len, MSG_NOSIGNAL) : -1;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *line_method(void)
{
    BIO_METHOD *m = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "struct line");
    if (m) {
        BIO_meth_set_read(m, on_read);
        BIO_meth_set_write(m, on_write);
        BIO_meth_set_ctrl(m, on_control);
    }
    return m;
}

/* ---- sending a request ----------------------------------------------------------------------- */

static bool connect_to(struct line *l, const struct addrinfo *address)
{
    int error = 0;
    socklen_t len = sizeof(error);
    l->fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (l->fd >= 0 &&
        (connect(l->fd, address->ai_addr, address->ai_addrlen) == 0 ||
         (errno == EINPROGRESS && wait_for(l, POLLOUT) &&
          getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 && error == 0))) {
        return true;
    }
    if (l->fd >= 0) {
        close(l->fd);
        l->fd = -1;
    }
    return false;
}

static bool dial(struct line *l, const char *host, int port)
{
    struct addrinfo *found = NULL;
    if (host_look_up(host, port, 0, &found) != 0) {
        return false;
    }
    bool ok = false;
    for (const struct addrinfo *a = found; a && !ok; a = a->ai_next) {
        ok = connect_to(l, a);
    }
    freeaddrinfo(found);
    return ok;
}

/* Pushes a TLS BIO on top of the socket's BIO, `line`, and returns the chain. The server's
 * certificate is deliberately not verified, because CRLs and OCSP responses are signed, and plain
 * HTTP does not authenticate the server either. Returns NULL if memory runs out, in which case the
 * caller still owns `line`. */
static BIO *add_tls(BIO *line, const char *host)
{
    SSL *ssl = NULL;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    BIO *tls = ctx ? BIO_new_ssl(ctx, 1) : NULL;
    SSL_CTX_free(ctx);
    if (tls && BIO_get_ssl(tls, &ssl) == 1) {
        SSL_set_tlsext_host_name(ssl, host);
        return BIO_push(tls, line);
    }
    BIO_free(tls);
    return NULL;
}

/* Reads a response body of len bytes, or up to the end of the stream if len is 0. Returns NULL if
 * the body exceeds bytes_max. A truncated body is not detected here, but fails when it is
 * decoded. */
static BIO *read_body(BIO *stream, size_t len, size_t bytes_max)
{
    char chunk[16 * 1024];
    size_t total = 0;
    int got = 0;
    BIO *body = BIO_new(BIO_s_mem());
    xalloc_check(body != NULL);
    BIO_set_flags(body, BIO_FLAGS_NONCLEAR_RST);
    BIO_set_mem_eof_return(body, 0);
    while ((len == 0 || total < len) && (got = BIO_read(stream, chunk, sizeof(chunk))) > 0) {
        total += (size_t)got;
        if (total > bytes_max || BIO_write(body, chunk, got) != got) {
            BIO_free(body);
            return NULL;
        }
    }
    return body;
}

/* Sends the request over the connected BIO `line`, and returns the response body or NULL. If the
 * response is a redirect, *location is set to its target, which the caller frees with
 * OPENSSL_free. */
static BIO *transfer(const struct http_fetch_request *r, BIO *line, bool is_tls, const char *host,
                     const char *port, const char *path, char **location)
{
    BIO *bio = is_tls ? add_tls(line, host) : line;
    if (!bio) {
        return NULL;
    }
    BIO *answer = NULL;
    bool is_der = r->body != NULL;
    OSSL_HTTP_REQ_CTX *http = OSSL_HTTP_open(host, port, NULL, NULL, 0, bio, bio, NULL, NULL, 0, 0);
    if (http && OSSL_HTTP_set1_request(http, path, NULL, r->body_type, r->body, r->type, is_der,
                                       r->bytes_max, 0, 0)) {
        answer = OSSL_HTTP_exchange(http, location);
    }
    if (answer && !is_der) {
        BIO *stream = answer;
        answer = read_body(stream, OSSL_HTTP_REQ_CTX_get_resp_len(http), r->bytes_max);
        BIO_free(stream);
    }
    OSSL_HTTP_close(http, answer != NULL);
    if (is_tls) {
        BIO_pop(bio);
        BIO_free(bio);
    }
    return answer;
}

static BIO *ask_once(const struct http_fetch_request *r, const char *url, int64_t deadline_ms,
                     char **location)
{
    int64_t connect_ms = clock_now_ms() + HTTP_FETCH_CONNECT_MS;
    struct line l = { -1, connect_ms < deadline_ms ? connect_ms : deadline_ms, r->is_stopping };
    char *host = NULL;
    char *port = NULL;
    char *path = NULL;
    int number = 0;
    int is_tls = 0;
    BIO *answer = NULL;
    BIO_METHOD *method = line_method();
    BIO *bio = method ? BIO_new(method) : NULL;
    if (bio && OSSL_HTTP_parse_url(url, &is_tls, NULL, &host, &port, &number, &path, NULL, NULL) &&
        dial(&l, host, number)) {
        l.deadline_ms = deadline_ms;
        BIO_set_data(bio, &l);
        BIO_set_init(bio, 1);
        answer = transfer(r, bio, is_tls != 0, host, port, path, location);
        close(l.fd);
    }
    BIO_free(bio);
    BIO_meth_free(method);
    OPENSSL_free(host);
    OPENSSL_free(port);
    OPENSSL_free(path);
    return answer;
}

/* Resolves a redirect's location against url. Returns the absolute URL, which the caller frees, or
 * NULL if the redirect changes the scheme. */
static char *resolve_location(const char *url, const char *location)
{
    const char *separator = strstr(url, "://");
    if (!separator) {
        return NULL;
    }
    size_t scheme_len = (size_t)(separator - url) + strlen(":");
    if (location[strcspn(location, ":/?")] == ':') {
        return strncasecmp(location, url, scheme_len) == 0 ? xstrdup(location) : NULL;
    }
    size_t origin_len = scheme_len + strlen("//") + strcspn(separator + strlen("://"), "/?");
    if (location[0] == '/') {
        return xasprintf("%.*s%s", (int)(location[1] == '/' ? scheme_len : origin_len), url,
                         location);
    }
    const char *slash = memrchr(url + origin_len, '/', strcspn(url + origin_len, "?"));
    return xasprintf("%.*s/%s", (int)(slash ? (size_t)(slash - url) : origin_len), url, location);
}

BIO *http_fetch(const struct http_fetch_request *r)
{
    int64_t deadline_ms = clock_now_ms() + r->wait_ms;
    BIO *answer = NULL;
    char *url = xstrdup(r->url);
    for (int i = 0; url && i <= REDIRECTS_MAX; i++) {
        char *location = NULL;
        answer = ask_once(r, url, deadline_ms, &location);
        char *next = !answer && location ? resolve_location(url, location) : NULL;
        OPENSSL_free(location);
        free(url);
        url = next;
    }
    free(url);
    return answer;
}
