/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/peer_parts.h"

#include "server/core/write_ops.h"

void peer_open_local_session(struct peer *p, struct client *c)
{
    c->session_id = session_table_next_id(&p->sessions);
    struct session *s = session_add(&p->locals, c->session_id, c->timeout_ms, p->now_ms);
    s->is_local = true;
    peer_attach_session(p, c, s);
}

/* The same id, as a session of the whole ensemble: the createSession goes in front of what needs
 * it. */
static void upgrade(struct peer *p, struct session *s)
{
    struct buf body = BUF_EMPTY;
    put_int(&body, s->timeout_ms);
    struct request req = {
        .session_id = s->id,
        .type = OP_CREATE_SESSION,
        .body = { body.data, (int32_t)body.len },
        .ids = VEC_NULL,
        .time_ms = p->wall_ms,
        .from_sid = p->zab.ensemble.self_sid,
    };
    s->is_upgrading = true;
    peer_submit(p, &req);
    buf_fini(&body);
}

static enum zk_err admit(struct peer *p, struct session *s, int32_t type, struct slice body)
{
    if (s->closing) {
        return ZK_SESSION_EXPIRED; /* W1 */
    }
    if (s->is_upgrading || !request_makes_ephemeral(type, body)) {
        return ZK_OK;
    }
    if (!p->config.local_sessions_upgrade) {
        return ZK_EPHEMERAL_ON_LOCAL_SESSION;
    }
    upgrade(p, s);
    return ZK_OK;
}

void peer_take_local_request(struct peer *p, struct session *s, struct pending *r,
                             struct slice body)
{
    if (!r->for_leader) {
        return;
    }
    r->refusal = admit(p, s, r->type, body);
    if (r->type == OP_CLOSE_SESSION && !s->is_upgrading) {
        s->closing = true;
        r->for_leader = false;
    }
    r->for_leader = r->for_leader && r->refusal == ZK_OK;
}

void peer_on_session_created(struct peer *p, int64_t session_id, int32_t timeout_ms)
{
    struct session *s = session_add(&p->sessions, session_id, timeout_ms, p->now_ms);
    struct session *local = session_find(&p->locals, session_id);
    s->is_heard |= p->is_serving || local; /* otherwise the txn may be an old one */
    if (!local) {
        return;
    }
    if (local->client) {
        s->client = local->client;
        s->client->session = s;
        local->client = NULL;
    }
    session_remove(&p->locals, local);
}

void peer_on_upgrade_refused(struct peer *p, int64_t session_id)
{
    struct session *local = session_find(&p->locals, session_id);
    if (local && local->is_upgrading) {
        peer_end_local_session(p, local);
    }
}

void peer_end_local_session(struct peer *p, struct session *s)
{
    if (s->client) {
        peer_close_client(p, s->client);
    }
    session_remove(&p->locals, s);
}

bool peer_close_local_session(struct peer *p, int64_t session_id)
{
    struct session *s = session_find(&p->locals, session_id);
    if (!s || s->is_upgrading) {
        return false;
    }
    peer_end_local_session(p, s);
    return true;
}

void peer_expire_local_sessions(struct peer *p)
{
    struct session *s;
    while (p->is_serving && (s = session_next_expired(&p->locals, p->now_ms)) != NULL) {
        p->stats.expired_sessions++;
        peer_end_local_session(p, s);
    }
}
