/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One test per rule of replication (docs/dev/zab.md), named after it: a few steps, then the actions. The server under test is 1, a
 * follower of 3. What it does as the leader is in test_zab_leader_rules.c, what it does with those who do not keep the rules in
 * test_zab_strangers.c. E3, S5 and S10 on the disk: test_rebuild.c; E5 among votes, E7: test_election.c, test_membership.c. The
 * rest is listed in docs/dev/zab.md.
 */
#include "server/core/leader_parts.h"
#include "tests/unit/zab_world.h"

static void test_E1_accepted_epoch_is_durable_before_ackepoch(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow(&f, 1, at_4_10);
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    int saved = find(&f, ZAB_DO_SAVE_ACCEPTED_EPOCH);
    int acked = sent(&f, ZAB_ACKEPOCH, &p);
    assert_true(saved >= 0);
    assert_true(saved < acked);
    assert_int_equal(f.z.actions[saved].epoch, 5);
    assert_int_equal(p.zxid, 0x40000000a);
    assert_memory_equal(p.data.data, "\0\0\0\4", 4);
    fini(&f);
}

static void test_E1_an_epoch_accepted_before_does_not_count_again(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow(&f, 1, (struct zab_start){ 0x40000000a, 5, 4, NULL, 0x40000000a, 0, false });
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    assert_int_equal(find(&f, ZAB_DO_SAVE_ACCEPTED_EPOCH), -1);
    assert_true(sent(&f, ZAB_ACKEPOCH, &p) >= 0);
    assert_int_equal(p.zxid, 0x40000000a);
    assert_memory_equal(p.data.data, "\xff\xff\xff\xff", 4);
    fini(&f);
}

static void test_E1_a_lower_epoch_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    follow(&f, 1, (struct zab_start){ 0x40000000a, 6, 4, NULL, 0x40000000a, 0, false });
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    assert_false(sends(&f, ZAB_ACKEPOCH));
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_S1_E2_history_durable_then_epoch_then_ack(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x40000000b);
    receive(&f, ZAB_COMMIT, 0x40000000b);
    receive(&f, ZAB_NEWLEADER, zxid_make(5, 0));
    assert_int_equal(find(&f, ZAB_DO_SAVE_CURRENT_EPOCH), -1);
    assert_false(sends(&f, ZAB_ACK));
    log_synced(&f);
    int saved = find(&f, ZAB_DO_SAVE_CURRENT_EPOCH);
    int acked = sent(&f, ZAB_ACK, &p);
    assert_true(saved >= 0);
    assert_true(saved < acked);
    assert_int_equal(p.zxid, zxid_make(5, 0));
    fini(&f);
}

/* In the last step. */
static int acks_of(struct fixture *f, int64_t zxid)
{
    struct quorum_packet p;
    int acks = 0;
    for (int i = 0; i < f->z.action_count; i++) {
        acks += decode(f, i, &p) && p.type == ZAB_ACK && p.zxid == zxid;
    }
    return acks;
}

static void test_S2_the_first_ack_is_that_of_newleader(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x500000001); /* outstanding at the leader */
    log_synced(&f);
    assert_false(sends(&f, ZAB_ACK));
    receive(&f, ZAB_NEWLEADER, zxid_make(5, 0));
    assert_true(sent(&f, ZAB_ACK, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(5, 0));
    /* The leader may need the others before it can send UPTODATE. */
    assert_int_equal(acks_of(&f, 0x500000001), 1);
    receive(&f, ZAB_UPTODATE, -1);
    assert_true(sent(&f, ZAB_ACK, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(5, 0));
    assert_int_equal(acks_of(&f, 0x500000001), 0);
    fini(&f);
}

static void test_S3_a_commit_before_uptodate_finds_its_proposal(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive(&f, ZAB_NEWLEADER, zxid_make(5, 0));
    receive_proposal(&f, 0x500000001);
    receive(&f, ZAB_COMMIT, 0x500000001);
    assert_int_equal(find(&f, ZAB_DO_DELIVER), -1); /* S13 */
    log_synced(&f);
    int at = find(&f, ZAB_DO_DELIVER);
    assert_true(at >= 0);
    assert_int_equal(f.z.actions[at].proposal->zxid, 0x500000001);
    fini(&f);
}

static void test_S4_a_gap_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x40000000c);
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(f.z.history.logged_zxid, 0x40000000a);
    fini(&f);
}

