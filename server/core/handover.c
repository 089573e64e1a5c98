/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/handover.h"

#include <string.h>

#include "server/core/held.h"
#include "server/core/leader_parts.h"
#include "common/proto/opcode.h"
#include "server/tree/mutant.h"

/* How long the leader waits for learners that have been told to close their links. They do so at once,
 * unless they are stopped; one whose link is closed on it may not have read why. */
enum { CLOSE_WAIT_MS = 80 };

/* And how long, before it tells them, for those that are on their way in, as after the last hand-over. */
enum { STRAGGLERS_WAIT_MS = 500 };

/* And for the disks of Apache's servers (H4). Writes stand still meanwhile, which is the lesser harm. */
enum { LOGS_WAIT_MS = 5000 };

void handover_init(struct zab *z)
{
    list_init(&z->handover.held);
}

void handover_cancel(struct zab *z)
{
    z->handover.phase = HANDOVER_NONE;
    z->handover.is_leaving = false;
    memset(&z->handover.moved, 0, sizeof(z->handover.moved));
    held_line_clear(&z->handover.held);
}

void handover_let_clients_go(struct zab *z)
{
    if (handover_is_holding(z)) {
        handover_cancel(z);
        z->is_serving = false;
        z->served_until_ms = z->now_ms;
        zab_add(z, ZAB_DO_SERVE)->on = false;
    }
}

/* ---- what waits ------------------------------------------------------------------------------ */

bool handover_is_holding(const struct zab *z)
{
    return z->handover.phase != HANDOVER_NONE;
}

void handover_hold(struct zab *z, const struct request *req)
{
    if (req->from_sid == z->ensemble.self_sid && !MUTANT(H2)) {
        list_push_back(&z->handover.held, &held_request_new(req)->line);
    }
}

void handover_hold_sync(struct zab *z, const struct request *req)
{
    list_push_back(&z->handover.held, &held_request_new(req)->line);
}

/* It is closing its session, or still there to hear the answer. A request of a client that has gone
 * to another server would take its session back from there (W6). */
static bool is_wanted(const struct handover_filter *filter, const struct request *req)
{
    return req->type == OP_CLOSE_SESSION || !filter || filter->is_wanted(filter->arg, req);
}

void handover_resume(struct zab *z, const struct handover_filter *filter)
{
    struct list line;
    list_init(&line);
    list_move_all(&z->recess.held, &line);
    if (z->handover.phase == HANDOVER_MOVING) {
        list_move_all(&z->handover.held, &line);
        z->handover.phase = HANDOVER_NONE;
    }
    struct held_request *h;
    while ((h = held_line_first(&line)) != NULL) {
        if (is_wanted(filter, &h->req)) {
            zab_take_request(z, &h->req);
        }
        held_request_free(h);
    }
}

/* ---- the leader ------------------------------------------------------------------------------ */

/* W3: no leader hears of these clients meanwhile, so they are kept no longer than after a loss of the
 * leader. */
static void begin_holding(struct zab *z, enum handover_phase phase)
{
    z->handover.phase = phase;
    z->handover.deadline_ms = z->now_ms + zab_ticks_ms(z, z->config.sync_limit_ticks);
    zab_add(z, ZAB_DO_HOLD);
}

static void begin_draining(struct zab *z, bool is_roll)
{
    z->handover.is_roll = is_roll;
    z->handover.begun_ms = z->now_ms;
    begin_holding(z, HANDOVER_DRAINING);
}

struct without {
    const struct zab *z;
    int64_t sid;
};

static bool is_left(const void *arg, int64_t sid)
{
    const struct without *w = arg;
    if (sid == w->sid || sid == w->z->ensemble.self_sid) {
        return sid != w->sid;
    }
    list_for_each (it, &w->z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        if (h->sid == sid && h->state == HANDLER_ACTIVE) {
            return true;
        }
    }
    return false;
}

/* Is there a quorum without it? */
static bool can_spare(const struct zab *z, int64_t sid)
{
    const struct without w = { z, sid };
    return ensemble_has_quorum(&z->ensemble, is_left, &w);
}

/* Those that are missing may be on their way in, in a new epoch. */
static bool can_be_spared(const struct zab *z)
{
    return can_spare(z, z->ensemble.self_sid) ||
           z->now_ms < z->leader.active_since_ms + zab_ticks_ms(z, z->config.sync_limit_ticks);
}

