/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"

static const char module[] = "zab";

/* A packet is a txn with a header around it. */
enum { PACKET_EXTRA_BYTES = 1024 };

/* What may wait for a learner that is slow to read: the time it takes to write a snapshot of a
 * large tree, or a burst. */
enum { OUT_BYTES_MAX = 256 * 1024 * 1024 };

/* Between two questions about those who are not there, of an operator or of them. */
enum { ASK_TICKS = 30 };

static void step_zab(struct server *s, struct zab_event *event)
{
    struct peer_event ev = { .type = PEER_ZAB, .zab = event };
    server_step(s, &ev);
}

/* ---- events: what the other servers say ------------------------------------------------------ */

static void on_vote(void *arg, int64_t sid, const uint8_t *body, size_t len)
{
    struct notification message;
    if (notification_decode(body, len, &message)) {
        server_split_on_vote(arg, sid, &message);
        struct zab_event ev = { .type = ZAB_ON_NOTIFICATION, .notification = { sid, &message } };
        step_zab(arg, &ev);
    } else if (quiet_may_tell(&((struct server *)arg)->replication.unreadable, clock_now_ms())) {
        log_warn(module, "server.%" PRId64 " sent a notification that cannot be read", sid);
    }
}

static void on_missing(void *arg, int64_t sid, bool is_missing)
{
    struct zab_event ev = { .type = ZAB_ON_MISSING, .missing = { sid, is_missing } };
    step_zab(arg, &ev);
}

static const struct election_port_ops election_ops = { on_vote, on_missing };

static void on_up(void *arg, int64_t id)
{
    struct zab_event ev = { .type = ZAB_ON_LINK_UP, .link = id };
    step_zab(arg, &ev);
}

static void on_down(void *arg, int64_t id)
{
    struct zab_event ev = { .type = ZAB_ON_LINK_DOWN, .link = id };
    step_zab(arg, &ev);
}

static void on_packet(void *arg, int64_t id, const struct quorum_packet *packet)
{
    struct zab_event ev = { .type = ZAB_ON_PACKET, .packet = { id, packet } };
    step_zab(arg, &ev);
}

static void stop_receiving(struct replication *r)
{
    snapshot_receiver_free(r->receiver);
    r->receiver = NULL;
}

/* The snapshot has come whole: it becomes the tree. False: it has no root. */
static bool install_received(struct server *s)
{
    struct replication *r = &s->replication;
    struct data_tree *tree;
    struct saved_session *sessions;
    size_t count;
    int err = snapshot_receiver_take(r->receiver, r->receiving_zxid, &tree, &sessions, &count);
    stop_receiving(r);
    if (err < 0) {
        return false;
    }
    log_info(module, "received a snapshot zxid=0x%" PRIx64 " nodes=%" PRId64 " sessions=%zu",
             (uint64_t)r->receiving_zxid, data_tree_count(tree), count);
    server_disk_install(s, tree, sessions, count);
    struct zab_event ev = { .type = ZAB_ON_SNAP_LOADED };
    step_zab(s, &ev);
    return true;
}

static void tell_progress(void *arg, int64_t link)
{
    struct zab_event ev = { .type = ZAB_ON_PROGRESS, .link = link };
    step_zab(arg, &ev);
}

static ssize_t on_raw(void *arg, int64_t id, const uint8_t *bytes, size_t len)
{
    struct server *s = arg;
    struct replication *r = &s->replication;
    if (!r->receiver || r->receiving_link != id) {
        return -1; /* the core does not want it any more, and closes the link */
    }
    ssize_t taken = snapshot_receiver_feed(r->receiver, bytes, len);
    if (taken < 0) {
        log_warn(module, "the leader's snapshot cannot be read");
        return -1;
    }
    if (snapshot_receiver_is_done(r->receiver)) {
        quorum_conn_receive_raw(learner_port_find(&r->learners, id), false);
        if (!install_received(s)) {
            log_warn(module, "the leader's snapshot has no root");
            return -1;
        }
    } else {
        tell_progress(s, id);
    }
    return taken;
}

static const struct learner_port_ops learner_ops = { on_up, on_down, on_packet, on_raw };

