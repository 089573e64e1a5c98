/* SPDX-License-Identifier: Apache-2.0 */
#include "client/sasl_handshake.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"
#include "client/address.h"
#include "client/ticket.h"

/* The size limit for a frame that arrives during the handshake. */
enum { FRAME_BYTES_MAX = 1 << 17 };

static int library_error;

static void start_library(void)
{
    library_error = sasl_library_start();
}

void sasl_handshake_init(struct sasl_handshake *g, const struct security *s, const char *host,
                         bool may_wait)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const char *credentials = auth_list_find(&s->auths, "sasl");
    pthread_once(&once, start_library);
    *g = (struct sasl_handshake){ .security = s, .may_wait = may_wait };
    address_copy_host(host, g->host, sizeof(g->host));
    security_name_login(s, &g->identity);
    security_name_server(s, g->host, &g->server);
    g->user = credentials ? xstrdup(credentials) : NULL;
}

void sasl_handshake_fini(struct sasl_handshake *g)
{
    sasl_client_free(g->client);
    if (g->user) {
        explicit_bzero(g->user, strlen(g->user) + g->password_len);
    }
    free(g->user);
    free(g->error);
    buf_fini(&g->in);
    buf_fini(&g->held);
    buf_fini(&g->out);
}

static void shut(struct sasl_handshake *g, const char *why)
{
    g->state = SASL_HANDSHAKE_FAILED;
    g->error = xstrdup(why);
}

/* Discards the Kerberos ticket after a failed login. The server's key may have changed, so the next
 * login needs a new ticket. */
static void discard_ticket(const struct sasl_handshake *g)
{
    if (!g->user) {
        ticket_discard(g->security, g->host);
    }
}

/* Fails the handshake because the server refused the login. `why` is appended to the error message,
 * and may be empty. */
