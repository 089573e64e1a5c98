/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The same as test_zab_follower_rules.c, for 3 as the leader of 1 and 2.
 */
#include "server/core/identity.h"
#include "tests/unit/zab_world.h"

static void test_E1_the_leader_saves_the_epoch_before_it_tells(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead(&f);
    join(&f, -1, 1, 7);
    int saved = find(&f, ZAB_DO_SAVE_ACCEPTED_EPOCH);
    assert_true(saved >= 0);
    assert_true(saved < sent(&f, ZAB_LEADERINFO, &p));
    assert_int_equal(p.zxid, zxid_make(8, 0)); /* above what any of the quorum accepted */
    fini(&f);
}

/* Whoever gave the new leader up before it came through does not come back to it by itself. */
static void test_a_leader_without_a_quorum_hears_that_nobody_will_follow(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f); /* by the votes of 1 and 3 */
    int64_t round = f.z.election.current.election_epoch;
    struct notification late = { STATE_LOOKING, 3, 0x40000000a, round, 4, 0, SLICE_NULL };
    struct notification again = late;
    again.election_epoch++;
    again.leader = 1;
    hear(&f, 2, late);
    hear(&f, 1, again);
    assert_int_equal(f.z.role, STATE_LEADING); /* 2 will come */
    hear(&f, 2, again);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_a_leader_waits_for_nobody_that_it_has_not_heard(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    int64_t round = f.z.election.current.election_epoch + 1;
    hear(&f, 1, (struct notification){ STATE_LOOKING, 1, 0x40000000a, round, 4, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_a_leader_without_a_quorum_keeps_who_has_come_until_its_link_ends(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    int64_t round = f.z.election.current.election_epoch + 1;
    struct notification again = { STATE_LOOKING, 1, 0x40000000a, round, 4, 0, SLICE_NULL };
    join(&f, -1, 1, 4);
    hear(&f, 1, again);
    assert_int_equal(f.z.role, STATE_LEADING);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_E1_a_leader_makes_way_for_an_epoch_above_its_own(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -2, 2, 5);
    assert_true(sends(&f, ZAB_LEADERINFO));
    join(&f, -3, 2, 6);
    assert_false(sends(&f, ZAB_LEADERINFO));
    assert_int_equal(f.z.role, STATE_LOOKING);
    /* Else the next quorum could be complete without it, and again and again. */
    assert_int_equal(f.z.accepted_epoch, 6);
    assert_true(find(&f, ZAB_DO_SAVE_ACCEPTED_EPOCH) >= 0);
    fini(&f);
}

static void test_E5_a_leader_steps_aside_for_a_follower_that_is_ahead(void **state)
{
    (void)state;
    static const struct {
        int32_t current_epoch;
        int64_t zxid;
        bool is_ahead;
    } cases[] = {
        { 4, 0x40000000a, false }, { 4, 0x40000000b, true },   { 3, 0x40000000b, false },
        { 5, 0x400000001, true },  { -1, 0x50000000b, false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        lead(&f);
        join(&f, -1, 1, 4);
        ack_epoch(&f, -1, cases[i].current_epoch, cases[i].zxid);
        assert_int_equal(f.z.role == STATE_LOOKING, cases[i].is_ahead);
        fini(&f);
    }
}

static void test_S14_a_diverged_follower_counts_unless_it_is_ahead(void **state)
{
    (void)state;
    static const struct {
        int32_t current_epoch;
        int64_t zxid;
        bool counts;
    } cases[] = { { 4, 0x40000000a, true }, { 4, 0x40000000b, false }, { -1, 0x400000001, false } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        struct buf data = BUF_EMPTY;
        lead(&f);
        join_ours(&f, -1, 1, 4);
        put_int(&data, -1);
        put_int(&data, cases[i].current_epoch);
        put_long(&data, cases[i].zxid);
        receive_from(&f, -1, ZAB_ACKEPOCH, zxid_make(6, 0),
                     (struct slice){ data.data, (int32_t)data.len });
        assert_int_equal(f.z.role, STATE_LEADING);
        assert_int_equal(find(&f, ZAB_DO_SNAP_SEND) >= 0, cases[i].counts);
        buf_fini(&data);
        fini(&f);
    }
}

/* The leader has never had a znode, so a learner that has one has other txns under the same zxids. */
static void test_I6_a_leader_without_an_id_does_not_continue_other_data(void **state)
{
    (void)state;
    for (int has_znode = 0; has_znode <= 1; has_znode++) {
        struct fixture f;
        struct buf data = BUF_EMPTY;
        const struct origin origin = { has_znode ? 0x400000003 : 0, UINT64_MAX };
        lead_to_broadcast(&f);
        learner_info_encode(&data, &(struct learner_info){ 2, ZAB_PROTOCOL_VERSION, 0 });
        put_int(&data, ZAB_HAS_NO_ID);
        put_long(&data, 0); /* the votes in its file */
        put_long(&data, identity_of_origin(origin));
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = -2 });
        receive_from(&f, -2, ZAB_FOLLOWERINFO, zxid_make(4, 0),
                     (struct slice){ data.data, (int32_t)data.len });
        ack_epoch(&f, -2, 4, 0x40000000a);
        assert_int_equal(sends(&f, ZAB_SNAP), has_znode);
        assert_int_equal(sends(&f, ZAB_DIFF), !has_znode);
        buf_fini(&data);
        fini(&f);
    }
}

/* A snapshot that was taken at the start of an epoch gives its server a zxid that no txn has. */
static void test_E5_the_start_of_an_epoch_is_not_ahead(void **state)
{
    (void)state;
    static const struct {
        int32_t current_epoch;
        int64_t zxid;
        bool is_ahead;
    } cases[] = {
        { 6, 0x500000000, false }, { 6, 0x600000000, false }, { 6, 0x500000001, true },
        { 6, 0x600000001, true },  { 7, 0x500000000, true },  { 5, 0x500000000, false },
    };
    struct zab_start start = at_4_10;
    start.accepted_epoch = start.current_epoch = 6;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        init(&f, 3, start);
        hear(&f, 1, (struct notification){ STATE_LOOKING, 3, 0x40000000a, 1, 6, 0, SLICE_NULL });
        tick(&f, 300);
        join(&f, -1, 1, 6);
        ack_epoch(&f, -1, cases[i].current_epoch, cases[i].zxid);
        assert_int_equal(f.z.role, cases[i].is_ahead ? STATE_LOOKING : STATE_LEADING);
        fini(&f);
    }
}

static void test_E6_nothing_is_served_before_a_quorum_acked_newleader(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    join(&f, -1, 1, 4);
    ack_epoch(&f, -1, 4, 0x40000000a);
    assert_true(sends(&f, ZAB_NEWLEADER));
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1);
    propose(&f, 1);
    assert_false(sends(&f, ZAB_PROPOSAL));
    receive_from(&f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(find(&f, ZAB_DO_SERVE) >= 0);
    assert_true(sends(&f, ZAB_UPTODATE));
    fini(&f);
}

/* Others may need longer for the tree than syncLimit, after which a follower gives a silent leader up. */
static void test_a_leader_is_not_silent_while_it_waits_for_its_quorum(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    join(&f, -1, 1, 4);
    ack_epoch(&f, -1, 4, 0x40000000a);
    assert_true(sends(&f, ZAB_NEWLEADER));
    int64_t heard_ms = f.now_ms;
    int pings = 0;
    while (f.z.role == STATE_LEADING) {
        tick(&f, zab_deadline_ms(&f.z) - f.now_ms);
        if (sends(&f, ZAB_PING)) {
            assert_true(f.now_ms - heard_ms <= TICK_MS);
            heard_ms = f.now_ms;
            pings++;
        }
    }
    assert_true(pings >= INIT_TICKS);
    assert_true(f.now_ms - heard_ms <= TICK_MS);
    fini(&f);
}

/* It hears nobody: whether its own words arrive does not matter. */
static void test_a_leader_gives_way_within_sync_limit(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    int64_t begun_ms = f.now_ms;
    tick(&f, TICK_MS / 3); /* the pings and the end of syncLimit do not fall together */
    while (f.z.role == STATE_LEADING) {
        tick(&f, zab_deadline_ms(&f.z) - f.now_ms);
    }
    assert_int_equal(f.now_ms - begun_ms, SYNC_TICKS * TICK_MS);
    assert_false(f.z.actions[find(&f, ZAB_DO_SERVE)].on);
    fini(&f);
}

static void test_S6_a_learner_gets_history_newleader_and_everything_after(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    propose(&f, 1); /* outstanding */
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    int diff = sent(&f, ZAB_DIFF, &p);
    assert_int_equal(p.zxid, 0x40000000a);
    int proposal = sent(&f, ZAB_PROPOSAL, &p);
    assert_int_equal(p.zxid, 0x500000001);
    assert_false(sends(&f, ZAB_COMMIT));
    int newleader = sent(&f, ZAB_NEWLEADER, &p);
    assert_true(diff >= 0);
    assert_true(diff < proposal);
    assert_true(proposal < newleader);
    propose(&f, 2);
    int copies = 0;
    for (int i = 0; i < f.z.action_count; i++) {
        copies += decode(&f, i, &p) && p.type == ZAB_PROPOSAL;
    }
    assert_int_equal(copies, 2);
    fini(&f);
}

/* 2 is sent a proposal in front of NEWLEADER, which is committed before it has acked that. */
static void test_S6_commits_wait_for_uptodate(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    propose(&f, 1);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    assert_true(sends(&f, ZAB_NEWLEADER));
    receive_from(&f, -1, ZAB_ACK, 0x500000001, SLICE_NULL);
    log_synced(&f);
    assert_int_equal(f.z.history.committed_zxid, 0x500000001);
    int commits = 0;
    for (int i = 0; i < f.z.action_count; i++) {
        commits += decode(&f, i, &p) && p.type == ZAB_COMMIT;
    }
    assert_int_equal(commits, 1); /* to 1 */
    receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    int uptodate = sent(&f, ZAB_UPTODATE, &p);
    assert_true(uptodate >= 0);
    assert_true(uptodate < sent(&f, ZAB_COMMIT, &p));
    assert_int_equal(p.zxid, 0x500000001);
    fini(&f);
}

/* 1 has logged and acked what is not committed, and comes again: it is cut back and sent the
 * proposal, since an Apache follower takes a COMMIT only for what it was proposed. Its old ack does
 * not count meanwhile. */
static void test_S6_what_is_outstanding_is_cut_off_and_proposed_again(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    propose(&f, 1);
    receive_from(&f, -1, ZAB_ACK, 0x500000001, SLICE_NULL);
    join(&f, -3, 1, 5);
    ack_epoch(&f, -3, -1, 0x500000001);
    int cut = sent(&f, ZAB_TRUNC, &p);
    assert_true(cut >= 0);
    assert_int_equal(p.zxid, 0x40000000a);
    int proposal = sent(&f, ZAB_PROPOSAL, &p);
    assert_int_equal(p.zxid, 0x500000001);
    assert_true(cut < proposal);
    assert_true(proposal < sent(&f, ZAB_NEWLEADER, &p));
    log_synced(&f);
    assert_false(sends(&f, ZAB_COMMIT));
    receive_from(&f, -3, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_false(sends(&f, ZAB_COMMIT));
    receive_from(&f, -3, ZAB_ACK, 0x500000001, SLICE_NULL);
    assert_true(sends(&f, ZAB_COMMIT));
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    fini(&f);
}

/* 2 lacks more than is in memory. Nothing goes out before the disk has been asked; then all of it
 * in one step, the part from the disk in front. */
static void test_S6_S8_a_diff_from_disk_stands_in_front_of_the_rest(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x400000003);
    int asked = find(&f, ZAB_DO_LOG_FIND);
    assert_true(asked >= 0);
    assert_int_equal(f.z.actions[asked].zxid, 0x400000003);
    assert_int_equal(f.z.actions[asked].until_zxid, 0x40000000a); /* looked through so far */
    assert_false(sends(&f, ZAB_DIFF));
    propose(&f, 1);
    struct log_place place = { true, 0x400000003, 0x400000002, 10, 1000, 0 };
    step(&f, (struct zab_event){ .type = ZAB_ON_LOG_FOUND, .log_found = { -2, &place } });
    int diff = sent(&f, ZAB_DIFF, &p);
    int log = find(&f, ZAB_DO_LOG_SEND);
    assert_true(diff >= 0);
    assert_true(diff < log);
    assert_int_equal(f.z.actions[log].zxid, 0x400000003);
    assert_int_equal(f.z.actions[log].until_zxid, 0x40000000a);
    assert_true(log < sent(&f, ZAB_PROPOSAL, &p));
    assert_int_equal(p.zxid, 0x500000001);
    assert_true(sends(&f, ZAB_NEWLEADER));
    assert_int_equal(f.z.history.log_from_zxid, 0x400000003);
    fini(&f);
}

static void test_S8_a_log_with_a_gap_costs_a_snap(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x400000003);
    struct log_place place = { .is_known = true };
    step(&f, (struct zab_event){ .type = ZAB_ON_LOG_FOUND, .log_found = { -2, &place } });
    assert_true(find(&f, ZAB_DO_SNAP_SEND) >= 0);
    fini(&f);
}