static void report_read_only(struct server *s)
{
    struct replication *r = &s->replication;
    if (r->was_read_only != s->peer->is_read_only) {
        r->was_read_only = s->peer->is_read_only;
        log_info(module, r->was_read_only ? "no leader: serving clients that only want to read"
                                          : "no longer serving clients that only read");
    }
}

void server_zab_after_step(struct server *s)
{
    struct replication *r = &s->replication;
    report_read_only(s);
    if (r->is_failure_untold) {
        r->is_failure_untold = false;
        struct zab_event ev = { .type = ZAB_ON_DISK_FAILED };
        step_zab(s, &ev);
        stop_receiving(r);
        server_disk_suspend(s);
    }
}

void server_zab_snap_saved(struct server *s)
{
    s->replication.is_saving = false;
    server_disk_begin_anew(s, s->replication.receiving_zxid);
}

static void on_log_found(void *arg, int64_t link, const struct log_place *place)
{
    struct zab_event ev = { .type = ZAB_ON_LOG_FOUND, .log_found = { link, place } };
    step_zab(arg, &ev);
}

static void on_log_unreadable(void *arg, int64_t link)
{
    struct zab_event ev = { .type = ZAB_ON_LOG_UNREADABLE, .link = link };
    step_zab(arg, &ev);
}

static const struct log_sender_ops log_sender_ops = { on_log_found, tell_progress,
                                                      on_log_unreadable };

/* ---- actions: what the core wants of them ---------------------------------------------------- */

/* The tree has one image: a snapshot for our own disk can wait. */
static void send_snapshot(struct server *s, int64_t link)
{
    struct image_sender *sender = &s->replication.sender;
    image_sender_abandon(sender);
    if (s->snapshotter.is_walking) {
        server_disk_abandon_snapshot(s);
        s->outbox.snapshot_due = true;
    }
    image_sender_begin(sender, s->peer, link);
}

static void find_in_log(struct server *s, const struct zab_action *a)
{
    int64_t newest_bytes = s->log ? log_thread_file_bytes(s->log) : -1;
    log_sender_find(&s->replication.log_sender, a->link, a->zxid, a->until_zxid, newest_bytes);
}

static void receive_snapshot(struct server *s, const struct zab_action *a)
{
    struct replication *r = &s->replication;
    stop_receiving(r);
    struct quorum_conn *conn = learner_port_find(&r->learners, a->link);
    if (!conn) {
        return;
    }
    const struct data_tree_config config = { .hash_seed = s->seed,
                                             .extended_types = s->cfg->extended_types };
    r->receiver = snapshot_receiver_new(&config, 2 * (size_t)s->cfg->jute_maxbuffer);
    r->receiving_link = a->link;
    r->receiving_zxid = a->zxid;
    quorum_conn_receive_raw(conn, true);
}

/* A name, a port or a packet filter is wrong somewhere, or the others have not been started: who looks at this log
 * wants to know which of them. */
static void report_missing(void *arg)
{
    struct server *s = arg;
    struct replication *r = &s->replication;
    int64_t now_ms = clock_now_ms();
    loop_timer_set(&s->loop, &r->lonely, now_ms + (int64_t)ASK_TICKS * s->cfg->tick_time_ms);
    if (r->is_disk_bad) {
        return; /* that is the reason, and has been told */
    }
    struct buf missing = BUF_EMPTY;
    election_port_print_missing(&r->election, &missing);
    bool is_any = buf_readable(&missing) > 0;
    char *names = buf_take_str(&missing);
    log_warn(module, "no leader for %" PRId64 " s, %s%s",
             (now_ms - s->counters.looking_since_ms) / 1000,
             is_any ? "no connection with " : "but a connection with each voter", names);
    free(names);
}

static void ask_absent(void *arg)
{
    struct server *s = arg;
    server_split_ask_absent(s);
    loop_timer_set(&s->loop, &s->replication.lonely,
                   clock_now_ms() + (int64_t)ASK_TICKS * s->cfg->tick_time_ms);
}

