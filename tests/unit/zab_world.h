/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_ZAB_WORLD_H
#define TESTS_UNIT_ZAB_WORLD_H

/*
 * Replication without a shell: one step at a time, and what the server under test does in it.
 * Members 1 to 3 vote, 4 observes. For cmocka tests only.
 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "server/core/sync.h"
#include "server/core/zab.h"
#include "server/core/zxid.h"
#include "common/proto/txn.h"
#include "tests/lib/ensembles.h"

enum { TICK_MS = 100, INIT_TICKS = 10, SYNC_TICKS = 5, LEADER = 3 };

struct fixture {
    struct ensemble ensemble;
    struct data_tree *tree;
    struct session_table sessions;
    struct zab z;
    int64_t now_ms;
    int64_t wall_ms;
    int64_t link;
};

/* History up to (4, 10). */
static const struct zab_start at_4_10 = { .last_zxid = 0x40000000a,
                                          .accepted_epoch = 4,
                                          .current_epoch = 4,
                                          .log_from_zxid = 0x40000000a };

/* ---- steps ----------------------------------------------------------------------------------- */

static inline void step(struct fixture *f, struct zab_event ev)
{
    ev.now_ms = f->now_ms;
    ev.wall_ms = f->wall_ms;
    zab_step(&f->z, &ev);
}

static inline void init(struct fixture *f, int64_t sid, struct zab_start start)
{
    struct data_tree_config tree_config = { .hash_seed = 5 };
    memset(f, 0, sizeof(*f));
    f->now_ms = 1000;
    ensemble_init_members(&f->ensemble, sid, 3, 1);
    f->tree = data_tree_new(&tree_config);
    f->tree->last_zxid = start.last_zxid;
    session_table_init(&f->sessions, sid, 1, TICK_MS, f->now_ms, 5);
    struct zab_config config = {
        .prep = { .with_digest = true, .entry_bytes_max = 1 << 20 },
        .ensemble = &f->ensemble,
        .tick_time_ms = TICK_MS,
        .init_limit_ticks = INIT_TICKS,
        .sync_limit_ticks = SYNC_TICKS,
        .commit_log_count = 100,
    };
    zab_init(&f->z, &config, &start, f->tree, &f->sessions, f->now_ms);
    zab_begin(&f->z, f->now_ms);
}

static inline void fini(struct fixture *f)
{
    zab_fini(&f->z);
    ensemble_fini(&f->ensemble);
    session_table_fini(&f->sessions);
    data_tree_free(f->tree);
}

static inline void hear(struct fixture *f, int64_t from, struct notification n)
{
    n.version = NOTIFICATION_VERSION;
    n.config = SLICE_EMPTY;
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
}

static inline void receive_from(struct fixture *f, int64_t link, int32_t type, int64_t zxid,
                                struct slice data)
{
    struct quorum_packet p = { type, zxid, data, VEC_NULL };
    step(f, (struct zab_event){ .type = ZAB_ON_PACKET, .packet = { link, &p } });
}

static inline void receive(struct fixture *f, int32_t type, int64_t zxid)
{
    receive_from(f, f->link, type, zxid, SLICE_NULL);
}

/* PROPOSAL or INFORM, of a txn that changes nothing. */
static inline void receive_txn(struct fixture *f, int32_t type, int64_t zxid)
{
    struct txn txn = { .hdr = { 7, 1, zxid, 0, OP_ERROR } };
    struct buf entry = BUF_EMPTY;
    txn_encode(&entry, &txn);
    receive_from(f, f->link, type, zxid, (struct slice){ entry.data, (int32_t)entry.len });
    buf_fini(&entry);
}

static inline void receive_proposal(struct fixture *f, int64_t zxid)
{
    receive_txn(f, ZAB_PROPOSAL, zxid);
}

static inline void log_synced(struct fixture *f)
{
    step(f, (struct zab_event){ .type = ZAB_ON_LOG_SYNCED, .zxid = f->z.history.logged_zxid });
}

static inline void tick(struct fixture *f, int64_t ms)
{
    f->now_ms += ms;
    step(f, (struct zab_event){ .type = ZAB_ON_TICK });
}

/* ---- what it does ---------------------------------------------------------------------------- */

/* Place of the first action of this type in the last step, or -1. */
static inline int find(const struct fixture *f, enum zab_action_type type)
{
    for (int32_t i = 0; i < f->z.action_count; i++) {
        if (f->z.actions[i].type == type) {
            return i;
        }
    }
    return -1;
}

static inline bool decode(const struct fixture *f, int i, struct quorum_packet *p)
{
    const struct zab_action *a = &f->z.actions[i];
    struct wire w;
    struct slice bytes = zab_action_bytes(&f->z, a);
    wire_init(&w, bytes.data, slice_size(bytes));
    return a->type == ZAB_DO_SEND && quorum_packet_decode(&w, p);
}

/* Place of the first packet of this type that the last step sends, or -1. */
static inline int sent(const struct fixture *f, int32_t type, struct quorum_packet *out)
{
    for (int i = 0; i < f->z.action_count; i++) {
        if (decode(f, i, out) && out->type == type) {
            return i;
        }
    }
    return -1;
}

static inline bool sends(const struct fixture *f, int32_t type)
{
    struct quorum_packet ignored;
    return sent(f, type, &ignored) >= 0;
}

/* ---- as a learner of 3 ----------------------------------------------------------------------- */