void handover_yield(struct zab *z, bool leaves)
{
    if (z->role == STATE_LEADING && z->leader.phase == LEADER_BROADCAST && !z->ensemble.is_alone &&
        !handover_is_holding(z)) {
        begin_draining(z, false);
        z->handover.is_leaving = leaves && can_be_spared(z);
    }
}

void handover_roll(struct zab *z)
{
    begin_draining(z, true);
}

static bool understands(const struct handler *h, const void *arg)
{
    (void)arg;
    return h->state == HANDLER_ACTIVE && h->understands_handover;
}

bool handover_can_roll(const struct zab *z)
{
    return !handover_is_holding(z) && leader_has_quorum(z, understands, NULL);
}

/* It has all that was ever proposed, on its disk: what came in front of NEWLEADER is acked with that. */
static bool has_logged_all(const struct zab *z, const struct handler *h)
{
    int64_t last = z->history.logged_zxid;
    return quorum_acked(&z->leader.quorum, h->sid) >= last || h->sent_zxid == last;
}

static bool may_succeed(const struct zab *z, const struct handler *h)
{
    const struct quorum_server *server = quorum_config_find(z->ensemble.active, h->sid);
    const struct quorum_config *next = z->leader.next;
    return h->state == HANDLER_ACTIVE && server && !server->is_observer && server->weight > 0 &&
           (!next || quorum_config_is_voter(next, h->sid)) && has_logged_all(z, h);
}

/* The one with the largest sid, which an election would choose, too; -1: none is that far. */
static int64_t choose_successor(const struct zab *z, bool must_understand)
{
    int64_t best = -1;
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        bool is_fit = may_succeed(z, h) && (h->understands_handover || !must_understand);
        if (is_fit && h->sid > best) {
            best = h->sid;
        }
    }
    return best;
}

bool handover_has_successor(const struct zab *z)
{
    return choose_successor(z, true) >= 0;
}

/* Who leads us is told by an election; ours is for the one that would have been told. */
static void fall_back(struct zab *z)
{
    bool is_roll = z->handover.is_roll;
    z->handover.fallbacks++;
    if (!is_roll) {
        election_steer(&z->election, choose_successor(z, false));
    }
    zab_look(z, !is_roll                   ? "asked to let another server lead"
                : z->leader.next           ? "the members change"
                : z->leader.late_epoch > 0 ? "a follower has accepted a later epoch"
                                           : "the zxids of this epoch are used up");
}

/* ---- what only the leader knows of sessions -------------------------------------------------- */

void handover_session_moved(struct zab *z, int64_t session_id, int64_t owner_sid)
{
    struct moved_sessions *m = &z->handover.moved;
    m->ids[m->next] = session_id;
    m->owner_sids[m->next] = owner_sid;
    m->next = (m->next + 1) % MOVED_SESSIONS_MAX;
}

/* The newest comes last, and counts. */
void handover_recall_owners(const struct zab *z, struct session_table *sessions)
{
    const struct moved_sessions *m = &z->handover.moved;
    for (int i = 0; i < MOVED_SESSIONS_MAX; i++) {
        int at = (m->next + i) % MOVED_SESSIONS_MAX;
        struct session *s = m->ids[at] != 0 ? session_find(sessions, m->ids[at]) : NULL;
        if (s) {
            s->owner_sid = m->owner_sids[at];
        }
    }
}

/* Instead of a server: it was called expired, and its createSession may still come (W4). */
enum { NO_OWNER = -1 };

static void put_sessions(struct buf *b, const struct zab *z)
{
    const struct moved_sessions *m = &z->handover.moved;
    for (int i = 0; i < MOVED_SESSIONS_MAX; i++) {
        int at = (m->next + i) % MOVED_SESSIONS_MAX;
        if (m->ids[at] != 0) {
            put_long(b, m->ids[at]);
            put_long(b, m->owner_sids[at]);
        }
    }
    for (int i = 0; i < PREP_SESSIONS_MAX; i++) {
        if (z->denied.ids[i] != 0) {
            put_long(b, z->denied.ids[i]);
            put_long(b, NO_OWNER);
        }
    }
}