static void test_S4_an_epoch_begins_with_1(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x500000002);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* With it in its log this server could not start again, nor lead the next epoch. */
static void test_S4_nothing_is_taken_of_a_later_epoch_than_the_leaders(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, zxid_make(6, 1));
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(f.z.history.logged_zxid, 0x40000000a);
    fini(&f);

    static const int32_t kinds[] = { ZAB_SNAP, ZAB_TRUNC };
    for (size_t i = 0; i < 2; i++) {
        follow(&f, 1, at_4_10);
        receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
        receive(&f, kinds[i], zxid_make(6, 1));
        assert_int_equal(f.z.role, STATE_LOOKING);
        fini(&f);
    }
}

/* SNAP has come and is the tree. */
static void follow_by_snap(struct fixture *f)
{
    follow(f, 1, at_4_10);
    receive(f, ZAB_LEADERINFO, zxid_make(5, 0));
    receive(f, ZAB_SNAP, 0x400000020);
    assert_true(find(f, ZAB_DO_SNAP_LOAD) >= 0);
    f->tree->last_zxid = 0x400000020;
    step(f, (struct zab_event){ .type = ZAB_ON_SNAP_LOADED });
    assert_true(find(f, ZAB_DO_SNAP_SAVE) >= 0);
}

/* As long as it gets on: a large tree on a slow network takes its time. */
static void test_ZAB_11_a_learner_that_gets_the_tree_is_not_given_up(void **state)
{
    (void)state;
    struct fixture f;
    follow(&f, 1, at_4_10);
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    receive(&f, ZAB_SNAP, 0x400000020);
    for (int i = 0; i < 3; i++) {
        tick(&f, INIT_TICKS * TICK_MS - 1);
        step(&f, (struct zab_event){ .type = ZAB_ON_PROGRESS, .link = f.link });
    }
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    tick(&f, INIT_TICKS * TICK_MS);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);

    lead_to_broadcast(&f);
    f.z.config.force_snap = true;
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x400000003);
    assert_true(sends(&f, ZAB_SNAP));
    for (int i = 0; i < 60; i++) {
        step(&f, (struct zab_event){ .type = ZAB_ON_PROGRESS, .link = -2 });
        receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY);
        tick(&f, SYNC_TICKS * TICK_MS / 2);
    }
    assert_int_equal(find(&f, ZAB_DO_CLOSE), -1);
    assert_non_null(leader_find_handler(&f.z.leader, -2));
    fini(&f);
}

static void test_S5_nothing_is_logged_or_acked_before_the_snapshot_is_durable(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_by_snap(&f);
    receive_proposal(&f, 0x400000021);
    assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
    receive(&f, ZAB_NEWLEADER, zxid_make(5, 0));
    assert_false(sends(&f, ZAB_ACK));
    step(&f, (struct zab_event){ .type = ZAB_ON_SNAP_SAVED });
    assert_true(find(&f, ZAB_DO_LOG_APPEND) >= 0);
    assert_false(sends(&f, ZAB_ACK));
    log_synced(&f);
    assert_true(find(&f, ZAB_DO_SAVE_CURRENT_EPOCH) < sent(&f, ZAB_ACK, &p));
    fini(&f);
}

