/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/verify_session.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/number.h"
#include "common/xalloc.h"
#include "server/commands/probe.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"

enum { SILENCE_MS = 60000 }; /* tolerated while requests are outstanding */

struct verify_request {
    int32_t xid;
    verify_on_answer *fn;
    void *arg;
};

static bool fail(struct verify_session *s, const char *why)
{
    if (!s->error) {
        s->error = xasprintf("%s: %s", s->address, why);
    }
    return false;
}

/* ---- the ring of what was asked -------------------------------------------------------------- */

static void ring_grow(struct verify_session *s)
{
    size_t cap = s->asked_cap ? 2 * s->asked_cap : 64;
    struct verify_request *ring = xmalloc(cap * sizeof(*ring));
    for (size_t i = 0; i < s->asked_count; i++) {
        ring[i] = s->asked[(s->asked_first + i) & (s->asked_cap - 1)];
    }
    free(s->asked);
    s->asked = ring;
    s->asked_cap = cap;
    s->asked_first = 0;
}

static void ring_push(struct verify_session *s, struct verify_request request)
{
    if (s->asked_count == s->asked_cap) {
        ring_grow(s);
    }
    s->asked[(s->asked_first + s->asked_count++) & (s->asked_cap - 1)] = request;
}

static struct verify_request ring_pop(struct verify_session *s)
{
    struct verify_request request = s->asked[s->asked_first];
    s->asked_first = (s->asked_first + 1) & (s->asked_cap - 1);
    s->asked_count--;
    return request;
}

/* ---- open and close -------------------------------------------------------------------------- */

/* Splits HOST:PORT or [HOST]:PORT. The caller frees host. */
static bool split_address(const char *address, char **host, int *port)
{
    const char *colon = strrchr(address, ':');
    int64_t number;
    if (!colon || colon == address || !number_parse(colon + 1, 10, 1, 65535, &number)) {
        return false;
    }
    size_t len = (size_t)(colon - address);
    bool in_brackets = len > 2 && address[0] == '[' && address[len - 1] == ']';
    *host = in_brackets ? xstrndup(address + 1, len - 2) : xstrndup(address, len);
    *port = (int)number;
    return true;
}

bool verify_session_init(struct verify_session *s, const struct connection_plan *plan)
{
    static const struct sync_session_settings settings = { .session_timeout_ms = 30000,
                                                           .reply_timeout_ms = 5000,
                                                           .frame_bytes_max = 1 << 29,
                                                           .allows_read_only = true };
    *s = (struct verify_session){ .address = plan->host };
    sync_session_init(&s->session, &settings);
    char *host;
    int port;
    if (!split_address(s->address, &host, &port)) {
        return fail(s, "not of the form HOST:PORT");
    }
    int fd = probe_dial(host, port);
    free(host);
    if (fd < 0) {
        return fail(s, fd == -ENXIO ? "no host of that name" : strerror(-fd));
    }
    return sync_session_open(&s->session, fd, plan) || fail(s, s->session.error);
}

bool verify_session_auth(struct verify_session *s, const char *scheme, const char *credentials)
{
    int err = sync_session_auth(&s->session, scheme, credentials);
    return err == ZK_OK || fail(s, s->session.error ? s->session.error : "refuses the credentials");
}

void verify_session_fini(struct verify_session *s)
{
    if (s->error || s->asked_count > 0) {
        sync_session_abort(&s->session, NULL);
    }
    sync_session_fini(&s->session);
    free(s->asked);
    free(s->error);
}

/* ---- requests and replies -------------------------------------------------------------------- */

void verify_session_ask(struct verify_session *s, int32_t op, struct slice path,
                        verify_on_answer *fn, void *arg)
{
    if (s->asked_count == 0) {
        s->busy_since_ms = clock_now_ms();
    }
    struct buf body = BUF_EMPTY;
    put_slice(&body, path);
    if (op == OP_GET_DATA || op == OP_GET_CHILDREN) {
        put_bool(&body, false); /* no watch */
    }
    ring_push(s, (struct verify_request){ sync_session_queue(&s->session, op, &body), fn, arg });
    buf_fini(&body);
}

static bool dispatch(struct verify_session *s, struct sync_reply *reply)
{
    if (reply->header.err == ZK_SESSION_CLOSED_REQUIRES_AUTH) {
        return fail(s, "requires authentication; use -o auth_file=FILE or -o kerberos");
    }
    if (reply->header.xid == XID_PING) {
        return true;
    }
    if (s->asked_count == 0 || s->asked[s->asked_first].xid != reply->header.xid) {
        return fail(s, "unexpected reply xid");
    }
    struct verify_request request = ring_pop(s);
    request.fn(request.arg, reply->header.err, &reply->body);
    return true;
}

static bool read_replies(struct verify_session *s)
{
    struct sync_reply reply;
    bool ok = sync_session_receive(&s->session);
    while (ok && sync_session_next_reply(&s->session, &reply)) {
        ok = dispatch(s, &reply);
    }
    return s->session.error ? fail(s, s->session.error) : ok;
}

static bool keep_alive(struct verify_session *s)
{
    if (s->asked_count == 0) {
        sync_session_keep_alive(&s->session);
        return true;
    }
    int64_t cutoff_ms = clock_now_ms() - SILENCE_MS;
    return s->busy_since_ms > cutoff_ms || s->session.received_ms > cutoff_ms ||
           fail(s, "timeout waiting for a reply");
}

bool verify_sessions_turn(struct verify_session sessions[2], int timeout_ms)
{
    struct pollfd fds[2];
    for (int i = 0; i < 2; i++) {
        struct verify_session *s = &sessions[i];
        if (!keep_alive(s)) {
            return false;
        }
        fds[i] = sync_session_flush(&s->session);
    }
    if (poll(fds, 2, timeout_ms) < 0 && errno != EINTR) {
        return fail(&sessions[0], strerror(errno));
    }
    for (int i = 0; i < 2; i++) {
        bool readable = fds[i].revents & (POLLIN | POLLHUP | POLLERR);
        if (readable && !read_replies(&sessions[i])) {
            return false;
        }
    }
    return true;
}
