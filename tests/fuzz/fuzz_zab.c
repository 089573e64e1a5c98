/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any bytes as what others say on the election and the quorum port of server 2 of 3, which has a client. The
 * first byte says where it begins: 'n' looking for a leader, 'l' as the leader of 1, 'f' as a follower of 3; as
 * a capital letter with local sessions, read-only mode, no ACLs, short epochs and a follower that is ours. Then
 * steps: one byte says what happens and who does it, two bytes how many bytes follow. Whatever is said, the core
 * must keep its invariants (its own assertions), and what it sends must be packets.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/assert.h"
#include "server/core/outbox.h"
#include "server/core/peer.h"
#include "server/core/zxid.h"
#include "common/proto/notification.h"
#include "server/net/quorum_frame.h"
#include "tests/lib/ensembles.h"

enum { SELF = 2, TICK_MS = 100, LINKS = 8, DUTIES = 256, PACKET_BYTES_MAX = 1 << 16 };

/* What the shell owes to the core. */
struct duty {
    enum zab_event_type type;
    int64_t link;
    int64_t zxid;
};

struct world {
    struct ensemble ensemble;
    struct data_tree *tree;
    struct peer *peer;
    struct outbox outbox;
    struct client *client;
    int64_t now_ms;
    int64_t last_accepted;
    int64_t links[LINKS]; /* 0: none */
    struct duty duties[DUTIES];
    size_t duty_count;
};

static const struct data_tree_config tree_config = { .hash_seed = 1, .extended_types = true };

static void step(struct world *w, struct peer_event ev)
{
    ev.now_ms = w->now_ms;
    ev.wall_ms = w->now_ms;
    peer_step(w->peer, &ev);
    buf_reset(&w->outbox.log_batch);
    w->outbox.snapshot_due = false;
}