static void take_sessions(struct wire *w, struct zab *z)
{
    while (wire_left(w) >= 2 * sizeof(int64_t)) {
        int64_t id = wire_long(w);
        int64_t owner_sid = wire_long(w);
        if (owner_sid == NO_OWNER) {
            prep_sessions_add(&z->denied, id);
        } else {
            handover_session_moved(z, id, owner_sid);
        }
    }
}

/* ---- the leader's word ----------------------------------------------------------------------- */

static void tell(struct zab *z, int64_t successor)
{
    struct handover *o = &z->handover;
    struct buf data = BUF_EMPTY;
    o->phase = HANDOVER_TOLD;
    o->successor = successor;
    o->round = z->election.current.election_epoch + 1;
    o->deadline_ms = z->now_ms + CLOSE_WAIT_MS;
    put_long(&data, successor);
    put_long(&data, o->round);
    put_sessions(&data, z);
    list_for_each_safe (it, next, &z->leader.handlers) {
        struct handler *h = list_entry(it, struct handler, all);
        if (understands(h, NULL)) {
            leader_send(z, h->link, ZAB_HANDOVER, z->history.logged_zxid,
                        (struct slice){ data.data, (int32_t)data.len });
        } else {
            leader_drop_handler(z, h);
        }
    }
    buf_fini(&data);
}

/* Returns how long the leader waits for this learner before it tells anybody; 0: it need not.
 *
 * H4: Apache's server stops logging when its leader closes the connection before the last ack, but has delivered what
 * is committed. Then it asks the next leader for what follows that, and its log has a gap: the next start is without
 * those txns. Its ack of NEWLEADER says nothing of its log, and not each version acks the txns in front of that. */
static int64_t patience_ms(const struct zab *z, const struct handler *h)
{
    if (h->state == HANDLER_NEW || h->understands_handover) {
        return h->state < HANDLER_ACTIVE ? STRAGGLERS_WAIT_MS : 0;
    }
    int64_t last = z->history.logged_zxid;
    if (h->state < HANDLER_ACTIVE || !ensemble_is_voter(&z->ensemble, h->sid) ||
        quorum_acked(&z->leader.quorum, h->sid) >= last) {
        return 0;
    }
    return h->sent_zxid < last ? LOGS_WAIT_MS : STRAGGLERS_WAIT_MS;
}