/* A quorum says that 3 leads. The link is up, and who this is has left on it. */
static inline void follow_again(struct fixture *f)
{
    hear(f, 2, (struct notification){ STATE_FOLLOWING, LEADER, 0, 9, 1, 0, SLICE_NULL });
    hear(f, 3, (struct notification){ STATE_LEADING, LEADER, 0, 9, 1, 0, SLICE_NULL });
    assert_int_equal(f->z.role, f->z.ensemble.is_observer ? STATE_OBSERVING : STATE_FOLLOWING);
    f->link = f->z.actions[find(f, ZAB_DO_CONNECT)].link;
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f->link });
}

static inline void follow(struct fixture *f, int64_t sid, struct zab_start start)
{
    init(f, sid, start);
    follow_again(f);
}

/* In sync phase with an empty DIFF, epoch 5. */
static inline void follow_to_sync(struct fixture *f, int64_t sid)
{
    follow(f, sid, at_4_10);
    receive(f, ZAB_LEADERINFO, zxid_make(5, 0));
    receive(f, ZAB_DIFF, 0x40000000a);
}

/* Serves, in epoch 5. */
static inline void follow_to_broadcast(struct fixture *f, int64_t sid)
{
    follow_to_sync(f, sid);
    receive(f, ZAB_NEWLEADER, zxid_make(5, 0));
    receive(f, ZAB_UPTODATE, -1);
    assert_true(find(f, ZAB_DO_SERVE) >= 0);
}

/* ---- as the leader of 1 and 2 ---------------------------------------------------------------- */

/* It connects, and says which epoch it has accepted. */
static inline void join_as(struct fixture *f, int32_t type, int64_t link, int64_t sid,
                           int64_t accepted_epoch)
{
    struct buf data = BUF_EMPTY;
    struct learner_info info = { sid, ZAB_PROTOCOL_VERSION, 0 };
    learner_info_encode(&data, &info);
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = link });
    receive_from(f, link, type, zxid_make(accepted_epoch, 0),
                 (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

static inline void join(struct fixture *f, int64_t link, int64_t sid, int64_t accepted_epoch)
{
    join_as(f, ZAB_FOLLOWERINFO, link, sid, accepted_epoch);
}

static inline void ack_epoch(struct fixture *f, int64_t link, int32_t current_epoch,
                             int64_t last_zxid)
{
    struct buf data = BUF_EMPTY;
    put_int(&data, current_epoch);
    receive_from(f, link, ZAB_ACKEPOCH, last_zxid, (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

/* 3 is elected by the votes of 1, and waits for followers. */
static inline void lead(struct fixture *f)
{
    init(f, 3, at_4_10);
    hear(f, 1, (struct notification){ STATE_LOOKING, 3, 0x40000000a, 1, 4, 0, SLICE_NULL });
    tick(f, 300);
    assert_int_equal(f->z.role, STATE_LEADING);
}

/* Serves, with 1 as its follower on link -1. */
static inline void lead_to_broadcast(struct fixture *f)
{
    lead(f);
    join(f, -1, 1, 4);
    ack_epoch(f, -1, 4, 0x40000000a);
    receive_from(f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(find(f, ZAB_DO_SERVE) >= 0);
}

/* The same of a server of our kind, whose LearnerInfo has these bits. */
static inline void join_with_bits(struct fixture *f, int64_t link, int64_t sid,
                                  int64_t accepted_epoch, int32_t bits)
{
    struct buf data = BUF_EMPTY;
    struct learner_info info = { sid, ZAB_PROTOCOL_VERSION, 0 };
    learner_info_encode(&data, &info);
    put_int(&data, bits);
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = link });
    receive_from(f, link, ZAB_FOLLOWERINFO, zxid_make(accepted_epoch, 0),
                 (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

static inline void join_ours(struct fixture *f, int64_t link, int64_t sid, int64_t accepted_epoch)
{
    join_with_bits(f, link, sid, accepted_epoch, ZAB_UNDERSTANDS_HANDOVER);
}

/* Serves epoch 5, with 1 as its follower on link -1, which is ours. */
static inline void lead_ours(struct fixture *f)
{
    lead(f);
    join_ours(f, -1, 1, 4);
    ack_epoch(f, -1, 4, 0x40000000a);
    receive_from(f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(find(f, ZAB_DO_SERVE) >= 0);
}

static inline void propose(struct fixture *f, int32_t cxid)
{
    struct request req = { .session_id = 7,
                           .cxid = cxid,
                           .type = OP_SET_DATA,
                           .body = SLICE_EMPTY,
                           .ids = VEC_NULL,
                           .from_sid = 3,
                           .origin = 1 };
    step(f, (struct zab_event){ .type = ZAB_ON_SUBMIT, .request = &req });
}

/* Of the local client 77. */
static inline void ask(struct fixture *f, enum zab_event_type how, enum opcode type, int32_t cxid)
{
    static const uint8_t body[] = { 0, 0, 0, 2, '/', 'a' };
    const struct request req = {
        .session_id = 0x100,
        .cxid = cxid,
        .type = type,
        .body = { body, sizeof(body) },
        .origin = 77,
    };
    step(f, (struct zab_event){ .type = how, .request = &req });
}

static inline void ask_sync(struct fixture *f, int32_t cxid)
{
    ask(f, ZAB_ON_SYNC, OP_SYNC, cxid);
}

#endif