/* Who looks for a leader misses others, and so may a leader. */
static void watch_for_others(struct server *s, enum server_state role)
{
    enum { PATIENCE_TICKS = 5 };
    struct loop_timer *timer = &s->replication.lonely;
    int32_t ticks = role == STATE_LOOKING ? PATIENCE_TICKS : ASK_TICKS;
    timer->fn = role == STATE_LOOKING ? report_missing : ask_absent;
    timer->arg = s;
    loop_timer_cancel(&s->loop, timer);
    s->replication.split.second = (struct second_leader){
        .grace = s->cfg->init_limit_ticks / ASK_TICKS + s->cfg->sync_limit_ticks / ASK_TICKS,
    };
    if (role == STATE_LOOKING || (role == STATE_LEADING && !server_is_alone(s))) {
        loop_timer_set(&s->loop, timer, clock_now_ms() + (int64_t)ticks * s->cfg->tick_time_ms);
    }
}

/* From looking for a leader to having one; 0: it was not looking. */
static void count_election(struct server_counters *c, const struct zab *z)
{
    if (z->role == STATE_LOOKING) {
        c->looking_since_ms = z->now_ms;
    } else if (c->looking_since_ms != 0) {
        summary_add(&c->elections_ms, z->now_ms - c->looking_since_ms, z->now_ms);
        c->looking_since_ms = 0;
    }
}

static void report_role(struct server *s, const struct zab *z)
{
    s->replication.role_since_ms = z->now_ms;
    count_election(&s->counters, z);
    watch_for_others(s, z->role);
    switch (z->role) {
    case STATE_LOOKING:
        s->counters.looked++;
        log_warn(module, "looking for a leader: %s", z->reason);
        break;
    case STATE_LEADING:
        log_info(module, handover_is_holding(z) ? "leading in a new epoch, handed over"
                                                : "elected to lead");
        break;
    case STATE_FOLLOWING:
    case STATE_OBSERVING:
        log_info(module, "server.%" PRId64 " %s, following it", z->election.current.leader,
                 handover_is_holding(z) ? "was handed the lead" : "is elected");
        break;
    }
}

static void report_serving(struct server *s, const struct zab *z, const struct zab_action *a)
{
    if (!a->on) {
        log_info(module, "not serving clients");
        return;
    }
    if (z->role != STATE_LEADING) {
        summary_add(&s->counters.joins_ms, z->now_ms - s->replication.role_since_ms, z->now_ms);
    }
    log_info(module,
             "serving clients as %s in epoch %" PRId64 ", %" PRId64 " ms after the election",
             z->role == STATE_LEADING ? "the leader" : "a learner", a->epoch,
             z->now_ms - s->replication.role_since_ms);
}

static void report_gone_back(const struct zab_action *a)
{
    log_warn(module,
             "server.%" PRId64 " comes back with a log up to 0x%" PRIx64
             ", and has acknowledged 0x%" PRIx64 ": its disk is an old one, or loses writes",
             a->sid, (uint64_t)a->zxid, (uint64_t)a->until_zxid);
}

static void report_unrelated(struct server *s, const struct zab *z, int64_t sid)
{
    if (quiet_may_tell(&s->replication.unrelated, z->now_ms)) {
        log_error(module,
                  "refusing server.%" PRId64 ": its database is unrelated to the one in %s (id "
                  "0x%" PRIx64 "). Stop the server whose data you do not need, and run `zkserver "
                  "initialize --force --join` there, which keeps a copy",
                  sid, s->recovered.snapshot_dir, (uint64_t)z->tree->database_id);
    }
}

/* ---- a configuration that changes (ZAB-15) ------------------------------------------------------ */

static void set_ports(struct server *s, const struct ensemble *e)
{
    struct replication *r = &s->replication;
    s->membership.members.config = e->active;
    election_port_set_members(&r->election, e->active, e->last_seen);
    learner_port_set_members(&r->learners, e->active, e->last_seen);
}

/* A zoo.cfg that cannot be written costs nothing until the next start, so the server goes on. */
static void complain(int err, const char *what)
{
    if (err < 0) {
        log_error(module,
                  "cannot write %s beside zoo.cfg, a restart would bring an older configuration "
                  "back: %s",
                  what, strerror(-err));
    }
}