static void refuse(struct sasl_handshake *g, const char *why)
{
    const char *name = g->identity.name;
    g->state = SASL_HANDSHAKE_FAILED;
    g->is_refused = true;
    discard_ticket(g);
    g->error = xasprintf("the login%s%s is refused%s", *name ? " of " : "", name, why);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Queues a request for the server. token is NULL if the request carries no SASL token. */
static void ask(struct sasl_handshake *g, int32_t op, const struct buf *token)
{
    struct buf request = BUF_EMPTY;
    request_header_encode(&request, &(struct request_header){ ++g->last_xid, op });
    if (token) {
        put_int(&request, (int32_t)token->len);
        buf_append(&request, token->data, token->len);
    }
    put_int(&g->out, (int32_t)request.len);
    buf_append(&g->out, request.data, request.len);
    buf_fini(&request);
}

static void finish_login(struct sasl_handshake *g)
{
    g->state = g->asks_identity ? SASL_HANDSHAKE_WHOAMI : SASL_HANDSHAKE_DONE;
    if (g->asks_identity) {
        ask(g, OP_WHO_AM_I, NULL);
    }
}

/* Passes the server's token to the SASL client, and queues the client's response for the server. In
 * the first call, the server's token is empty. */
static void go_on(struct sasl_handshake *g, struct slice said)
{
    struct buf token = BUF_EMPTY;
    bool has_token;
    enum sasl_outcome outcome =
        sasl_client_take(g->client, said.data, slice_size(said), &token, &has_token);
    g->state = SASL_HANDSHAKE_TOKENS;
    g->is_last = outcome == SASL_LOGIN_DONE;
    if (outcome == SASL_LOGIN_FAILED) {
        shut(g, sasl_client_error(g->client));
    } else if (has_token) {
        ask(g, OP_SASL, &token);
    } else {
        finish_login(g);
    }
    buf_fini(&token);
}

/* Makes sure that there is a Kerberos ticket for the server. Returns NULL on success, or an error
 * message that the caller frees. */
static char *get_ticket(const struct sasl_handshake *g)
{
    if (g->may_wait) {
        return ticket_get(g->security, g->host);
    }
    return ticket_is_valid(g->security, g->host) ? NULL
                                                 : xstrdup("there is no Kerberos ticket yet");
}

static void log_in(struct sasl_handshake *g)
{
    /* For password logins (DIGEST-MD5), every ZooKeeper server uses this service name and host
     * name. */
    struct sasl_client_options options = { .service = "zookeeper", .host = "zk-sasl-md5" };
    char *error = library_error ? xstrdup(sasl_errstring(library_error, NULL, NULL)) : NULL;
    if (g->user) {
        size_t len = strcspn(g->user, ":");
        /* password_len includes the colon after the user name, which is replaced with a NUL
         * below. */
        g->password_len = strlen(g->user) - len;
        options.user = g->user;
        options.password = g->user + len + (g->user[len] == ':');
        g->user[len] = '\0';
    } else {
        options.service = g->server.service;
        options.host = g->server.host;
        error = error ? error : get_ticket(g);
        ticket_select(g->security, g->host);
    }
    if (error) {
        shut(g, error);
        free(error);
        return;
    }
    g->client = sasl_client_begin(&options);
    go_on(g, SLICE_NULL);
}

/* ---- replies --------------------------------------------------------------------------------- */

static void on_session(struct sasl_handshake *g, struct wire *w)
{
    struct connect_response response;
    if (!connect_response_decode(w, &response)) {
        shut(g, "malformed reply during the SASL login; the peer is not a ZooKeeper server");
    } else if (response.timeout_ms <= 0) {
        /* The session has expired, so skip the login and pass the response on to the reader. */
        g->state = SASL_HANDSHAKE_DONE;
    } else {
        log_in(g);
    }
}

/* Returns a hint to append to the error message, or "". A server that refuses the first token has
 * not seen the password yet, so the password cannot be the cause. */
static const char *refusal_hint(const struct sasl_handshake *g)
{
    if (g->user && g->last_xid == 1) {
        return ": the server offers no password login; it needs a JAAS file, and Apache's 3.9 also "
               "fips-mode=false";
    }
    return "";
}

static void on_token(struct sasl_handshake *g, const struct reply_header *header, struct wire *w)
{
    struct slice answer = header->err == 0 ? wire_slice(w) : SLICE_NULL;
    if (header->err != 0 || !wire_ok(w) || (slice_is_null(answer) && !g->is_last)) {
        /* A server that has no SASL configuration replies to the first token with a null token. */
        refuse(g, refusal_hint(g));
        return;
    }
    if (g->is_last) {
        finish_login(g);
    } else if (g->user && slice_size(answer) == 0) {
        refuse(g, ": the server requires a Kerberos ticket, not a password");
    } else {
        go_on(g, answer);
    }
}

static void on_identities(struct sasl_handshake *g, const struct reply_header *header,
                          struct wire *w)
{
    if (header->err == ZK_UNIMPLEMENTED) {
        g->lacks_who_am_i = true;
        shut(g, "ZooKeeper before 3.7 closes the connection after whoAmI; reconnecting without it");
        return;
    }
    int32_t count = header->err == 0 ? wire_int(w) : 0;
    for (int32_t i = 0; i < count && wire_ok(w); i++) {
        struct slice scheme = wire_slice(w);
        struct slice user = wire_slice(w);
        if (slice_eq_str(scheme, "sasl") && slice_size(user) > 0) {
            snprintf(g->identity.name, sizeof(g->identity.name), "%.*s", (int)slice_size(user),
                     (const char *)user.data);
        }
        g->identity.is_super |= slice_eq_str(scheme, "super");
    }
    g->state = SASL_HANDSHAKE_DONE;
}

static void on_frame(struct sasl_handshake *g, struct wire *w)
{
    struct reply_header header;
    if (g->state == SASL_HANDSHAKE_CONNECT) {
        on_session(g, w);
    } else if (!reply_header_decode(w, &header)) {
        shut(g, "malformed reply during the SASL login; the peer is not a ZooKeeper server");
    } else if (header.xid != g->last_xid) {
        return; /* ignore an unrelated reply, which can only be the reply to a ping */
    } else if (g->state == SASL_HANDSHAKE_TOKENS) {
        on_token(g, &header, w);
    } else {
        on_identities(g, &header, w);
    }
}

/* Moves the given number of received bytes to g->held, which the caller reads after the
 * handshake. */
static void pass(struct sasl_handshake *g, size_t bytes)
{
    buf_append(&g->held, buf_head(&g->in), bytes);
    buf_consume(&g->in, bytes);
}

/* Processes the next received frame. Returns false if no complete frame is buffered, or if the
 * frame's length is invalid. */
static bool take_frame(struct sasl_handshake *g)
{
    struct wire w;
    wire_init(&w, buf_head(&g->in), buf_readable(&g->in));
    int32_t len = wire_int(&w);
    if (!wire_ok(&w)) {
        return false;
    }
    if (len < 0 || len > FRAME_BYTES_MAX) {
        shut(g, "malformed reply during the SASL login; the peer is not a ZooKeeper server");
        return false;
    }
    if (wire_left(&w) < (size_t)len) {
        return false;
    }
    bool is_first = g->state == SASL_HANDSHAKE_CONNECT;
    struct wire body;
    wire_init(&body, w.at, (size_t)len);
    on_frame(g, &body);
    if (is_first) {
        pass(g, sizeof(len) + (size_t)len);
    } else {
        buf_consume(&g->in, sizeof(len) + (size_t)len);
    }
    return true;
}

void sasl_handshake_receive(struct sasl_handshake *g, const void *data, size_t len)
{
    buf_append(&g->in, data, len);
    while (g->state < SASL_HANDSHAKE_DONE && take_frame(g)) {
    }
    if (g->state == SASL_HANDSHAKE_DONE) {
        pass(g, buf_readable(&g->in));
    }
}

void sasl_handshake_end(struct sasl_handshake *g)
{
    if (g->state == SASL_HANDSHAKE_CONNECT) {
        g->state = SASL_HANDSHAKE_DONE;
        pass(g, buf_readable(&g->in));
    } else if (g->state == SASL_HANDSHAKE_TOKENS) {
        discard_ticket(g); /* ZooKeeper 3.5 refuses a login by closing the connection */
        shut(g, "the server closed the connection during the SASL login");
    }
}
