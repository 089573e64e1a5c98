/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "common/security/certificate.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/core/reads.h"

/* Without a leader for so long, or for a tick if that is longer, a server begins to serve reads. */
enum { READ_ONLY_AFTER_MS = 2000 };

void server_step(struct server *s, struct peer_event *ev)
{
    ev->now_ms = clock_now_ms();
    ev->wall_ms = clock_wall_ms();
    peer_step(s->peer, ev);
    server_zab_after_step(s);
}

/* ---- events: what the connections say ------------------------------------------------------------------ */

static void on_open(void *arg, struct client_conn *conn)
{
    struct server *s = arg;
    struct client *c = peer_client_open(s->peer, conn, conn->peer.host);
    client_conn_attach(conn, c, &c->out);
}

/* As Apache's X509AuthenticationProvider: the subject is an id of its own, and may be the super user. */
static void on_certificate(void *arg, struct client_conn *conn, X509 *certificate)
{
    struct server *s = arg;
    struct client *c = conn->user;
    struct buf text = BUF_EMPTY;
    if (s->cfg->client_tls.verifies_hostname &&
        !certificate_names_host(certificate, conn->peer.host)) {
        client_conn_drop(conn, "TLS: a certificate that does not name its address, as "
                               "ssl.clientHostnameVerification demands");
        return;
    }
    certificate_put_subject(certificate, &text);
    struct slice subject = { buf_head(&text), (int32_t)buf_readable(&text) };
    if (s->cfg->x509_super_user && slice_eq_str(subject, s->cfg->x509_super_user)) {
        client_add_id(c, slice_of_str("super"), subject);
    }
    client_add_id(c, slice_of_str("x509"), subject);
    buf_fini(&text);
}

static bool on_word(void *arg, struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    return server_admin_on_word(arg, conn, bytes, len);
}

/* The proof is checked here, since the core has no cryptography; the core keeps the outcome. */
static void on_auth_packet(struct server *s, struct client *c, int32_t xid, struct wire *w)
{
    struct peer_event ev = { .type = PEER_CLIENT_AUTH };
    struct auth_packet packet;
    struct buf ids = BUF_EMPTY;
    int32_t count = 0;
    ev.auth.client = c;
    ev.auth.xid = xid;
    ev.auth.ok = auth_packet_decode(w, &packet) &&
                 (auth_is_proved_by_tls(packet.scheme, client_ids(c)) ||
                  auth_check(&s->auth, packet.scheme, packet.auth, &ids, &count));
    ev.auth.ids = (struct vec){ count, { ids.data, (int32_t)ids.len } };
    if (!ev.auth.ok) {
        s->counters.auth_failed++;
    }
    server_step(s, &ev);
    buf_fini(&ids);
}

static void on_frame(void *arg, struct client_conn *conn, const uint8_t *body, size_t len)
{
    struct server *s = arg;
    struct client *c = conn->user;
    bool is_connect = c->state == CLIENT_NEW;
    struct wire w;
    struct request_header h;
    wire_init(&w, body, len);
    bool has_header = !is_connect && request_header_decode(&w, &h);
    if (has_header && h.type == OP_AUTH) {
        on_auth_packet(s, c, h.xid, &w);
        return;
    }
    if (has_header && h.type == OP_SASL) {
        server_sasl_on_token(s, c, h.xid, &w);
        return;
    }
    if (is_connect && !token_bucket_take(&s->connects, s->loop.now_ms)) {
        s->counters.connects_refused++;
        client_conn_close(conn);
        return;
    }
    struct peer_event ev = { .type = PEER_CLIENT_FRAME };
    ev.frame.client = c;
    ev.frame.bytes = (struct slice){ body, (int32_t)len };
    server_step(s, &ev);
    if (is_connect) {
        s->counters.connect_requests++;
        s->counters.revalidate_requests += c->state == CLIENT_READY;
        /* A silent client is closed a while after its session would have expired anyway. */
        client_conn_set_idle_timeout(conn, 2 * c->timeout_ms);
    }
    server_limits_taken(s, conn);
}

static void on_close(void *arg, struct client_conn *conn)
{
    struct server *s = arg;
    struct client *c = conn->user;
    list_remove(&c->paused);
    server_sasl_on_close(c);
    struct peer_event ev = { .type = PEER_CLIENT_CLOSED, .client = c };
    server_step(s, &ev);
}

