/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/server_parts.h"

#include <inttypes.h>

#include "common/log.h"
#include "server/core/zxid.h"

static const char module[] = "limits";

/* What one client may have unanswered before it is not read any more; it goes on at half of that. */
enum { PENDING_PER_CLIENT_MAX = 2000, HELD_BYTES_PER_CLIENT_MAX = 16 * 1024 * 1024 };

/* ---- who is not read from -------------------------------------------------------------------- */

/* globalOutstandingLimit, or more bytes than the disk takes. */
static bool is_busy(const struct server *s)
{
    return !s->log || log_thread_is_full(s->log) || server_audit_is_full(s) ||
           peer_outstanding(s->peer) > s->cfg->outstanding_max;
}

void server_pause_client(struct server *s, struct client *c)
{
    if (c->conn && list_is_empty(&c->paused)) {
        client_conn_pause(c->conn, CLIENT_CONN_PAUSE_OUTSTANDING);
        list_push_back(&s->paused, &c->paused);
    }
}

/* Looked at in every turn: what there was too much of may go down by a commit as well as by a sync. */
void server_limits_turn(struct server *s)
{
    if (is_busy(s) || s->leave.phase == LEAVE_ANSWERING) {
        return;
    }
    struct list *it;
    while ((it = list_pop_front(&s->paused)) != NULL) {
        struct client *c = list_entry(it, struct client, paused);
        client_conn_resume(c->conn, CLIENT_CONN_PAUSE_OUTSTANDING);
    }
}

void server_limits_answered(const struct client *c)
{
    struct client_conn *conn = c->conn;
    if ((conn->paused & CLIENT_CONN_PAUSE_PENDING) &&
        c->pending_count <= PENDING_PER_CLIENT_MAX / 2 &&
        c->held_bytes <= HELD_BYTES_PER_CLIENT_MAX / 2) {
        client_conn_resume(conn, CLIENT_CONN_PAUSE_PENDING);
    }
}

/* ---- what an operator should know, in few lines ---------------------------------------------- */

/* A follower may be a moment behind, and the client finds another server. A leader is not: then this is no longer
 * the data that the client has seen, and it will be turned away everywhere. */
static void tell_ahead(struct server *s, const struct client_conn *conn)
{
    const struct peer *p = s->peer;
    struct limit_reports *told = &s->limit_reports;
    bool has_gone_back = p->is_leader || zxid_epoch(p->stats.zxid_ahead) > p->zab.current_epoch;
    if (p->stats.clients_ahead != told->clients_ahead && has_gone_back &&
        quiet_may_tell(&told->ahead, s->loop.now_ms)) {
        log_warn(module,
                 "no session for %s, which has seen zxid 0x%" PRIx64
                 ", and this server is at 0x%" PRIx64
                 ": its data have gone back, by a restore or a new ensemble. Restart such clients; "
                 "refused so far: %" PRId64,
                 conn->peer.host, (uint64_t)p->stats.zxid_ahead, (uint64_t)p->tree->last_zxid,
                 p->stats.clients_ahead);
    }
    told->clients_ahead = p->stats.clients_ahead;
}

static void tell(struct server *s, const struct client_conn *conn)
{
    const struct peer_stats *st = &s->peer->stats;
    struct limit_reports *told = &s->limit_reports;
    if (st->sessions_refused != told->sessions_refused &&
        quiet_may_tell(&told->sessions, s->loop.now_ms)) {
        log_warn(module, "no session for %s, maxSessions is %d; refused so far: %" PRId64,
                 conn->peer.host, s->cfg->sessions_max, st->sessions_refused);
    }
    if (st->watches_refused != told->watches_refused &&
        quiet_may_tell(&told->watches, s->loop.now_ms)) {
        log_warn(
            module,
            "no watch for %s, maxWatches is %d and maxClientWatches %d; refused so far: %" PRId64,
            conn->peer.host, s->cfg->watches_max, s->cfg->client_watches_max, st->watches_refused);
    }
    told->sessions_refused = st->sessions_refused;
    told->watches_refused = st->watches_refused;
    tell_ahead(s, conn);
}

void server_limits_taken(struct server *s, struct client_conn *conn)
{
    struct client *c = conn->user;
    if ((c->pending_count > 0 && is_busy(s)) || s->leave.phase == LEAVE_ANSWERING) {
        server_pause_client(s, c);
    }
    if (c->pending_count > PENDING_PER_CLIENT_MAX || c->held_bytes > HELD_BYTES_PER_CLIENT_MAX) {
        client_conn_pause(conn, CLIENT_CONN_PAUSE_PENDING);
    }
    tell(s, conn);
}

void server_limits_tell_quota(struct server *s)
{
    struct buf *note = &s->outbox.quota_note;
    if (buf_readable(note) > 0 && quiet_may_tell(&s->limit_reports.quota, s->loop.now_ms)) {
        log_warn(module, "quota exceeded: %.*s", (int)buf_readable(note),
                 (const char *)buf_head(note));
    }
    buf_reset(note);
}