static void step_zab(struct world *w, struct zab_event ev)
{
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

/* ---- the shell ------------------------------------------------------------------------------- */

static void owe(struct world *w, enum zab_event_type type, const struct zab_action *a)
{
    if (w->duty_count < DUTIES) {
        w->duties[w->duty_count++] = (struct duty){ type, a->link, a->zxid };
    }
}

static void check_packet(struct slice bytes)
{
    size_t len = 0;
    zk_assert(quorum_frame_next(bytes.data, slice_size(bytes), SIZE_MAX / 2, &len) ==
              FRAME_COMPLETE);
    zk_assert(len == slice_size(bytes));
}

static void on_zab_action(struct world *w, const struct zab *z, const struct zab_action *a)
{
    switch (a->type) {
    case ZAB_DO_SEND:
        check_packet(zab_action_bytes(z, a));
        break;
    case ZAB_DO_CONNECT:
        owe(w, ZAB_ON_LINK_UP, a);
        break;
    case ZAB_DO_CLOSE:
        owe(w, ZAB_ON_LINK_DOWN, a);
        break;
    case ZAB_DO_LOG_TRUNCATE:
        owe(w, ZAB_ON_TRUNCATED, a);
        break;
    case ZAB_DO_SNAP_SEND:
        owe(w, ZAB_ON_SNAP_SENT, a);
        break;
    case ZAB_DO_LOG_FIND:
        owe(w, ZAB_ON_LOG_FOUND, a);
        break;
    case ZAB_DO_SNAP_LOAD:
        owe(w, ZAB_ON_SNAP_LOADED, a);
        break;
    case ZAB_DO_SNAP_SAVE:
        owe(w, ZAB_ON_SNAP_SAVED, a);
        break;
    case ZAB_DO_RELOAD:
        owe(w, ZAB_ON_RELOADED, a);
        break;
    default:
        break;
    }
}

static void on_action(void *arg, const struct peer_action *a)
{
    struct world *w = arg;
    if (a->type == PEER_DO_ZAB) {
        on_zab_action(w, a->zab.from, a->zab.action);
    } else {
        outbox_take(&w->outbox, a);
    }
}

/* An empty one at zxid stands for whatever the disk or the leader has. */
static void replace_tree(struct world *w, int64_t zxid)
{
    struct data_tree *old = w->tree;
    w->tree = data_tree_new(&tree_config);
    w->tree->last_zxid = zxid;
    peer_replace_tree(w->peer, w->tree);
    data_tree_free(old);
}

static void find_log(struct world *w, const struct duty *d)
{
    const struct log_place nowhere = { .is_known = true };
    step_zab(w, (struct zab_event){ .type = ZAB_ON_LOG_FOUND, .log_found = { d->link, &nowhere } });
}

static void truncate_log(struct world *w, const struct duty *d, bool can)
{
    bool is_there = can && d->zxid >= 0;
    if (is_there && w->tree->last_zxid > d->zxid) {
        replace_tree(w, d->zxid);
    }
    step_zab(w, (struct zab_event){ .type = is_there ? ZAB_ON_TRUNCATED : ZAB_ON_NOT_TRUNCATED });
}

static void load_snapshot(struct world *w, const struct duty *d)
{
    const struct learner *l = &w->peer->zab.learner;
    if (w->peer->zab.role != STATE_LOOKING && w->peer->zab.role != STATE_LEADING &&
        l->state == LEARNER_SNAP && l->link == d->link) {
        replace_tree(w, d->zxid);
        step_zab(w, (struct zab_event){ .type = ZAB_ON_SNAP_LOADED });
    }
}

static void reload(struct world *w)
{
    const struct zab *z = &w->peer->zab;
    const struct zab_start disk = { .last_zxid = 1,
                                    .accepted_epoch = z->accepted_epoch,
                                    .current_epoch = z->current_epoch,
                                    .log_from_zxid = 1 };
    replace_tree(w, 1);
    step_zab(w, (struct zab_event){ .type = ZAB_ON_RELOADED, .disk = &disk });
}

/* The oldest duty; as_wanted: or what also may come of it. */
static void do_duty(struct world *w, bool as_wanted)
{
    if (w->duty_count == 0) {
        return;
    }
    struct duty d = w->duties[0];
    memmove(w->duties, w->duties + 1, --w->duty_count * sizeof(d));
    switch (d.type) {
    case ZAB_ON_LINK_UP:
        d.type = as_wanted ? ZAB_ON_LINK_UP : ZAB_ON_LINK_DOWN;
        step_zab(w, (struct zab_event){ .type = d.type, .link = d.link });
        break;
    case ZAB_ON_TRUNCATED:
        truncate_log(w, &d, as_wanted);
        break;
    case ZAB_ON_LOG_FOUND:
        find_log(w, &d);
        break;
    case ZAB_ON_SNAP_LOADED:
        load_snapshot(w, &d);
        break;
    case ZAB_ON_RELOADED:
        reload(w);
        break;
    default: /* LINK_DOWN, SNAP_SENT, SNAP_SAVED */
        step_zab(w, (struct zab_event){ .type = d.type, .link = d.link });
        break;
    }
}

static void sync_log(struct world *w)
{
    step(w,
         (struct peer_event){ .type = PEER_LOG_SYNCED, .zxid = w->peer->zab.history.logged_zxid });
}

static void tick(struct world *w, int64_t ms)
{
    w->now_ms += ms;
    step(w, (struct peer_event){ .type = PEER_TICK });
    zk_assert(peer_deadline_ms(w->peer) > 0);
}

/* ---- the others ------------------------------------------------------------------------------ */

static void hear(struct world *w, int64_t sid, const uint8_t *data, size_t len)
{
    struct notification message;
    if (notification_decode(data, len, &message)) {
        step_zab(w, (struct zab_event){ .type = ZAB_ON_NOTIFICATION,
                                        .notification = { sid, &message } });
    }
}

static void accept_link(struct world *w, int which)
{
    w->links[which] = --w->last_accepted;
    step_zab(w, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = w->links[which] });
}

