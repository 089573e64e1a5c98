/* SPDX-License-Identifier: Apache-2.0 */
/* Copies lists of connections, sessions, ephemerals and watches, a slice in each loop iteration. */
#include "server/runtime/admin/admin_internal.h"

#include "common/clock.h"
#include "server/admin/question.h"
#include "server/core/attendance.h"
#include "server/tree/ephemerals.h"

/* So many entries in one turn: some hundred microseconds. The ephemerals of one session are taken
 * at one go, as they go at one go when it ends. */
enum { GATHERED_PER_TURN = 2000 };

/* The abbreviations of cons (client-protocol 14). */
static const char *op_name(int32_t type)
{
    switch (type) {
    case OP_CREATE:
    case OP_CREATE2:
        return "CREA";
    case OP_DELETE:
        return "DELE";
    case OP_EXISTS:
        return "EXIS";
    case OP_GET_DATA:
        return "GETD";
    case OP_SET_DATA:
        return "SETD";
    case OP_GET_ACL:
        return "GETA";
    case OP_SET_ACL:
        return "SETA";
    case OP_GET_CHILDREN:
    case OP_GET_CHILDREN2:
        return "GETC";
    case OP_SYNC:
        return "SYNC";
    case OP_PING:
        return "PING";
    case OP_MULTI:
        return "MULT";
    case OP_SET_WATCHES:
    case OP_SET_WATCHES2:
        return "SETW";
    case OP_CREATE_SESSION:
        return "SESS";
    case OP_CLOSE_SESSION:
        return "CLOS";
    default:
        return "NA";
    }
}

static void copy_connection(const struct client *c, struct server_lists *lists)
{
    const struct client_conn *conn = c->conn;
    const struct client_stats *st = &c->stats;
    struct connection_view v = {
        .is_secure = conn->channel.tls != NULL,
        .expires_ms = conn->timer.deadline_ms,
        .is_reading = client_conn_is_reading(conn),
        .queued = c->pending_count,
        .received = st->received,
        .sent = st->sent,
        .session_id = c->session_id,
        .last_op = op_name(st->last_op),
        .established_wall_ms = conn->accepted_wall_ms,
        .session_timeout_ms = c->timeout_ms,
        .last_cxid = st->last_cxid,
        .last_zxid = st->last_zxid,
        .last_response_ms = conn->last_read_ms,
        .latency_ms_last = st->latency_last_ms,
        .latency_ms_min = st->latency_min_ms,
        .latency_ms_max = st->latency_max_ms,
        .latency_ms_avg = st->latency_count ? st->latency_total_ms / st->latency_count : 0,
    };
    peer_address_format(&conn->peer, v.address, sizeof(v.address));
    buf_append(&lists->connections, &v, sizeof(v));
}

/* ---- one entry of each table ----------------------------------------------------------------- */

static void gather_client(struct hlink *link, void *arg)
{
    struct list_copy *g = arg;
    struct client *c = list_entry(link, struct client, by_id);
    if (g->question->action == ACT_RESET_CONNECTIONS) {
        c->stats = (struct client_stats){ .last_cxid = -1 };
    }
    if (g->question->wanted & LIST_CONNECTIONS) {
        copy_connection(c, &g->question->lists);
    }
    g->budget--;
}

static void copy_session(const struct session *s, int32_t tick_ms, struct list_copy *g)
{
    const struct session_view v = {
        .id = s->id,
        .timeout_ms = s->timeout_ms,
        .is_local = s->is_local,
        .expires_ms = s->expiry_tick * tick_ms,
    };
    buf_append(&g->question->lists.sessions, &v, sizeof(v));
    g->budget--;
}

static void gather_session(struct hlink *link, void *arg)
{
    struct list_copy *g = arg;
    const struct session *s = list_entry(link, struct session, by_id);
    if (!s->is_proposed) {
        copy_session(s, g->tick_ms, g);
    }
}

static void add_path(const struct list_copy *g, struct path_list *list, int64_t session_id,
                     struct slice path)
{
    if (!g->question->visitor || admin_may_list(g->admin, g->ids, path)) {
        path_list_add(list, session_id, path);
    }
}

static void gather_owner(struct hlink *link, void *arg)
{
    struct list_copy *g = arg;
    const struct ephemeral_owner *owner = list_entry(link, struct ephemeral_owner, by_session);
    list_for_each (it, &owner->nodes) {
        buf_reset(&g->path);
        znode_append_path(&list_entry(it, struct owned_znode, by_owner)->node, &g->path);
        add_path(g, &g->question->lists.ephemerals, owner->session_id,
                 (struct slice){ g->path.data, (int32_t)g->path.len });
        g->budget--;
    }
}

static void gather_watch(void *arg, const struct watcher *watcher, unsigned kinds,
                         struct slice path)
{
    struct list_copy *g = arg;
    const struct client *c = list_entry(watcher, struct client, watcher);
    if (kinds & WATCH_ON_DATA) {
        add_path(g, &g->question->lists.watches, c->session_id, path);
    }
    g->budget--;
}

/* ---- table by table -------------------------------------------------------------------------- */

enum gather_stage {
    STAGE_CLIENTS,
    STAGE_SESSIONS,
    STAGE_LOCALS,
    STAGE_OWNERS,
    STAGE_WATCHES,
    STAGES
};