/* Answers a request that is too large to be read, if it is one: it has to begin as a session's does. The watches that a
 * client sets again after a reconnect are no error of its: libzookeeper sends all in one request, and goes on without
 * them if that is refused. */
static enum client_conn_verdict on_oversized(void *arg, struct client_conn *conn,
                                             const uint8_t *body)
{
    struct server *s = arg;
    struct client *c = conn->user;
    struct wire w;
    struct request_header h;
    wire_init(&w, body, CLIENT_CONN_OVERSIZED_BYTES);
    if (c->state != CLIENT_READY || !request_header_decode(&w, &h) || !opcode_is_request(h.type)) {
        return CLIENT_CONN_REFUSED;
    }
    if (h.type == OP_SET_WATCHES || h.type == OP_SET_WATCHES2) {
        return CLIENT_CONN_ADMITTED;
    }
    struct peer_event ev = { .type = PEER_CLIENT_OVERSIZED, .oversized = { c, h.xid } };
    server_step(s, &ev);
    s->counters.oversized++;
    return CLIENT_CONN_ANSWERED;
}

static const struct client_conn_ops conn_ops = { on_open,  on_certificate, on_word,
                                                 on_frame, on_oversized,   on_close };

/* ---- events: what the store and the clock say ---------------------------------------------------------- */

static void on_tick(void *arg)
{
    struct server *s = arg;
    if (s->loop.now_ms >= s->expiry_at_ms) {
        /* Twice a tick, so that a session is never late by more than half of one. */
        s->expiry_at_ms = s->loop.now_ms + s->cfg->tick_time_ms / 2;
    }
    struct peer_event ev = { .type = PEER_TICK };
    server_step(s, &ev);
}

/* For the sessions, or for what replication waits for. */
static void set_tick(struct server *s)
{
    int64_t deadline_ms = peer_deadline_ms(s->peer);
    if (deadline_ms > s->expiry_at_ms) {
        deadline_ms = s->expiry_at_ms;
    }
    if (deadline_ms <= s->loop.now_ms) {
        deadline_ms = s->loop.now_ms + 1;
    }
    if (s->tick.place == 0 || s->tick.deadline_ms != deadline_ms) {
        loop_timer_set(&s->loop, &s->tick, deadline_ms);
    }
}

void server_fail(struct server *s, int err)
{
    s->failure = err;
    loop_stop(&s->loop);
}

static void on_store_queue(void *arg, uint32_t events)
{
    (void)events;
    server_store_take_events(arg);
}

/* ---- actions: what the core wants done ------------------------------------------------------------------- */

/* Carries out what cannot wait. The rest is done at the end of the turn. */
static void on_action(void *arg, const struct peer_action *a)
{
    struct server *s = arg;
    switch (a->type) {
    case PEER_DO_ZAB:
        if (!server_is_alone(s)) {
            server_zab_on_action(s, a->zab.from, a->zab.action);
        }
        break;
    case PEER_DO_AUDIT_WRITE:
        server_audit_write(s, a->write.client, a->write.request, a->write.result);
        break;
    case PEER_DO_AUDIT_SESSION_END:
        server_audit_session_end(s, a->session_id);
        break;
    default:
        outbox_take(&s->outbox, a);
    }
}

/* One send per connection, however many replies and events it got. */
static void carry_out_clients(struct server *s)
{
    struct list *it;
    while ((it = list_pop_front(&s->outbox.dirty)) != NULL) {
        struct client *c = list_entry(it, struct client, dirty);
        if (c->state == CLIENT_CLOSING) {
            client_conn_finish(c->conn);
        } else {
            client_conn_flush(c->conn);
            server_limits_answered(c);
        }
    }
}

/* Firing starts a turn, which is all it is for. */
static void on_snapshot_slice(void *arg)
{
    (void)arg;
}

static void on_disk_retry(void *arg)
{
    server_disk_try_to_resume(arg);
}

/* The loop's hook, once a turn, after everything that happened in it. True: do not wait. */
static bool on_turn(void *arg)
{
    struct server *s = arg;
    client_port_turn(&s->port);
    server_leave_turn(s);
    bool is_sending = server_zab_turn(s);
    server_store_carry_out_log(s);
    carry_out_clients(s);
    bool is_storing = server_store_turn(s);
    bool is_asked = server_admin_turn(s);
    server_audit_turn(s);
    server_zab_flush(s);
    server_limits_tell_quota(s);
    server_limits_turn(s);
    set_tick(s);
    return client_port_is_busy(&s->port) || is_sending || is_storing || is_asked ||
           (!server_is_alone(s) && learner_port_is_busy(&s->replication.learners));
}