static void test_S5_S12_a_broken_snap_is_forgotten_by_reloading(void **state)
{
    (void)state;
    struct fixture f;
    follow_by_snap(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_true(find(&f, ZAB_DO_RELOAD) >= 0);
    assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
    f.tree->last_zxid = 0x40000000a;
    step(&f, (struct zab_event){ .type = ZAB_ON_RELOADED });
    assert_true(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    assert_int_equal(f.z.election.own_zxid, 0x40000000a);
    fini(&f);
}

static void test_S7_a_duplicate_proposal_is_dropped(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x40000000a);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
    fini(&f);
}

static void test_S10_a_cut_that_cannot_be_done_asks_for_snap(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow(&f, 1, at_4_10);
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    receive(&f, ZAB_TRUNC, 0x400000008);
    assert_true(find(&f, ZAB_DO_LOG_TRUNCATE) >= 0);
    step(&f, (struct zab_event){ .type = ZAB_ON_NOT_TRUNCATED });
    f.link = f.z.actions[find(&f, ZAB_DO_CONNECT)].link;
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    assert_true(sent(&f, ZAB_ACKEPOCH, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(6, 0));
    struct sync_input in = { .peer_zxid = p.zxid,
                             .max_zxid = 0x400000008,
                             .applied_zxid = 0x400000008 };
    assert_int_equal(sync_choose(&f.z.history, &in).type, ZAB_SNAP);
    fini(&f);
}

/* Nor acked or applied; and when the leader is lost in between, the disk is asked what it has. */
static void test_S10_nothing_is_logged_before_the_cut_is_done(void **state)
{
    (void)state;
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct fixture f;
        follow(&f, 1, at_4_10);
        receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
        receive(&f, ZAB_TRUNC, 0x400000008);
        assert_int_equal(f.z.actions[find(&f, ZAB_DO_LOG_TRUNCATE)].zxid, 0x400000008);
        receive_proposal(&f, 0x500000001);
        receive(&f, ZAB_COMMIT, 0x500000001);
        receive(&f, ZAB_NEWLEADER, zxid_make(5, 0));
        assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
        assert_int_equal(find(&f, ZAB_DO_DELIVER), -1);
        assert_false(sends(&f, ZAB_ACK));
        if (is_lost) {
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
            assert_true(find(&f, ZAB_DO_RELOAD) >= 0);
            assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
        } else {
            step(&f, (struct zab_event){ .type = ZAB_ON_TRUNCATED });
            assert_true(find(&f, ZAB_DO_LOG_APPEND) >= 0);
            log_synced(&f);
            assert_true(sends(&f, ZAB_ACK));
            assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
        }
        fini(&f);
    }
}

static void test_S11_no_vote_before_the_log_has_settled(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x40000000b);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
    hear(&f, 2, (struct notification){ STATE_LOOKING, 2, 0, 10, 4, 0, SLICE_NULL });
    assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
    log_synced(&f);
    assert_true(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    assert_int_equal(f.z.election.own_zxid, 0x40000000b);
    fini(&f);
}

static void test_S13_nothing_is_applied_that_the_own_log_lacks(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_proposal(&f, 0x40000000b);
    receive(&f, ZAB_COMMIT, 0x40000000b);
    assert_int_equal(find(&f, ZAB_DO_DELIVER), -1);
    log_synced(&f);
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    fini(&f);
}

/* As Apache's learners do: with session, xid and path. */
static void test_a_sync_is_forwarded_as_the_client_sent_it(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_broadcast(&f, 1);
    ask_sync(&f, 3);
    assert_true(sent(&f, ZAB_REQUEST, &p) >= 0);
    static const uint8_t expected[] = { 0, 0, 0, 0, 0, 0, 1, 0, 0, 0,   0,
                                        3, 0, 0, 0, 9, 0, 0, 0, 2, '/', 'a' };
    assert_int_equal(p.data.len, sizeof(expected));
    assert_memory_equal(p.data.data, expected, sizeof(expected));
    fini(&f);
}

/* A path alone is a broken create. Apache's leaders since 3.9 would propose its failure under the last zxid again. */
static void test_a_write_that_cannot_be_read_is_forwarded_as_an_empty_multi(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_broadcast(&f, 1);
    ask(&f, ZAB_ON_SUBMIT, OP_CREATE, 3);
    assert_true(sent(&f, ZAB_REQUEST, &p) >= 0);
    static const uint8_t expected[] = { 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 3, 0, 0, 0, OP_MULTI };
    assert_int_equal(p.data.len, sizeof(expected));
    assert_memory_equal(p.data.data, expected, sizeof(expected));
    fini(&f);
}

static void put_multi_op(struct buf *b, int32_t type, int32_t acl_count)
{
    multi_header_encode(b, &(struct multi_header){ type, type < 0, -1 });
    if (type > 0) {
        put_slice(b, slice_of_str("/a"));
        put_slice(b, SLICE_NULL);
        put_int(b, acl_count);
        put_int(b, 0);
    }
}

static void test_an_acl_that_is_null_is_forwarded_as_an_empty_one(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    struct buf bodies[2] = { BUF_EMPTY, BUF_EMPTY };
    for (int i = 0; i < 2; i++) {
        put_multi_op(&bodies[i], OP_CREATE, 0);
        put_multi_op(&bodies[i], OP_CREATE2, i - 1);
        put_multi_op(&bodies[i], OP_CREATE_CONTAINER, i - 1);
        put_multi_op(&bodies[i], -1, 0);
    }
    follow_to_broadcast(&f, 1);
    struct request req = { .session_id = 0x100, .type = OP_MULTI, .origin = 77 };
    req.body = (struct slice){ bodies[0].data, (int32_t)bodies[0].len };
    step(&f, (struct zab_event){ .type = ZAB_ON_SUBMIT, .request = &req });
    assert_true(sent(&f, ZAB_REQUEST, &p) >= 0);
    assert_int_equal(p.data.len, 16 + bodies[1].len);
    assert_memory_equal(p.data.data + 16, bodies[1].data, bodies[1].len);
    buf_fini(&bodies[0]);
    buf_fini(&bodies[1]);
    fini(&f);
}

static void test_a_sync_waits_for_what_was_committed_before_its_answer(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    ask_sync(&f, 1);
    assert_true(sends(&f, ZAB_REQUEST));
    receive_proposal(&f, 0x500000001);
    receive(&f, ZAB_COMMIT, 0x500000001);
    receive(&f, ZAB_SYNC, 0);
    assert_int_equal(find(&f, ZAB_DO_DELIVER_SYNC), -1);
    log_synced(&f);
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    assert_true(find(&f, ZAB_DO_DELIVER) < find(&f, ZAB_DO_DELIVER_SYNC));
    fini(&f);
}

static void test_a_leader_that_answers_out_of_turn_is_left(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    ask(&f, ZAB_ON_SUBMIT, OP_DELETE, 1);
    ask_sync(&f, 2);
    receive(&f, ZAB_SYNC, 0);
    assert_int_equal(find(&f, ZAB_DO_DELIVER_SYNC), -1);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* Both have cxid 0. */
static void test_W4_the_end_of_a_session_is_no_answer_to_its_beginning(void **state)
{
    (void)state;
    struct fixture f;
    struct txn txn = { .hdr = { 0x100, 0, 0x500000001, 0, OP_CLOSE_SESSION } };
    struct buf entry = BUF_EMPTY;
    follow_to_broadcast(&f, 1);
    ask(&f, ZAB_ON_SUBMIT, OP_CREATE_SESSION, 0);
    txn_encode(&entry, &txn);
    receive_from(&f, f.link, ZAB_PROPOSAL, 0x500000001,
                 (struct slice){ entry.data, (int32_t)entry.len });
    receive(&f, ZAB_COMMIT, 0x500000001);
    log_synced(&f);
    int delivered = find(&f, ZAB_DO_DELIVER);
    assert_true(delivered >= 0);
    assert_int_equal(f.z.actions[delivered].proposal->origin, 0);
    buf_fini(&entry);
    fini(&f);
}

/* The role is given up, and taken again with a zxid that makes any leader send SNAP; until the snapshot
 * is saved, however often that takes. */
static void test_S14_a_tree_that_differs_is_replaced(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_broadcast(&f, 1);
    step(&f, (struct zab_event){ .type = ZAB_ON_DIVERGED });
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_false(f.z.actions[find(&f, ZAB_DO_SERVE)].on);
    for (int i = 0; i < 2; i++) {
        follow_again(&f);
        receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
        assert_true(sent(&f, ZAB_ACKEPOCH, &p) >= 0);
        assert_int_equal(p.zxid, zxid_make(6, 0));
        assert_memory_equal(p.data.data, "\xff\xff\xff\xff", 4);
        if (i == 0) {
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
        }
    }
    receive(&f, ZAB_SNAP, 0x400000020);
    f.tree->last_zxid = 0x400000020;
    step(&f, (struct zab_event){ .type = ZAB_ON_SNAP_LOADED });
    assert_true(f.z.wants_snap);
    step(&f, (struct zab_event){ .type = ZAB_ON_SNAP_SAVED });
    assert_false(f.z.wants_snap);
    fini(&f);
}

/* Or its tree would replace the good ones, whose servers would then all request a snapshot and form no quorum. */
static void test_S14_a_tree_that_differs_loses_the_election(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 2);
    step(&f, (struct zab_event){ .type = ZAB_ON_DIVERGED });
    struct notification same_history = { STATE_LOOKING,
                                         1,
                                         f.z.history.logged_zxid,
                                         f.z.election.current.election_epoch + 10,
                                         f.z.current_epoch,
                                         0,
                                         SLICE_NULL };
    hear(&f, 1, same_history);
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.learner.leader_sid, 1);
    fini(&f);
}