static void save_seen_config(struct server *s, const struct ensemble *e)
{
    bool is_pending = ensemble_is_pending(e);
    if (s->cfg->path && s->cfg->reconfig_enabled) {
        complain(config_dynamic_save_next(s->cfg->path, is_pending ? e->last_seen : NULL),
                 "the proposed configuration");
    }
    int err = membership_follow(&s->membership, e);
    if (err < 0) {
        server_disk_failed(s, err, "save who the members are");
    }
    set_ports(s, e);
}

static bool is_same_host(const char *a, const char *b)
{
    return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Clients that are connected stay. */
static void close_entrance(struct server *s, enum client_entrance_kind kind)
{
    log_info(module, "no more clients are taken at port %d", client_port_number(&s->port, kind));
    client_port_move(&s->port, &s->loop, kind, NULL);
}

static void open_entrance(struct server *s, enum client_entrance_kind kind,
                          const struct client_address *at)
{
    const struct listener_options options = { at->host, at->port, s->cfg->client_port_backlog };
    if ((kind == CLIENT_ENTRANCE_PLAIN || server_open_client_tls(s) == 0) &&
        client_port_move(&s->port, &s->loop, kind, &options) == 0) {
        log_info(module, "clients are served at port %d from now on%s",
                 client_port_number(&s->port, kind),
                 kind == CLIENT_ENTRANCE_SECURE ? ", by TLS" : "");
    }
}

/* A line without any port says nothing about them: Apache's servers before 3.10 leave out both where there are
 * two. was: NULL if this server was no member. */
static void move_clients(struct server *s, const struct quorum_server *was,
                         const struct quorum_server *self)
{
    for (int kind = 0; kind < CLIENT_ENTRANCES && quorum_server_has_clients(self); kind++) {
        const struct client_address *at = &self->clients[kind];
        bool was_in_line = was && was->clients[kind].port > 0;
        struct client_address old = config_client_address(s->cfg, kind);
        old.port = client_port_number(&s->port, kind);
        if (was_in_line) {
            old = was->clients[kind];
        }
        if (at->port == 0 && was_in_line) {
            close_entrance(s, kind);
        } else if (at->port > 0 && (at->port != old.port || !is_same_host(at->host, old.host))) {
            open_entrance(s, kind, at);
        }
    }
}

static void take_config(struct server *s, const struct ensemble *e)
{
    const struct quorum_config *c = e->active;
    const struct quorum_server *self = quorum_config_find(c, e->self_sid);
    struct ensemble old;
    ensemble_copy(&old, &s->membership.ensemble);
    log_info(module, "configuration version=%" PRIx64 " members=%zu voters=%d, %s",
             (uint64_t)c->version, c->server_count, c->voter_count,
             !self ? "without this server" : self->is_observer ? "as an observer" : "as a voter");
    if (s->cfg->path && s->cfg->reconfig_enabled) {
        complain(config_dynamic_save_active(s->cfg->path, c, self), "the configuration");
    }
    save_seen_config(s, e);
    if (self) {
        move_clients(s, quorum_config_find(old.active, e->self_sid), self);
    }
    ensemble_fini(&old);
}

void server_zab_on_action(struct server *s, const struct zab *z, const struct zab_action *a)
{
    struct replication *r = &s->replication;
    if (s->failure || s->is_stopping || r->is_failure_untold) {
        return; /* the disk has not done what this action takes for done */
    }
    switch (a->type) {
    case ZAB_DO_SEND_VOTE:
        election_port_send(&r->election, a->sid, zab_action_bytes(z, a));
        break;
    case ZAB_DO_CONNECT:
        learner_port_connect(&r->learners, a->sid, a->link);
        break;
    case ZAB_DO_LISTEN:
        learner_port_listen(&r->learners, a->on);
        break;
    case ZAB_DO_SEND:
        learner_port_send(&r->learners, a->link, zab_action_bytes(z, a));
        break;
    case ZAB_DO_CLOSE:
        learner_port_drop(&r->learners, a->link);
        break;
    case ZAB_DO_SAVE_ACCEPTED_EPOCH:
        server_disk_save_accepted_epoch(s, a->epoch);
        break;
    case ZAB_DO_SAVE_CURRENT_EPOCH:
        server_disk_save_current_epoch(s, a->epoch);
        break;
    case ZAB_DO_LOG_TRUNCATE:
        server_disk_truncate(s, a->zxid);
        break;
    case ZAB_DO_SNAP_SEND:
        send_snapshot(s, a->link);
        break;
    case ZAB_DO_LOG_FIND:
        find_in_log(s, a);
        break;
    case ZAB_DO_LOG_SEND:
        log_sender_begin(&r->log_sender, a->link, a->zxid, a->until_zxid, a->on);
        break;
    case ZAB_DO_SNAP_LOAD:
        receive_snapshot(s, a);
        break;
    case ZAB_DO_SNAP_SAVE:
        r->is_saving = true;
        snapshotter_begin(&s->snapshotter, true);
        break;
    case ZAB_DO_RELOAD:
        stop_receiving(r);
        server_disk_reload(s);
        break;
    case ZAB_DO_SAVE_SEEN_CONFIG:
        save_seen_config(s, &z->ensemble);
        break;
    case ZAB_DO_CONFIG:
        take_config(s, &z->ensemble);
        break;
    case ZAB_DO_ROLE:
        report_role(s, z);
        break;
    case ZAB_DO_SERVE:
        report_serving(s, z, a);
        break;
    case ZAB_DO_TELL_GONE_BACK:
        report_gone_back(a);
        break;
    case ZAB_DO_TELL_UNRELATED:
        report_unrelated(s, z, a->sid);
        break;
    case ZAB_DO_DISCARD:
        log_info(module, "beginning with an empty database: %s", z->reason);
        stop_receiving(r);
        server_disk_discard(s);
        break;
    default:
        break; /* the peer's own */
    }
}

/* ---- turns ----------------------------------------------------------------------------------- */

bool server_zab_turn(struct server *s)
{
    if (server_is_alone(s)) {
        return false;
    }
    struct replication *r = &s->replication;
    election_port_turn(&r->election);
    learner_port_turn(&r->learners);
    log_sender_turn(&r->log_sender);
    int64_t sent;
    bool busy = image_sender_turn(&r->sender, &sent);
    if (busy) {
        tell_progress(s, r->sender.link);
    }
    if (sent != 0) {
        struct zab_event ev = { .type = ZAB_ON_SNAP_SENT, .link = sent };
        step_zab(s, &ev);
        busy = r->sender.is_walking; /* the next learner's turn */
    }
    return busy;
}

void server_zab_flush(struct server *s)
{
    if (!server_is_alone(s)) {
        learner_port_flush(&s->replication.learners);
    }
}

/* ---- life ------------------------------------------------------------------------------------ */

int server_zab_start(struct server *s)
{
    if (server_is_alone(s)) {
        return 0;
    }
    struct replication *r = &s->replication;
    s->counters.looking_since_ms = clock_now_ms();
    int err = resolver_start(&s->loop, &r->resolver);
    if (err < 0) {
        log_error(module, "cannot start the resolver thread");
        return err;
    }
    const struct quorum_conn_limits limits = {
        2 * (size_t)s->cfg->jute_maxbuffer + PACKET_EXTRA_BYTES, OUT_BYTES_MAX
    };
    const struct members *members = &s->membership.members;
    election_port_open(&r->election, &s->loop, r->resolver, members, &election_ops, s);
    learner_port_init(&r->learners, &s->loop, r->resolver, members, &limits, &learner_ops, s);
    set_ports(s, &s->membership.ensemble);
    image_sender_init(&r->sender, &r->learners);
    const struct log_dirs dirs = { &fsops_posix, s->recovered.snapshot_dir, s->recovered.log_dir,
                                   server_entry_bytes_max(s) };
    log_sender_init(&r->log_sender, &r->learners, s->jobs, &dirs, &log_sender_ops, s);
    watch_for_others(s, STATE_LOOKING);
    return 0;
}

void server_zab_stop(struct server *s)
{
    if (server_is_alone(s)) {
        return;
    }
    struct replication *r = &s->replication;
    loop_timer_cancel(&s->loop, &r->lonely);
    image_sender_abandon(&r->sender);
    log_sender_fini(&r->log_sender);
    stop_receiving(r);
    learner_port_fini(&r->learners);
    election_port_close(&r->election);
    resolver_stop(r->resolver);
}