/* ---- life --------------------------------------------------------------------------------------------------- */

static uint64_t random_seed(void)
{
    uint64_t seed = 0;
    if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed)) {
        seed = (uint64_t)clock_now_us();
    }
    return seed;
}

/* enforce.auth.schemes: names between commas. */
static void take_enforced_schemes(struct server *s)
{
    const char *at = s->cfg->sasl_is_required   ? "sasl"
                     : s->cfg->auth_is_enforced ? s->cfg->enforced_schemes
                                                : NULL;
    while (at && *at) {
        size_t len = strcspn(at, ", ");
        if (len > 0) {
            put_slice(&s->enforced_schemes, (struct slice){ (const uint8_t *)at, (int32_t)len });
            s->enforced_scheme_count++;
        }
        at += len;
        at += strspn(at, ", ");
    }
}

static void make_peer(struct server *s)
{
    const struct config *cfg = s->cfg;
    const struct peer_config config = {
        .ensemble = &s->membership.ensemble,
        .init_limit_ticks = cfg->init_limit_ticks,
        .sync_limit_ticks = cfg->sync_limit_ticks,
        .commit_log_count = cfg->commit_log_count,
        .zxid_counter_max = cfg->zxid_counter_max,
        .is_reconfig_enabled = cfg->reconfig_enabled,
        .reconfig_voters_min = cfg->standalone_enabled ? 2 : 1,
        .force_snap = cfg->force_snapshot_sync,
        .snap_size_percent = cfg->snapshot_size_percent,
        .act = on_action,
        .act_arg = s,
        .is_audited = cfg->audit_enabled,
        .sid = s->membership.ensemble.self_sid,
        .start_ms = clock_wall_ms(),
        .seed = s->seed,
        .tick_time_ms = cfg->tick_time_ms,
        .min_session_timeout_ms = cfg->session_timeout_ms_min,
        .max_session_timeout_ms = cfg->session_timeout_ms_max,
        .snap_count = cfg->snap_count,
        .jute_maxbuffer = cfg->jute_maxbuffer,
        .large_request_bytes = cfg->large_request_bytes,
        .large_requests_max = cfg->large_requests_max,
        .throttle = { cfg->throttled_requests_max, cfg->throttled_wait_ms_max,
                      cfg->stale_latency_check },
        .sessions_max = cfg->sessions_max,
        .watches_max = cfg->watches_max,
        .client_watches_max = cfg->client_watches_max,
        .reaper = { cfg->container_check_interval_ms, cfg->container_max_per_minute,
                    cfg->container_never_used_ms },
        .read_only_enabled = cfg->read_only_enabled && !server_is_alone(s),
        .read_only_after_ms =
            cfg->tick_time_ms > READ_ONLY_AFTER_MS ? cfg->tick_time_ms : READ_ONLY_AFTER_MS,
        .local_sessions = cfg->local_sessions && !server_is_alone(s),
        .local_sessions_upgrade = cfg->local_sessions_upgrade,
        .leader_only_leads = !cfg->leader_serves,
        .acl_rules = { cfg->skip_acl, cfg->any_sasl_user },
        .enforce_quota = cfg->quota_is_enforced,
        .acl_schemes = { config_has_client_tls(cfg) || cfg->admin_needs_client_auth,
                         !cfg->digest_auth_enabled, cfg->jaas_file != NULL },
        .with_digest = cfg->digest_enabled,
        .enforced_schemes = { s->enforced_scheme_count,
                              { s->enforced_schemes.data, (int32_t)s->enforced_schemes.len } },
    };
    int64_t now_ms = clock_now_ms();
    outbox_init(&s->outbox);
    s->peer = peer_new(&config, s->recovered.tree, now_ms);
    for (size_t i = 0; i < s->recovered.session_count; i++) {
        const struct saved_session *saved = &s->recovered.sessions[i];
        peer_restore_session(s->peer, saved->session_id, saved->timeout_ms, now_ms);
    }
}