/* 3 sends and hears nothing: its votes, the best ones, arrive, and no connection to it comes up. That costs
 * syncLimit once, not initLimit, and not again at the next vote. */
static void test_a_deaf_server_is_given_up_within_sync_limit(void **state)
{
    (void)state;
    struct fixture f;
    struct notification best = { STATE_LOOKING, LEADER, 0x40000000b, 1, 4, 0, SLICE_NULL };
    init(&f, 1, at_4_10);
    hear(&f, 3, best);
    hear(&f, 2, best);
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    int64_t begun_ms = f.now_ms;
    while (f.z.role == STATE_FOLLOWING) {
        int dialled = find(&f, ZAB_DO_CONNECT);
        if (dialled >= 0) {
            f.link = f.z.actions[dialled].link;
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
        }
        tick(&f, TICK_MS / 10);
    }
    assert_in_range(f.now_ms - begun_ms, SYNC_TICKS * TICK_MS, (SYNC_TICKS + 1) * TICK_MS);
    best.election_epoch = f.z.election.logical_clock;
    hear(&f, 2, best);
    assert_int_equal(f.z.election.proposal.leader, 1);
    tick(&f, (INIT_TICKS + SYNC_TICKS) * TICK_MS);
    hear(&f, 2, best);
    assert_int_equal(f.z.election.proposal.leader, LEADER);
    fini(&f);
}