/* As many packets as there are; 0 is the link to our leader. */
static void receive(struct world *w, int which, const uint8_t *data, size_t len)
{
    size_t packet_len;
    while (quorum_frame_next(data, len, PACKET_BYTES_MAX, &packet_len) == FRAME_COMPLETE) {
        struct wire wire;
        struct quorum_packet packet;
        wire_init(&wire, data, packet_len);
        if (!quorum_packet_decode(&wire, &packet)) {
            return;
        }
        int64_t link = which == 0 ? w->peer->zab.learner.link : w->links[which];
        step_zab(w, (struct zab_event){ .type = ZAB_ON_PACKET, .packet = { link, &packet } });
        data += packet_len;
        len -= packet_len;
    }
}

static void send_packet(struct world *w, int which, int32_t type, int64_t zxid, struct buf *data)
{
    struct buf bytes = BUF_EMPTY;
    const struct quorum_packet packet = {
        type, zxid, { buf_head(data), (int32_t)buf_readable(data) }, VEC_NULL
    };
    quorum_packet_encode(&bytes, &packet);
    receive(w, which, buf_head(&bytes), buf_readable(&bytes));
    buf_fini(&bytes);
    buf_reset(data);
}

/* ---- where it begins ------------------------------------------------------------------------- */

static void elect(struct world *w, int64_t leader)
{
    const struct notification n = { .state = STATE_LOOKING,
                                    .leader = leader,
                                    .zxid = w->tree->last_zxid,
                                    .election_epoch = 1,
                                    .version = NOTIFICATION_VERSION,
                                    .config = SLICE_EMPTY };
    struct buf bytes = BUF_EMPTY;
    notification_encode(&bytes, &n);
    hear(w, leader == SELF ? 1 : leader, buf_head(&bytes), buf_readable(&bytes));
    tick(w, 300);
    buf_fini(&bytes);
}

static void lead(struct world *w, bool of_ours)
{
    struct buf data = BUF_EMPTY;
    elect(w, SELF);
    accept_link(w, 1);
    const struct learner_info info = { 1, ZAB_PROTOCOL_VERSION, 0 };
    learner_info_encode(&data, &info);
    put_int(&data, of_ours ? ZAB_UNDERSTANDS_HANDOVER | ZAB_TAKES_PULSE : 0);
    send_packet(w, 1, ZAB_FOLLOWERINFO, 0, &data);
    put_int(&data, 0);
    send_packet(w, 1, ZAB_ACKEPOCH, 1, &data);
    send_packet(w, 1, ZAB_ACK, zxid_make(1, 0), &data);
    zk_assert(w->peer->is_leader);
    buf_fini(&data);
}

static void follow(struct world *w)
{
    struct buf data = BUF_EMPTY;
    elect(w, 3);
    do_duty(w, true);
    put_int(&data, ZAB_PROTOCOL_VERSION);
    send_packet(w, 0, ZAB_LEADERINFO, zxid_make(1, 0), &data);
    send_packet(w, 0, ZAB_DIFF, 1, &data);
    send_packet(w, 0, ZAB_NEWLEADER, zxid_make(1, 0), &data);
    send_packet(w, 0, ZAB_PULSE, PULSE_BEAT, &data);
    send_packet(w, 0, ZAB_UPTODATE, -1, &data);
    zk_assert(w->peer->is_serving);
    buf_fini(&data);
}

/* A client that can read only; with the session that the one before it had, or a new one. */
static void reopen_client(struct world *w, bool resumes)
{
    uint8_t passwd[SESSION_PASSWD_BYTES];
    struct connect_request r = { 0, 0, 10000, 0, { passwd, sizeof(passwd) } };
    if (w->client) {
        r.session_id = resumes ? w->client->session_id : 0;
        step(w, (struct peer_event){ .type = PEER_CLIENT_CLOSED, .client = w->client });
    }
    session_password(r.session_id, passwd);
    w->client = peer_client_open(w->peer, NULL, "127.0.0.1");
    struct buf frame = BUF_EMPTY;
    connect_request_encode(&frame, &r);
    put_bool(&frame, true);
    step(w, (struct peer_event){
                .type = PEER_CLIENT_FRAME,
                .frame = { w->client, { buf_head(&frame), (int32_t)buf_readable(&frame) } } });
    buf_fini(&frame);
}