/* From here on it elects, or serves at once when it is alone. */
static int begin(struct server *s)
{
    struct epochs epochs = { 0 };
    struct history_tail tail = { .entries = BUF_EMPTY };
    if (!server_is_alone(s)) {
        int err = server_store_read_epochs_and_tail(s, &s->recovered, &epochs, &tail);
        if (err < 0) {
            return err;
        }
        log_info("server", "server.%" PRId64 " of %zu, zxid=0x%" PRIx64 " epoch=%" PRId64,
                 s->membership.ensemble.self_sid, s->membership.ensemble.active->server_count,
                 (uint64_t)s->recovered.last_zxid, epochs.current);
    }
    const struct zab_start start = { .last_zxid = s->recovered.last_zxid,
                                     .accepted_epoch = epochs.accepted,
                                     .current_epoch = epochs.current,
                                     .tail = &tail,
                                     .log_from_zxid = s->recovered.snapshot_zxid };
    int64_t killed = peer_start(s->peer, &start);
    buf_fini(&tail.entries);
    if (killed > 0) {
        log_info("server", "deleted %" PRId64 " ephemerals of sessions that are gone", killed);
    }
    return 0;
}

static int open_port(struct server *s)
{
    const struct config *cfg = s->cfg;
    const struct client_address plain = membership_client_address(cfg, CLIENT_ENTRANCE_PLAIN);
    const struct client_address secure = membership_client_address(cfg, CLIENT_ENTRANCE_SECURE);
    const struct client_port_options options = {
        .entrances = {
            [CLIENT_ENTRANCE_PLAIN] = {
                .is_wanted = plain.port >= 0,
                .listen = { plain.host, plain.port, cfg->client_port_backlog },
                .channel = { cfg->client_port_unification ? CHANNEL_EITHER : CHANNEL_PLAIN,
                             &s->client_tls },
            },
            [CLIENT_ENTRANCE_SECURE] = {
                .is_wanted = secure.port >= 0,
                .listen = { secure.host, secure.port, cfg->client_port_backlog },
                .channel = { CHANNEL_TLS, &s->client_tls },
            },
        },
        .cnxns_per_address_max = cfg->client_cnxns_max,
        .cnxns_max = cfg->cnxns_max,
        .keepalive = cfg->client_keepalive,
        .frame_bytes_max = cfg->jute_maxbuffer,
        .sessionless_timeout_ms = cfg->sessionless_timeout_ms,
        .seed = s->seed,
    };
    return client_port_open(&s->port, &s->loop, &options, &conn_ops, s);
}

int server_open_client_tls(struct server *s)
{
    const struct config *cfg = s->cfg;
    return s->client_tls.context ? 0
                                 : tls_source_open(&s->client_tls, &s->loop, "ssl",
                                                   &cfg->client_tls, cfg->client_cert_reload);
}

static int open_tls(struct server *s)
{
    const struct config *cfg = s->cfg;
    int err = membership_has_client_tls(cfg) ? server_open_client_tls(s) : 0;
    if (err == 0 && config_has_quorum_tls(cfg) && !server_is_alone(s)) {
        err = tls_source_open(&s->quorum_tls, &s->loop, "ssl.quorum", &cfg->quorum_tls,
                              cfg->quorum_cert_reload);
        s->membership.members.accept =
            (struct channel_options){ cfg->quorum_port_unification ? CHANNEL_EITHER : CHANNEL_TLS,
                                      &s->quorum_tls };
        s->membership.members.dial =
            (struct channel_options){ cfg->ssl_quorum ? CHANNEL_TLS : CHANNEL_PLAIN,
                                      &s->quorum_tls };
    }
    if (err < 0) {
        tls_source_close(&s->client_tls);
    }
    return err;
}

static void close_tls(struct server *s)
{
    tls_source_close(&s->client_tls);
    tls_source_close(&s->quorum_tls);
}

static int start_loop(struct server *s)
{
    s->tick = (struct loop_timer){ .fn = on_tick, .arg = s };
    s->snapshot_slice = (struct loop_timer){ .fn = on_snapshot_slice, .arg = s };
    s->disk_retry = (struct loop_timer){ .fn = on_disk_retry, .arg = s };
    s->sync_tick = (struct loop_timer){ .fn = server_store_on_sync_tick, .arg = s };
    s->sync_limit.ticks = s->cfg->sync_limit_ticks;
    s->store_events_io = (struct loop_io){
        .fd = thread_queue_fd(&s->store_events), .events = EPOLLIN, .fn = on_store_queue, .arg = s
    };
    loop_set_prepare(&s->loop, on_turn, s);
    loop_timer_set(&s->loop, &s->tick, clock_now_ms());
    return loop_io_add(&s->loop, &s->store_events_io);
}

