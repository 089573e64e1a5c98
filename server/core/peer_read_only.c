/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/peer_parts.h"

#include "server/core/reads.h"

/* Its tree stands still, and is what the disk has. */
static bool has_no_leader(const struct peer *p)
{
    return p->zab.role == STATE_LOOKING && !p->zab.is_draining;
}

/* Readers would take an emptied tree (D9) or an unrelated one for the ensemble's. Once they had
 * seen the zxids of an unrelated one, the other members could also refuse them for good. */
static bool has_wrong_tree(const struct peer *p)
{
    return p->zab.is_stranger || (p->zab.is_in_doubt && p->zab.history.logged_zxid == 0);
}

void peer_settle_read_only(struct peer *p)
{
    if (!p->config.read_only_enabled) {
        return;
    }
    if (!has_no_leader(p) || has_wrong_tree(p)) {
        p->read_only_at_ms = INT64_MAX;
        if (p->is_read_only) {
            p->is_read_only = false;
            peer_close_all_clients(p);
        }
    } else if (p->read_only_at_ms == INT64_MAX) {
        p->read_only_at_ms = p->now_ms + p->config.read_only_after_ms;
    } else if (p->now_ms >= p->read_only_at_ms) {
        p->is_read_only = true;
    }
}

int64_t peer_read_only_deadline_ms(const struct peer *p)
{
    return p->is_read_only ? INT64_MAX : p->read_only_at_ms;
}

void peer_connect_read_only(struct peer *p, struct client *c, const struct connect_request *r)
{
    if (r->session_id == 0) {
        c->session_id = session_table_next_id(&p->sessions);
    } else if (session_password_matches(r->session_id, r->passwd)) {
        c->session_id = r->session_id;
    } else {
        peer_refuse_session(p, c);
        return;
    }
    c->state = CLIENT_READY;
    reply_connect(c, c->timeout_ms, c->session_id, true);
    peer_mark_dirty(p, c);
}

static bool needs_a_leader(int32_t type)
{
    bool ends_here = type == OP_CLOSE_SESSION;
    return (opcode_is_write(type) && !ends_here) || type == OP_SYNC || type == OP_CHECK;
}

void peer_take_read_only_request(struct pending *r)
{
    r->for_leader = false;
    if (needs_a_leader(r->type)) {
        r->refusal = ZK_NOT_READ_ONLY;
    }
}
