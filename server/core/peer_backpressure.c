/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the memory that unsent replies use (W12). A read request stays at the head of its client's
 * queue until there is enough memory for its reply. The first of these rules that matches decides
 * what happens to a read:
 *
 *   1. If the client's unsent output and the reply together are small, the read is answered.
 *   2. If the unsent output exceeds the client's limit, the read waits until that output is sent.
 *   3. If the server has memory for replies and no client waits for it, the read is answered.
 *   4. If the reply alone is small, the read waits until the unsent output is sent.
 *   5. Otherwise the read waits for the event PEER_REPLY_ROOM, in FIFO order.
 *
 * A read must not see a later write of its session, so the read cannot be deferred once such a
 * write has been submitted. The server therefore submits a write only if it expects to have memory
 * for the replies to the earlier reads.
 */
#include "server/core/peer_parts.h"

#include "server/core/reply_size.h"

static int64_t unsent_bytes(const struct client *c)
{
    return (int64_t)buf_readable(&c->out);
}

static bool is_limited(const struct peer *p)
{
    return p->config.replies.client_bytes_max > 0;
}

static bool has_room_for(const struct peer *p, const struct client *c)
{
    return p->reply_room_bytes > 0 && (list_is_empty(&p->deferred) || c == p->admitted);
}

int64_t peer_expect_reply(const struct peer *p, const struct client *c, const struct pending *r,
                          struct slice body)
{
    return is_limited(p) && !r->for_leader ? reply_size_estimate(p, c, r->type, body) : 0;
}

enum client_wait peer_check_reply(const struct peer *p, const struct client *c,
                                  const struct pending *r, struct slice body)
{
    const struct reply_limits *limits = &p->config.replies;
    if (!is_limited(p)) {
        return CLIENT_WAIT_NONE;
    }
    if (unsent_bytes(c) > limits->client_bytes_max) {
        return CLIENT_WAIT_DRAIN;
    }
    if (has_room_for(p, c)) {
        return CLIENT_WAIT_NONE;
    }
    int64_t bytes = reply_size_estimate(p, c, r->type, body);
    if (bytes > limits->small_bytes) {
        return CLIENT_WAIT_ROOM;
    }
    return unsent_bytes(c) + bytes > limits->small_bytes ? CLIENT_WAIT_DRAIN : CLIENT_WAIT_NONE;
}

void peer_defer(struct peer *p, struct client *c, enum client_wait wait)
{
    c->wait = wait;
    if (wait == CLIENT_WAIT_ROOM) {
        list_push_back(&p->deferred, &c->deferred);
    } else {
        peer_mark_dirty(p, c);
    }
}

void peer_charge_reply(struct peer *p, const struct client *c)
{
    if (is_limited(p) && unsent_bytes(c) > p->config.replies.small_bytes) {
        p->reply_room_bytes -= c->stats.sent_bytes_last;
    }
    p->admitted = NULL;
}

bool peer_may_force_reply(const struct peer *p, const struct client *c, const struct pending *r,
                          struct slice body)
{
    const struct reply_limits *limits = &p->config.replies;
    return p->reply_room_bytes > -limits->overdraft_bytes ||
           reply_size_estimate(p, c, r->type, body) <= limits->small_bytes;
}

bool peer_may_pass_reads(const struct peer *p, const struct client *c, int64_t reply_offset)
{
    const struct reply_limits *limits = &p->config.replies;
    int64_t bytes = reply_offset - c->answered_offset;
    if (c->wait != CLIENT_WAIT_NONE) {
        return false;
    }
    if (bytes == 0 || unsent_bytes(c) + bytes <= limits->small_bytes) {
        return true;
    }
    return has_room_for(p, c) && unsent_bytes(c) + bytes <= limits->client_bytes_max &&
           p->expected_reply_bytes <= limits->overdraft_bytes / 4;
}

static void resume(struct peer *p, struct client *c)
{
    c->wait = CLIENT_WAIT_NONE;
    peer_continue_client(p, c);
}

/* Called when some of a client's output has been sent. Resumes the client's requests if they were
 * waiting for that output and all of it has been sent. Also renews the session, because the I/O
 * layer may have stopped reading the client's pings. */
void peer_on_progress(struct peer *p, struct client *c)
{
    if (c->session) {
        session_touch(peer_table_of(p, c->session), c->session, p->now_ms);
    }
    if (c->wait == CLIENT_WAIT_DRAIN && unsent_bytes(c) == 0) {
        resume(p, c);
    }
}

void peer_on_reply_room(struct peer *p, int64_t bytes)
{
    p->reply_room_bytes = bytes;
    while (p->reply_room_bytes > 0 && !list_is_empty(&p->deferred)) {
        struct client *c = list_entry(list_take_front(&p->deferred), struct client, deferred);
        p->admitted = c;
        resume(p, c);
        p->admitted = NULL;
    }
}