/* A file was purged meanwhile, or cannot be read: what was sent stands, so the link is no use. */
static void test_S8_a_diff_that_breaks_off_drops_the_learner(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x400000003);
    struct log_place place = { true, 0x400000003, 0x400000002, 10, 1000, 0 };
    step(&f, (struct zab_event){ .type = ZAB_ON_LOG_FOUND, .log_found = { -2, &place } });
    step(&f, (struct zab_event){ .type = ZAB_ON_LOG_UNREADABLE, .link = -2 });
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_CLOSE)].link, -2);
    assert_int_equal(f.z.history.log_from_zxid, 0x40000000a);
    assert_int_equal(f.z.role, STATE_LEADING);
    fini(&f);
}

static void test_E2_an_ack_before_that_of_newleader_does_not_count_yet(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    propose(&f, 1);
    log_synced(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    receive_from(&f, -2, ZAB_ACK, 0x500000001, SLICE_NULL); /* as Apache 3.8.0 does */
    assert_int_equal(find(&f, ZAB_DO_DELIVER), -1);
    receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    fini(&f);
}

/* A write of session 0x77 through the learner at this link. */
static void request_from(struct fixture *f, int64_t link, int32_t cxid)
{
    struct buf data = BUF_EMPTY;
    put_long(&data, 0x77);
    put_int(&data, cxid);
    put_int(&data, OP_DELETE);
    struct delete_request r = { slice_of_str("/none"), -1 };
    delete_request_encode(&data, &r);
    receive_from(f, link, ZAB_REQUEST, -1, (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

/* The error of the txn that the last step proposes. */
static int32_t proposed_error(const struct fixture *f)
{
    struct quorum_packet p;
    struct txn txn;
    assert_true(sent(f, ZAB_PROPOSAL, &p) >= 0);
    assert_true(txn_decode(p.data.data, slice_size(p.data), &txn));
    assert_int_equal(txn.hdr.type, OP_ERROR);
    return txn.body.error.err;
}

static void move_session_to(int64_t sid)
{
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -2, sid, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    session_add(&f.sessions, 0x77, 5000, f.now_ms);
    request_from(&f, -1, 1); /* after an election the first request says where it is */
    assert_int_equal(proposed_error(&f), ZK_NO_NODE);
    struct buf data = BUF_EMPTY;
    put_long(&data, 0x77);
    put_int(&data, 5000);
    receive_from(&f, -2, ZAB_REVALIDATE, -1, (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
    request_from(&f, -1, 2);
    assert_int_equal(proposed_error(&f), ZK_SESSION_MOVED);
    request_from(&f, -2, 3);
    assert_int_equal(proposed_error(&f), ZK_NO_NODE);
    fini(&f);
}

static void test_W6_a_request_of_a_session_that_has_moved(void **state)
{
    (void)state;
    move_session_to(2);
    move_session_to(0); /* myid may be 0 */
}

static void test_W3_the_answers_to_pings_keep_sessions_alive(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    session_add(&f.sessions, 0x77, 1000, f.now_ms);
    session_add(&f.sessions, 0x78, 1000, f.now_ms);
    struct buf touched = BUF_EMPTY;
    put_long(&touched, 0x77);
    put_int(&touched, 1000);
    for (int i = 0; i < 30; i++) {
        tick(&f, TICK_MS / 2);
        assert_true(sends(&f, ZAB_PING)); /* every half tick */
        receive_from(&f, -1, ZAB_PING, 0, (struct slice){ touched.data, (int32_t)touched.len });
    }
    struct session *expired = session_next_expired(&f.sessions, f.now_ms);
    assert_non_null(expired);
    assert_int_equal(expired->id, 0x78);
    assert_null(session_next_expired(&f.sessions, f.now_ms));
    buf_fini(&touched);
    fini(&f);
}

static void test_W3_a_follower_tells_each_session_that_was_active_once(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_broadcast(&f, 1);
    f.sessions.reports_touches = true;
    session_add(&f.sessions, 0x66, 5000, f.now_ms); /* its client has not been heard */
    struct session *s = session_add(&f.sessions, 0x77, 5000, f.now_ms);
    s->is_heard = true;
    session_touch(&f.sessions, s, f.now_ms);
    session_touch(&f.sessions, s, f.now_ms);
    receive(&f, ZAB_PING, 0);
    assert_true(sent(&f, ZAB_PING, &p) >= 0);
    assert_memory_equal(p.data.data, "\0\0\0\0\0\0\0\x77\0\0\x13\x88", 12);
    assert_int_equal(p.data.len, 12);
    receive(&f, ZAB_PING, 0);
    assert_true(sent(&f, ZAB_PING, &p) >= 0);
    assert_int_equal(p.data.len, 0);
    fini(&f);
}

static void test_a_sync_is_confirmed_by_a_quorum_after_it_came(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    ask_sync(&f, 1);
    assert_true(sends(&f, ZAB_PING));
    assert_int_equal(find(&f, ZAB_DO_DELIVER_SYNC), -1);
    /* One that comes now needs a round of its own: this answer may have left before. */
    ask_sync(&f, 2);
    assert_false(sends(&f, ZAB_PING));
    receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY);
    int first = find(&f, ZAB_DO_DELIVER_SYNC);
    assert_true(first >= 0);
    assert_int_equal(f.z.actions[first].cxid, 1);
    assert_true(sends(&f, ZAB_PING));
    receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY);
    first = find(&f, ZAB_DO_DELIVER_SYNC);
    assert_true(first >= 0);
    assert_int_equal(f.z.actions[first].cxid, 2);
    fini(&f);
}

/* Who has joined since the pings left has not answered them, nor any. */
static void test_a_sync_is_not_confirmed_by_who_has_answered_nothing(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    ask_sync(&f, 1);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(sends(&f, ZAB_UPTODATE));
    tick(&f, TICK_MS / 2);
    assert_true(sends(&f, ZAB_PING));
    ask_sync(&f, 2);
    assert_int_equal(find(&f, ZAB_DO_DELIVER_SYNC), -1);
    receive_from(&f, -2, ZAB_PING, 0, SLICE_EMPTY);
    assert_true(find(&f, ZAB_DO_DELIVER_SYNC) >= 0);
    fini(&f);
}

/* The answer of a sync stands between the commits of what was proposed before and after it came. */
static void test_a_sync_is_answered_before_later_proposals_are_committed(void **state)
{
    static const uint8_t sync[16] = { [11] = 3, [15] = OP_SYNC }; /* session, cxid, type */
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    propose(&f, 1);
    receive_from(&f, -1, ZAB_REQUEST, -1, (struct slice){ sync, sizeof(sync) });
    ask_sync(&f, 4);
    propose(&f, 2);
    receive_from(&f, -1, ZAB_ACK, 0x500000001, SLICE_NULL);
    log_synced(&f);
    assert_true(sends(&f, ZAB_COMMIT));
    assert_false(sends(&f, ZAB_SYNC)); /* nobody has confirmed it yet */
    assert_int_equal(find(&f, ZAB_DO_DELIVER_SYNC), -1);
    receive_from(&f, -1, ZAB_ACK, 0x500000002, SLICE_NULL);
    int answer = sent(&f, ZAB_SYNC, &p);
    int commit = sent(&f, ZAB_COMMIT, &p);
    assert_true(answer >= 0);
    assert_int_equal(p.zxid, 0x500000002);
    assert_true(answer < commit);
    assert_true(find(&f, ZAB_DO_DELIVER_SYNC) >= 0); /* our own client's */
    fini(&f);
}

/* 3 is elected, and after waited_ms its only voter begins a later round. */
static void be_given_up(struct fixture *f, int64_t waited_ms, int64_t voters_zxid)
{
    lead(f);
    tick(f, waited_ms);
    for (int i = 0; i < 2; i++) {
        hear(f, 1, (struct notification){ STATE_LOOKING, 1, voters_zxid, 3, 4, 0, SLICE_NULL });
    }
    assert_int_equal(f->z.role, STATE_LOOKING);
}

static void test_E9_an_unreachable_leader_yields(void **state)
{
    (void)state;
    struct fixture f;
    be_given_up(&f, 1, 0x40000000a);
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
    for (int lag = 0; lag <= 1; lag++) {
        be_given_up(&f, (int64_t)SYNC_TICKS * TICK_MS, 0x40000000a - lag);
        tick(&f, 200);
        assert_int_equal(f.z.role, STATE_FOLLOWING);
        assert_int_equal(find(&f, ZAB_DO_CONNECT) >= 0, lag == 0);
        fini(&f);
    }
}

static void test_E9_it_yields_to_no_earlier_epoch_and_not_for_long(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    tick(&f, (int64_t)INIT_TICKS * TICK_MS);
    hear(&f, 1, (struct notification){ STATE_LOOKING, 1, 0x300000001, 2, 3, 0, SLICE_NULL });
    assert_int_equal(f.z.election.proposal.leader, 3);
    assert_int_equal(f.z.election.proposal.zxid, 0);
    tick(&f, (int64_t)SYNC_TICKS * TICK_MS);
    assert_int_equal(f.z.election.proposal.zxid, 0x40000000a);
    fini(&f);
}

static void test_E9_it_does_not_yield_to_a_member_without_the_database(void **state)
{
    (void)state;
    static const char unused[] = "\n#database=1,0,0,400000001";
    const struct slice config = { (const uint8_t *)unused, sizeof(unused) - 1 };
    struct fixture f;
    lead(&f);
    f.tree->database_id = identity_of_origin((struct origin){ .zxid = 0x400000002 });
    tick(&f, (int64_t)INIT_TICKS * TICK_MS);
    struct notification n = { STATE_LOOKING, 1, 0x400000001, 2, 4, NOTIFICATION_VERSION, config };
    step(&f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 1, &n } });
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
}

static void test_ZAB_11_a_leader_whose_voter_chooses_another_looks_at_once(void **state)
{
    (void)state;
    static const struct {
        int64_t from;
        int64_t round;
        enum server_state says;
        enum server_state role;
    } cases[] = {
        { 1, 1, STATE_LOOKING, STATE_LOOKING },   /* it has heard a better vote */
        { 1, 0, STATE_LOOKING, STATE_LOOKING },   /* it was restarted */
        { 1, 1, STATE_FOLLOWING, STATE_LOOKING }, /* it has decided */
        { 1, 0, STATE_FOLLOWING, STATE_LEADING }, /* a late reply */
        { 2, 1, STATE_LOOKING, STATE_LEADING },   /* not its voter */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        lead(&f);
        hear(&f, cases[i].from,
             (struct notification){ cases[i].says, 2, 0x40000000b, cases[i].round, 4, 0,
                                    SLICE_NULL });
        assert_int_equal(f.z.role, cases[i].role);
        fini(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_E1_the_leader_saves_the_epoch_before_it_tells),
        cmocka_unit_test(test_a_leader_without_a_quorum_hears_that_nobody_will_follow),
        cmocka_unit_test(test_a_leader_waits_for_nobody_that_it_has_not_heard),
        cmocka_unit_test(test_a_leader_without_a_quorum_keeps_who_has_come_until_its_link_ends),
        cmocka_unit_test(test_E1_a_leader_makes_way_for_an_epoch_above_its_own),
        cmocka_unit_test(test_E2_an_ack_before_that_of_newleader_does_not_count_yet),
        cmocka_unit_test(test_E5_a_leader_steps_aside_for_a_follower_that_is_ahead),
        cmocka_unit_test(test_S14_a_diverged_follower_counts_unless_it_is_ahead),
        cmocka_unit_test(test_I6_a_leader_without_an_id_does_not_continue_other_data),
        cmocka_unit_test(test_E5_the_start_of_an_epoch_is_not_ahead),
        cmocka_unit_test(test_E6_nothing_is_served_before_a_quorum_acked_newleader),
        cmocka_unit_test(test_S6_a_learner_gets_history_newleader_and_everything_after),
        cmocka_unit_test(test_S6_commits_wait_for_uptodate),
        cmocka_unit_test(test_S6_what_is_outstanding_is_cut_off_and_proposed_again),
        cmocka_unit_test(test_S6_S8_a_diff_from_disk_stands_in_front_of_the_rest),
        cmocka_unit_test(test_S8_a_log_with_a_gap_costs_a_snap),
        cmocka_unit_test(test_S8_a_diff_that_breaks_off_drops_the_learner),
        cmocka_unit_test(test_W3_the_answers_to_pings_keep_sessions_alive),
        cmocka_unit_test(test_W3_a_follower_tells_each_session_that_was_active_once),
        cmocka_unit_test(test_W6_a_request_of_a_session_that_has_moved),
        cmocka_unit_test(test_a_leader_is_not_silent_while_it_waits_for_its_quorum),
        cmocka_unit_test(test_a_leader_gives_way_within_sync_limit),
        cmocka_unit_test(test_a_sync_is_confirmed_by_a_quorum_after_it_came),
        cmocka_unit_test(test_a_sync_is_not_confirmed_by_who_has_answered_nothing),
        cmocka_unit_test(test_a_sync_is_answered_before_later_proposals_are_committed),
        cmocka_unit_test(test_E9_an_unreachable_leader_yields),
        cmocka_unit_test(test_E9_it_yields_to_no_earlier_epoch_and_not_for_long),
        cmocka_unit_test(test_E9_it_does_not_yield_to_a_member_without_the_database),
        cmocka_unit_test(test_ZAB_11_a_leader_whose_voter_chooses_another_looks_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