static bool is_wanted(const struct question *q, enum gather_stage stage)
{
    static const unsigned kinds[STAGES] = { LIST_CONNECTIONS, LIST_SESSIONS, LIST_SESSIONS,
                                            LIST_EPHEMERALS, LIST_WATCHES };
    return (q->wanted & kinds[stage]) ||
           (stage == STAGE_CLIENTS && q->action == ACT_RESET_CONNECTIONS);
}

static bool walk(const struct htable *t, struct list_copy *g,
                 void (*fn)(struct hlink *link, void *arg))
{
    if (g->walk.used == 0) {
        htable_walk_begin(t, &g->walk);
    }
    return htable_walk_step(t, &g->walk, fn, g);
}

/* Some entries of the table at hand. False: it has no more. */
static bool gather_some(const struct admin *admin, struct list_copy *g)
{
    const struct peer *p = admin->rt->peer;
    switch ((enum gather_stage)g->stage) {
    case STAGE_CLIENTS:
        return walk(&p->clients, g, gather_client);
    case STAGE_SESSIONS:
        return walk(&p->sessions.by_id, g, gather_session);
    case STAGE_LOCALS:
        return walk(&p->locals.by_id, g, gather_session);
    case STAGE_OWNERS:
        return walk(&p->tree->owners, g, gather_owner);
    case STAGE_WATCHES:
        return watch_table_walk(&p->watches, &g->walk, gather_watch, g);
    case STAGES:
        break;
    }
    return false;
}

static void copy_digests(const struct digest_log *log, struct buf *out)
{
    uint64_t count = log->count < DIGEST_LOG_MAX ? log->count : DIGEST_LOG_MAX;
    for (uint64_t i = log->count - count; i < log->count; i++) {
        buf_append(out, &log->entries[i % DIGEST_LOG_MAX], sizeof(log->entries[0]));
    }
}

static void copy_learners(struct admin *admin, struct buf *out)
{
    const struct zab *z = &admin->rt->peer->zab;
    if (runtime_is_standalone(admin->rt) || z->role != STATE_LEADING) {
        return;
    }
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        const struct quorum_conn *conn = learner_port_find(&admin->replication->learners, h->link);
        struct learner_view v = {
            .sid = h->sid,
            .is_observer = h->is_observer,
            .is_synced = h->state >= HANDLER_SYNCED,
            .queued_bytes = conn ? (int64_t)quorum_conn_backlog(conn) : 0,
        };
        buf_append(out, &v, sizeof(v));
    }
}

/* The leader tells its learners who follows it, unless it is Apache's. Whom nothing is told of is at least heard. */
static const char *state_of(struct admin *admin, int64_t sid)
{
    const struct zab *z = &admin->rt->peer->zab;
    if (sid == z->ensemble.self_sid) {
        return admin->rt->peer->is_serving ? "serving" : "looking";
    }
    if (z->role != STATE_LOOKING && z->role != STATE_LEADING && sid == z->learner.leader_sid) {
        return "serving";
    }
    switch (attendance_of(z, sid)) {
    case ATTENDANCE_SYNCED:
        return "serving";
    case ATTENDANCE_SYNCING:
        return "syncing";
    case ATTENDANCE_AWAY:
        return "away";
    case ATTENDANCE_UNKNOWN:
        break;
    }
    return election_port_is_connected(&admin->replication->election, sid) ? "connected" : "away";
}

static void copy_members(struct admin *admin, struct buf *out)
{
    const struct quorum_config *members = admin->rt->peer->zab.ensemble.active;
    for (size_t i = 0; !runtime_is_standalone(admin->rt) && i < members->server_count; i++) {
        int64_t sid = members->servers[i].sid;
        const struct member_view v = { sid, state_of(admin, sid) };
        buf_append(out, &v, sizeof(v));
    }
}

void admin_lists_begin(struct admin *admin, struct list_copy *g, struct question *q)
{
    *g = (struct list_copy){
        .question = q, .tick_ms = admin->rt->cfg->tick_time_ms, .path = BUF_EMPTY, .admin = admin
    };
    if (q->visitor) {
        g->ids = admin_identify(admin, q->visitor->user, q->visitor->password, &g->id_bytes);
    }
    if (q->visitor && !admin_admits(admin, g->ids)) {
        q->wanted &= ~(unsigned)(LIST_CONNECTIONS | LIST_EPHEMERALS | LIST_WATCHES);
    }
    q->lists.now_ms = clock_now_ms();
    q->lists.wall_ms = clock_wall_ms();
    if (q->wanted & LIST_DIGESTS) {
        copy_digests(&admin->rt->peer->tree->digests, &q->lists.digests);
    }
    if (q->wanted & LIST_RECENT) {
        recent_copy(&admin->recent, &q->lists.recent);
    }
    if (q->wanted & LIST_LEARNERS) {
        copy_learners(admin, &q->lists.learners);
    }
    if (q->wanted & LIST_MEMBERS) {
        copy_members(admin, &q->lists.members);
    }
}

bool admin_lists_step(const struct admin *admin, struct list_copy *g)
{
    g->budget = GATHERED_PER_TURN;
    while (g->stage < STAGES) {
        if (g->budget <= 0) {
            return true;
        }
        /* An empty bucket costs a little, too. */
        g->budget--;
        if (!is_wanted(g->question, g->stage) || !gather_some(admin, g)) {
            g->stage++;
            g->walk = (struct htable_walk){ .used = 0 };
        }
    }
    buf_fini(&g->path);
    buf_fini(&g->id_bytes);
    return false;
}