static void begin(struct world *w, uint8_t letter)
{
    uint8_t where = letter | 0x20;
    bool is_capital = letter != where;
    const struct zab_start start = { .last_zxid = 1, .log_from_zxid = 1 };
    memset(w, 0, sizeof(*w));
    w->now_ms = 1000;
    ensemble_init_voters(&w->ensemble, SELF, 3);
    w->tree = data_tree_new(&tree_config);
    w->tree->last_zxid = 1;
    w->tree->root->stat.version = 1; /* a standalone history without data would be discarded */
    const struct peer_config config = {
        .ensemble = &w->ensemble,
        .init_limit_ticks = 10,
        .sync_limit_ticks = 5,
        .beat_ms = 10,
        .commit_log_count = 20,
        .is_reconfig_enabled = true,
        .reconfig_voters_min = 2,
        .act = on_action,
        .act_arg = w,
        .sid = SELF,
        .start_ms = 1,
        .seed = 1,
        .tick_time_ms = TICK_MS,
        .min_session_timeout_ms = 200,
        .max_session_timeout_ms = 2000,
        .snap_count = 100,
        .jute_maxbuffer = 0xfffff,
        .with_digest = true,
        .reaper = { 1000, 10000, 5000 },
        .read_only_enabled = is_capital,
        .read_only_after_ms = 1000,
        .local_sessions = is_capital,
        .local_sessions_upgrade = is_capital,
        .acl_rules = { .skip = is_capital },
        .zxid_counter_max = is_capital ? 8 : 0,
    };
    outbox_init(&w->outbox);
    w->peer = peer_new(&config, w->tree, w->now_ms);
    peer_start(w->peer, &start);
    if (where == 'l') {
        lead(w, is_capital);
    } else if (where == 'f') {
        follow(w);
    }
    reopen_client(w, false);
}

static void end(struct world *w)
{
    step(w, (struct peer_event){ .type = PEER_CLIENT_CLOSED, .client = w->client });
    peer_free(w->peer);
    outbox_fini(&w->outbox);
    data_tree_free(w->tree);
    ensemble_fini(&w->ensemble);
}

/* ---- steps ----------------------------------------------------------------------------------- */

enum happening { SYNC, TICK, DUTY, VOTE, OPEN, LOST, CLIENT, REOPEN, PACKETS, YIELD };

/* number: what the two bytes say, of which len are there. Returns how many it has used. */
static size_t take_step(struct world *w, uint8_t what, size_t number, const uint8_t *data,
                        size_t len)
{
    int who = what % LINKS;
    switch (what / LINKS) {
    case SYNC:
        sync_log(w);
        return 0;
    case TICK:
        tick(w, (int64_t)number);
        return 0;
    case DUTY:
        do_duty(w, who != 0);
        return 0;
    case VOTE:
        hear(w, who, data, len);
        break;
    case OPEN:
        accept_link(w, who);
        return 0;
    case LOST:
        step_zab(w, (struct zab_event){ .type = ZAB_ON_LINK_DOWN,
                                        .link = who ? w->links[who] : w->peer->zab.learner.link });
        return 0;
    case CLIENT:
        step(w, (struct peer_event){ .type = PEER_CLIENT_FRAME,
                                     .frame = { w->client, { data, (int32_t)len } } });
        break;
    case REOPEN:
        reopen_client(w, who != 0);
        return 0;
    case YIELD:
        step_zab(w, (struct zab_event){ .type = ZAB_ON_YIELD, .leaves = who != 0 });
        return 0;
    default:
        receive(w, who, data, len);
        break;
    }
    return len;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct world w;
    if (size == 0) {
        return 0;
    }
    begin(&w, *data++);
    size--;
    while (size >= 3) {
        size_t number = (size_t)data[1] << 8 | data[2];
        const uint8_t *bytes = data + 3;
        size -= 3;
        size_t used = take_step(&w, data[0], number, bytes, number < size ? number : size);
        data = bytes + used;
        size -= used;
        buf_reset(&w.client->out);
    }
    sync_log(&w);
    end(&w);
    return 0;
}