static void end_loop(struct server *s)
{
    server_leave_fini(s);
    loop_timer_cancel(&s->loop, &s->tick);
    loop_timer_cancel(&s->loop, &s->snapshot_slice);
    loop_timer_cancel(&s->loop, &s->disk_retry);
    loop_timer_cancel(&s->loop, &s->sync_tick);
    loop_io_remove(&s->loop, &s->store_events_io);
}

int server_new(const struct config *cfg, struct server **out)
{
    struct server *s = xcalloc(1, sizeof(*s));
    s->seed = random_seed();
    s->cfg = cfg;
    s->start_ms = clock_now_ms();
    token_bucket_init(&s->connects, cfg->connect_tokens_max, cfg->connect_fill_ms,
                      cfg->connect_fill_count, s->start_ms);
    s->auth = (struct auth_options){ cfg->digest_auth_enabled, cfg->digest_alg, cfg->super_digest };
    take_enforced_schemes(s);
    list_init(&s->paused);
    list_init(&s->admin.backups);
    int err = -EINVAL;
    if (!auth_has_digest_alg(cfg->digest_alg ? cfg->digest_alg : "")) {
        log_error("server", "DigestAuthenticationProvider.digestAlg: there is no such hash");
        goto err_free;
    }
    err = membership_init(&s->membership, cfg);
    if (err < 0) {
        goto err_free;
    }
    err = server_store_recover(s);
    if (err < 0) {
        goto err_membership;
    }
    membership_forget_unlogged(&s->membership, s->recovered.last_zxid);
    err = loop_init(&s->loop);
    if (err < 0) {
        goto err_recovered;
    }
    make_peer(s);
    err = server_store_start(s);
    if (err < 0) {
        goto err_peer;
    }
    /* So that the next start has little to replay. */
    s->outbox.snapshot_due = s->recovered.txn_count > 0;
    err = start_loop(s);
    if (err < 0) {
        goto err_store;
    }
    err = server_admin_start(s);
    if (err < 0) {
        goto err_loop;
    }
    err = open_tls(s);
    if (err < 0) {
        goto err_admin;
    }
    err = server_sasl_start(s);
    if (err < 0) {
        goto err_tls;
    }
    err = server_zab_start(s);
    if (err < 0) {
        goto err_sasl;
    }
    err = begin(s);
    if (err < 0) {
        goto err_zab;
    }
    err = open_port(s);
    if (err < 0) {
        goto err_zab;
    }
    *out = s;
    return 0;

err_zab:
    server_zab_stop(s);
err_sasl:
    server_sasl_stop(s);
err_tls:
    close_tls(s);
err_admin:
    server_admin_stop(s);
err_loop:
    end_loop(s);
err_store:
    server_store_stop(s);
    thread_queue_fini(&s->store_events);
err_peer:
    peer_free(s->peer);
    outbox_fini(&s->outbox);
    loop_fini(&s->loop);
err_recovered:
    recovery_fini(&s->recovered);
err_membership:
    membership_fini(&s->membership);
err_free:
    buf_fini(&s->enforced_schemes);
    free(s);
    return err;
}

int server_serve(struct server *s)
{
    int err = loop_run(&s->loop);
    return s->failure ? s->failure : err;
}

int server_client_port(const struct server *s)
{
    int plain = client_port_number(&s->port, CLIENT_ENTRANCE_PLAIN);
    return plain >= 0 ? plain : client_port_number(&s->port, CLIENT_ENTRANCE_SECURE);
}

void server_free(struct server *s)
{
    if (!s) {
        return;
    }
    server_store_stop(s);
    server_admin_stop(s);
    client_port_close(&s->port);
    server_zab_stop(s);
    server_sasl_stop(s);
    close_tls(s);
    end_loop(s);
    thread_queue_fini(&s->store_events);
    peer_free(s->peer);
    outbox_fini(&s->outbox);
    loop_fini(&s->loop);
    recovery_fini(&s->recovered);
    membership_fini(&s->membership);
    buf_fini(&s->enforced_schemes);
    free(s);
}