/* Returns when the leader waits for none of its learners any more. */
static int64_t end_of_patience_ms(const struct zab *z)
{
    int64_t longest_ms = 0;
    list_for_each (it, &z->leader.handlers) {
        int64_t ms = patience_ms(z, list_entry(it, struct handler, all));
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
    return z->handover.begun_ms + longest_ms;
}

bool handover_waits_for_learners(const struct zab *z)
{
    return z->handover.phase == HANDOVER_DRAINING &&
           z->history.delivered_zxid == z->history.logged_zxid && z->now_ms < end_of_patience_ms(z);
}

/* H1: HANDOVER stands behind the COMMIT of all that was proposed. */
static void drain(struct zab *z)
{
    bool is_late = z->now_ms >= z->handover.deadline_ms;
    if (z->history.delivered_zxid < z->history.logged_zxid) {
        if (is_late) {
            fall_back(z);
        }
        return;
    }
    if (handover_waits_for_learners(z)) {
        return;
    }
    int64_t successor = z->handover.is_roll ? z->ensemble.self_sid : choose_successor(z, true);
    if (!leader_has_quorum(z, understands, NULL) || (successor < 0 && is_late)) {
        fall_back(z);
    } else if (successor >= 0) {
        tell(z, successor);
    }
}

static bool has_learners(const struct zab *z)
{
    list_for_each (it, &z->leader.handlers) {
        if (list_entry(it, struct handler, all)->state == HANDLER_ACTIVE) {
            return true;
        }
    }
    return false;
}

/* ---- an old leader that ends ----------------------------------------------------------------- */

void handover_ask_to_leave(struct zab *z)
{
    if (z->handover.is_leaving) {
        struct quorum_packet p = { ZAB_LEAVE, z->history.logged_zxid, SLICE_NULL, VEC_NULL };
        zab_send(z, z->learner.link, &p);
    }
}

void handover_release(struct zab *z)
{
    list_for_each (it, &z->leader.handlers) {
        struct handler *h = list_entry(it, struct handler, all);
        if (h->is_leaving && can_spare(z, h->sid)) {
            h->is_leaving = false;
            leader_send(z, h->link, ZAB_LEAVE, z->history.logged_zxid, SLICE_NULL);
        }
    }
}

/* ---- a learner ------------------------------------------------------------------------------- */

void handover_on_packet(struct zab *z, const struct quorum_packet *packet)
{
    struct learner *l = &z->learner;
    struct wire w;
    wire_init(&w, packet->data.data, slice_size(packet->data));
    z->handover.successor = wire_long(&w);
    z->handover.round = wire_long(&w);
    z->handover.is_roll = false;
    if (!wire_ok(&w) || l->state != LEARNER_ACTIVE || z->handover.round > ELECTION_ROUND_MAX ||
        !ensemble_is_voter(&z->ensemble, z->handover.successor)) {
        zab_look(z, "the leadership transfer names no valid successor");
        return;
    }
    take_sessions(&w, z);
    learner_hang_up(z);
    begin_holding(z, HANDOVER_LEAVING);
}

/* H3: what it had sent on and the old leader has proposed is in its tree; the rest is sent again. */
static bool has_settled(const struct zab *z)
{
    return z->history.delivered_zxid == z->history.logged_zxid || MUTANT(H3);
}

/* ---- the new role ---------------------------------------------------------------------------- */

/* Ends the old role and takes the one under the successor, without an election. What our clients wait for is held. */
static void move(struct zab *z)
{
    struct handover *o = &z->handover;
    bool leads_on = z->role == STATE_LEADING && o->successor == z->ensemble.self_sid;
    if (o->phase == HANDOVER_TOLD) {
        o->deadline_ms = z->now_ms + zab_ticks_ms(z, z->config.sync_limit_ticks);
    }
    o->phase = HANDOVER_MOVING;
    election_settle(&z->election, o->successor, z->history.logged_zxid, o->round);
    if (z->role == STATE_LEADING) {
        leader_hold_own_syncs(z, &o->held);
    } else {
        /* The old leader has proposed none of these writes: they would have been delivered by now. */
        held_line_prepend(&o->held, &z->learner.syncs);
        held_line_prepend(&o->held, &z->learner.requests);
        learner_end(z);
    }
    if (leads_on) {
        o->rolls++;
        zab_add(z, ZAB_DO_ROLE);
        leader_begin_again(z);
    } else {
        if (z->role == STATE_LEADING) {
            o->transfers++;
            leader_end(z);
        } else {
            o->transfers += o->successor == z->ensemble.self_sid;
        }
        zab_take_role(z);
    }
    if (z->role == STATE_LEADING) {
        /* Who could follow has its history: longer than this nobody is kept waiting. */
        z->leader.deadline_ms = z->now_ms + zab_ticks_ms(z, z->config.sync_limit_ticks);
    }
}

/* Does a learner wait for the next leader? With UPTODATE that is over, though what was held still waits for RESUME. */
static bool waits_for_leader(const struct zab *z)
{
    return z->handover.phase == HANDOVER_MOVING && z->role != STATE_LEADING &&
           z->learner.state != LEARNER_ACTIVE;
}

void handover_progress(struct zab *z)
{
    switch (z->handover.phase) {
    case HANDOVER_DRAINING:
        drain(z);
        break;
    case HANDOVER_TOLD:
        if (!has_learners(z) || z->now_ms >= z->handover.deadline_ms) {
            move(z);
        }
        break;
    case HANDOVER_LEAVING:
        if (has_settled(z)) {
            move(z);
        } else if (z->now_ms >= z->handover.deadline_ms) {
            zab_look(z, "the log was not synced in time for the leadership transfer");
        }
        break;
    case HANDOVER_MOVING:
        if (waits_for_leader(z) && z->now_ms >= z->handover.deadline_ms) {
            handover_let_clients_go(z);
        }
        break;
    case HANDOVER_NONE:
        break;
    }
}

int64_t handover_deadline_ms(const struct zab *z)
{
    const struct handover *o = &z->handover;
    switch (o->phase) {
    case HANDOVER_NONE:
        return INT64_MAX;
    case HANDOVER_DRAINING:
        return handover_waits_for_learners(z) ? end_of_patience_ms(z) : o->deadline_ms;
    case HANDOVER_TOLD:
    case HANDOVER_LEAVING:
        return o->deadline_ms;
    case HANDOVER_MOVING:
        return waits_for_leader(z) ? o->deadline_ms : INT64_MAX;
    }
    return INT64_MAX;
}