/* The vote of 3 reaches 2 before it decides, and this server after it has decided. */
static void test_ZAB_2_an_elected_server_that_changes_its_vote_is_not_awaited(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 1, at_4_10);
    struct notification vote = { STATE_LOOKING, 2, 0x40000000a, 2, 4, 0, SLICE_NULL };
    hear(&f, 2, vote);
    tick(&f, 200);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    hear(&f, 2, vote);
    vote.leader = 3;
    hear(&f, 3, vote);
    vote.election_epoch = 1;
    hear(&f, 2, vote);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    vote.election_epoch = 2;
    hear(&f, 2, vote);
    assert_int_equal(f.z.role, STATE_LOOKING);
    follow_again(&f);
    assert_int_equal(f.z.learner.leader_sid, 3);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_2_an_elected_server_that_changes_its_vote_is_not_awaited),
        cmocka_unit_test(test_E1_accepted_epoch_is_durable_before_ackepoch),
        cmocka_unit_test(test_E1_an_epoch_accepted_before_does_not_count_again),
        cmocka_unit_test(test_E1_a_lower_epoch_is_refused),
        cmocka_unit_test(test_S1_E2_history_durable_then_epoch_then_ack),
        cmocka_unit_test(test_S2_the_first_ack_is_that_of_newleader),
        cmocka_unit_test(test_S3_a_commit_before_uptodate_finds_its_proposal),
        cmocka_unit_test(test_S4_a_gap_is_refused),
        cmocka_unit_test(test_S4_an_epoch_begins_with_1),
        cmocka_unit_test(test_S4_nothing_is_taken_of_a_later_epoch_than_the_leaders),
        cmocka_unit_test(test_ZAB_11_a_learner_that_gets_the_tree_is_not_given_up),
        cmocka_unit_test(test_S5_nothing_is_logged_or_acked_before_the_snapshot_is_durable),
        cmocka_unit_test(test_S5_S12_a_broken_snap_is_forgotten_by_reloading),
        cmocka_unit_test(test_S7_a_duplicate_proposal_is_dropped),
        cmocka_unit_test(test_S10_a_cut_that_cannot_be_done_asks_for_snap),
        cmocka_unit_test(test_S10_nothing_is_logged_before_the_cut_is_done),
        cmocka_unit_test(test_S11_no_vote_before_the_log_has_settled),
        cmocka_unit_test(test_S13_nothing_is_applied_that_the_own_log_lacks),
        cmocka_unit_test(test_S14_a_tree_that_differs_is_replaced),
        cmocka_unit_test(test_S14_a_tree_that_differs_loses_the_election),
        cmocka_unit_test(test_a_deaf_server_is_given_up_within_sync_limit),
        cmocka_unit_test(test_a_sync_is_forwarded_as_the_client_sent_it),
        cmocka_unit_test(test_a_write_that_cannot_be_read_is_forwarded_as_an_empty_multi),
        cmocka_unit_test(test_an_acl_that_is_null_is_forwarded_as_an_empty_one),
        cmocka_unit_test(test_a_sync_waits_for_what_was_committed_before_its_answer),
        cmocka_unit_test(test_a_leader_that_answers_out_of_turn_is_left),
        cmocka_unit_test(test_W4_the_end_of_a_session_is_no_answer_to_its_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
