/* SPDX-License-Identifier: Apache-2.0 */
/* ZAB-15: members that change while the ensemble works. The server under test is one of 1, 2 and 3, who vote;
 * 4 comes from outside. */
#include "tests/unit/zab_world.h"

#include "server/core/reconfig.h"

static const char others[] = "server.1=h1:1:2,server.2=h2:1:2,server.3=h3:1:2,server.4=h4:1:2";
static const char without_us[] = "server.1=h1:1:2,server.2=h2:1:2,server.4=h4:1:2";

static const int64_t change = 0x500000001; /* the zxid of the reconfig */

/* ---- as the leader --------------------------------------------------------------------------- */

static void allow_reconfig(struct fixture *f)
{
    f->z.config.is_reconfig_enabled = true;
    f->z.config.reconfig_voters_min = 2;
    f->z.config.prep.acl_rules.skip = true;
    f->z.config.prep.entry_bytes_max = 1 << 20;
    session_add(&f->sessions, 7, 10000, f->now_ms);
}

/* Epoch 5; 1 follows on link -1, and 4, which has no vote yet, on link -4. */
static void lead_with_a_guest(struct fixture *f)
{
    lead_to_broadcast(f);
    allow_reconfig(f);
    join(f, -4, 4, 4);
    ack_epoch(f, -4, 4, 0x40000000a);
    receive_from(f, -4, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(sends(f, ZAB_UPTODATE));
}

static void reconfigure(struct fixture *f, const char *members)
{
    struct buf body = BUF_EMPTY;
    struct reconfig_request r = { SLICE_NULL, SLICE_NULL, slice_of_str(members), -1 };
    reconfig_request_encode(&body, &r);
    struct request req = { .session_id = 7,
                           .cxid = 1,
                           .type = OP_RECONFIG,
                           .body = { body.data, (int32_t)body.len },
                           .ids = VEC_NULL,
                           .from_sid = 3 };
    step(f, (struct zab_event){ .type = ZAB_ON_SUBMIT, .request = &req });
    buf_fini(&body);
}

/* The type of the txn that the last step proposes, and its error. */
static int32_t proposed(const struct fixture *f, int32_t *err)
{
    struct quorum_packet p;
    struct txn txn;
    assert_true(sent(f, ZAB_PROPOSAL, &p) >= 0);
    assert_true(txn_decode(p.data.data, slice_size(p.data), &txn));
    *err = txn.hdr.type == OP_ERROR ? txn.body.error.err : 0;
    return txn.hdr.type;
}

static void ack(struct fixture *f, int64_t link, int64_t zxid)
{
    receive_from(f, link, ZAB_ACK, zxid, SLICE_NULL);
}

static int64_t designated(const struct quorum_packet *p)
{
    struct wire w;
    wire_init(&w, p->data.data, slice_size(p->data));
    return wire_long(&w);
}

static void test_R1_a_change_needs_a_quorum_of_old_and_new(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    int32_t err;
    lead_with_a_guest(&f);
    reconfigure(&f, others);
    assert_int_equal(proposed(&f, &err), OP_RECONFIG);
    assert_true(find(&f, ZAB_DO_SAVE_SEEN_CONFIG) < find(&f, ZAB_DO_LOG_APPEND));
    propose(&f, 2);
    log_synced(&f);
    ack(&f, -1, change); /* two of three, and two of four */
    assert_false(sends(&f, ZAB_COMMITANDACTIVATE));
    assert_true(ensemble_is_pending(&f.z.ensemble));
    ack(&f, -4, change);
    assert_true(find(&f, ZAB_DO_CONFIG) >= 0);
    assert_true(sent(&f, ZAB_COMMITANDACTIVATE, &p) >= 0);
    assert_int_equal(p.zxid, change);
    assert_int_equal(designated(&p), 3);
    assert_int_equal(f.z.ensemble.active->version, change);
    /* What comes behind it needs the new one only. */
    assert_false(sends(&f, ZAB_COMMIT));
    ack(&f, -4, change + 1);
    assert_false(sends(&f, ZAB_COMMIT));
    ack(&f, -1, change + 1);
    assert_true(sends(&f, ZAB_COMMIT));
    fini(&f);
}

static void test_R1_what_is_in_front_of_a_change_needs_the_old_one_only(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_with_a_guest(&f);
    propose(&f, 2);
    reconfigure(&f, others);
    log_synced(&f);
    ack(&f, -1, 0x500000002);
    assert_true(sent(&f, ZAB_COMMIT, &p) >= 0);
    assert_int_equal(p.zxid, 0x500000001);
    assert_int_equal(f.z.history.committed_zxid, 0x500000001);
    assert_false(sends(&f, ZAB_COMMITANDACTIVATE));
    fini(&f);
}

static void test_R2_one_change_at_a_time_and_only_to_who_is_there(void **state)
{
    (void)state;
    struct fixture f;
    int32_t err;
    lead_with_a_guest(&f);
    reconfigure(&f, "server.3=h3:1:2,server.7=h7:1:2");
    proposed(&f, &err);
    assert_int_equal(err, ZK_NEW_CONFIG_NO_QUORUM);
    assert_false(ensemble_is_pending(&f.z.ensemble));
    reconfigure(&f, "server.3=h3:1:2");
    proposed(&f, &err);
    assert_int_equal(err, ZK_BAD_ARGUMENTS);
    reconfigure(&f, others);
    assert_int_equal(proposed(&f, &err), OP_RECONFIG);
    reconfigure(&f, without_us);
    proposed(&f, &err);
    assert_int_equal(err, ZK_RECONFIG_IN_PROGRESS);
    fini(&f);
}

/* Apache's learners may be older than 3.10, and would never come back. */
static void test_a_port_for_tls_waits_until_apaches_are_gone(void **state)
{
    (void)state;
    static const char with_tls[] = "server.1=h1:1:2;3;4,server.2=h2:1:2;3,server.3=h3:1:2;3";
    struct fixture f;
    int32_t err;
    lead_ours(&f);
    allow_reconfig(&f);
    join(&f, -4, 4, 4);
    reconfigure(&f, with_tls);
    proposed(&f, &err);
    assert_int_equal(err, ZK_BAD_ARGUMENTS);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -4 });
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = -2 }); /* has said nothing yet */
    reconfigure(&f, with_tls);
    assert_int_equal(proposed(&f, &err), OP_RECONFIG);
    fini(&f);
}

/* 1 has acked more than 4. */
static void test_R3_a_leader_without_a_vote_hands_over_to_who_has_most(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_with_a_guest(&f);
    reconfigure(&f, without_us);
    propose(&f, 2);
    log_synced(&f);
    ack(&f, -1, change);
    ack(&f, -1, change + 1);
    ack(&f, -4, change);
    assert_true(sent(&f, ZAB_COMMITANDACTIVATE, &p) >= 0);
    assert_int_equal(designated(&p), 1);
    /* Nothing more is committed or proposed; the links stay until everything has arrived. */
    ack(&f, -4, change + 1);
    assert_false(sends(&f, ZAB_COMMIT));
    propose(&f, 3);
    assert_false(sends(&f, ZAB_PROPOSAL));
    assert_int_equal(f.z.role, STATE_LEADING);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_CONNECT)].sid, 1);
    assert_false(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    fini(&f);
}

static void test_R3_a_leader_that_hands_over_does_not_wait_for_ever(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_a_guest(&f);
    reconfigure(&f, without_us);
    log_synced(&f);
    ack(&f, -1, change);
    ack(&f, -4, change);
    tick(&f, 10 * TICK_MS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* An Apache learner takes what NEWLEADER says for committed once UPTODATE comes. */
static void test_R4_uptodate_waits_until_the_change_is_committed(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_with_a_guest(&f);
    reconfigure(&f, others);
    join(&f, -2, 2, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    assert_true(sent(&f, ZAB_NEWLEADER, &p) >= 0);
    assert_true(slice_eq_str(p.data, f.z.ensemble.last_seen->text));
    ack(&f, -2, zxid_make(5, 0));
    assert_false(sends(&f, ZAB_UPTODATE));
    log_synced(&f);
    ack(&f, -1, change);
    ack(&f, -4, change);
    int activated = sent(&f, ZAB_COMMITANDACTIVATE, &p);
    assert_true(activated >= 0);
    assert_true(activated < sent(&f, ZAB_UPTODATE, &p));
    fini(&f);
}

static void test_R5_a_static_configuration_gets_the_version_of_the_first_epoch(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead(&f);
    allow_reconfig(&f);
    join(&f, -1, 1, 4);
    ack_epoch(&f, -1, 4, 0x40000000a);
    assert_true(sent(&f, ZAB_NEWLEADER, &p) >= 0);
    assert_true(slice_eq_str(p.data, f.z.ensemble.last_seen->text));
    assert_int_equal(f.z.ensemble.active->version, 0);
    assert_int_equal(f.z.ensemble.last_seen->version, zxid_make(5, 0));
    ack(&f, -1, zxid_make(5, 0));
    assert_true(find(&f, ZAB_DO_CONFIG) < find(&f, ZAB_DO_SERVE));
    assert_int_equal(f.z.ensemble.active->version, zxid_make(5, 0));
    fini(&f);
}

/* ---- as a follower --------------------------------------------------------------------------- */

static void follow_and_allow(struct fixture *f)
{
    follow_to_broadcast(f, 1);
    allow_reconfig(f);
}

static void receive_change(struct fixture *f, const char *members)
{
    struct txn txn = { .hdr = { 7, 1, change, 0, OP_RECONFIG } };
    struct buf entry = BUF_EMPTY;
    txn.body.set_data =
        (struct set_data_txn){ slice_of_str("/zookeeper/config"), slice_of_str(members), -1 };
    txn_encode(&entry, &txn);
    receive_from(f, f->link, ZAB_PROPOSAL, change,
                 (struct slice){ entry.data, (int32_t)entry.len });
    buf_fini(&entry);
}

static void receive_activation(struct fixture *f, int64_t leader)
{
    struct buf data = BUF_EMPTY;
    put_long(&data, leader);
    receive_from(f, f->link, ZAB_COMMITANDACTIVATE, change,
                 (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

static const char four[] = "server.1=h1:1:2\nserver.2=h2:1:2\nserver.3=h3:1:2\nserver.4=h4:1:2\n"
                           "version=500000001";
static const char us_observing[] = "server.1=h1:1:2:observer\nserver.2=h2:1:2\nserver.3=h3:1:2\n"
                                   "version=500000001";

static void test_R6_a_change_is_seen_before_it_is_logged_and_active_when_committed(void **state)
{
    (void)state;
    struct fixture f;
    follow_and_allow(&f);
    receive_change(&f, four);
    int saved = find(&f, ZAB_DO_SAVE_SEEN_CONFIG);
    assert_true(saved >= 0);
    assert_true(saved < find(&f, ZAB_DO_LOG_APPEND));
    assert_int_equal(f.z.ensemble.active->version, 0);
    log_synced(&f);
    receive_activation(&f, 3);
    assert_true(find(&f, ZAB_DO_CONFIG) >= 0);
    assert_int_equal(f.z.ensemble.active->version, change);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(find(&f, ZAB_DO_CONNECT), -1);
    fini(&f);
}

static const char three[] = "server.1=h1:1:2\nserver.2=h2:1:2\nserver.3=h3:1:2\n"
                            "version=500000000";

/* NEWLEADER waits for the disk when the change comes. */
static void test_R6_a_change_behind_newleader_is_later_than_its_text(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow_to_sync(&f, 1);
    allow_reconfig(&f);
    receive_proposal(&f, 0x40000000b);
    receive_from(&f, f.link, ZAB_NEWLEADER, zxid_make(5, 0), slice_of_str(three));
    receive_change(&f, four);
    assert_int_equal(sent(&f, ZAB_ACK, &p), -1);
    log_synced(&f);
    assert_true(sent(&f, ZAB_ACK, &p) >= 0);
    assert_int_equal(f.z.ensemble.last_seen->version, change);
    receive(&f, ZAB_UPTODATE, -1);
    receive_activation(&f, 3);
    assert_int_equal(f.z.ensemble.active->version, change);
    fini(&f);
}

/* Whether the change comes before the ack or behind it. */
static void test_R4_what_newleader_named_is_in_force_with_uptodate(void **state)
{
    (void)state;
    for (int is_acked = 0; is_acked < 2; is_acked++) {
        struct fixture f;
        follow_to_sync(&f, 1);
        allow_reconfig(&f);
        receive_proposal(&f, 0x40000000b);
        receive_from(&f, f.link, ZAB_NEWLEADER, zxid_make(5, 0), slice_of_str(three));
        if (is_acked) {
            log_synced(&f);
        }
        receive_change(&f, four);
        log_synced(&f);
        assert_int_equal(f.z.ensemble.active->version, 0);
        receive(&f, ZAB_UPTODATE, -1);
        assert_true(find(&f, ZAB_DO_CONFIG) >= 0);
        assert_true(find(&f, ZAB_DO_CONFIG) < find(&f, ZAB_DO_SERVE));
        assert_int_equal(f.z.ensemble.active->version, zxid_make(5, 0));
        assert_int_equal(f.z.ensemble.last_seen->version, change);
        receive_activation(&f, 3);
        assert_int_equal(f.z.ensemble.active->version, change);
        fini(&f);
    }
}

/* The txn of the change is in no log: the leader of its epoch did not get as far. */
static void test_R4_a_change_without_a_txn_is_in_force_with_uptodate(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    allow_reconfig(&f);
    receive_proposal(&f, 0x40000000b);
    receive_from(&f, f.link, ZAB_NEWLEADER, zxid_make(5, 0), slice_of_str(four));
    log_synced(&f);
    assert_true(f.z.ensemble.last_seen->version > 0x40000000b);
    receive(&f, ZAB_UPTODATE, -1);
    assert_int_equal(f.z.ensemble.active->version, f.z.ensemble.last_seen->version);
    fini(&f);
}

static void test_R7_another_leader_or_role_is_taken_without_an_election(void **state)
{
    (void)state;
    static const struct {
        const char *members;
        int64_t leader;
        enum server_state role;
        int64_t dialled; /* -1: nobody */
    } cases[] = {
        { four, 2, STATE_FOLLOWING, 2 },
        { four, 1, STATE_LEADING, -1 },
        { us_observing, 3, STATE_OBSERVING, 3 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        follow_and_allow(&f);
        receive_change(&f, cases[i].members);
        log_synced(&f);
        receive_activation(&f, cases[i].leader);
        assert_int_equal(f.z.role, cases[i].role);
        assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
        int dial = find(&f, ZAB_DO_CONNECT);
        assert_int_equal(dial < 0 ? -1 : f.z.actions[dial].sid, cases[i].dialled);
        fini(&f);
    }
}

/* Whether the last step delivers the change, and lets the clients go only then. */
static bool answers_and_leaves(const struct fixture *f)
{
    int delivered = find(f, ZAB_DO_DELIVER);
    return delivered >= 0 && f->z.actions[delivered].proposal->zxid == change &&
           delivered < find(f, ZAB_DO_SERVE) && !f->z.is_serving;
}

/* The disks of the others were faster. */
static void test_R7_a_learner_answers_the_change_before_its_clients_go(void **state)
{
    (void)state;
    for (int64_t leader = 2; leader <= 3; leader++) {
        struct fixture f;
        follow_and_allow(&f);
        receive_change(&f, leader == 2 ? four : us_observing);
        receive_activation(&f, leader);
        assert_true(f.z.is_serving);
        assert_int_equal(f.z.actions[find(&f, ZAB_DO_CLOSE)].link, f.link);
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
        log_synced(&f);
        assert_true(answers_and_leaves(&f));
        assert_int_equal(f.z.role, leader == 2 ? STATE_FOLLOWING : STATE_OBSERVING);
        assert_int_equal(f.z.actions[find(&f, ZAB_DO_CONNECT)].sid, leader);
        fini(&f);
    }
}

/* The change is committed, and the successor has left, before the leader's own disk has it. */
static void hand_over_with_a_slow_disk(struct fixture *f)
{
    lead_with_a_guest(f);
    join(f, -2, 2, 4);
    ack_epoch(f, -2, 4, 0x40000000a);
    ack(f, -2, zxid_make(5, 0));
    reconfigure(f, without_us);
    ack(f, -1, change);
    ack(f, -2, change);
    assert_true(sends(f, ZAB_COMMITANDACTIVATE));
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_true(f->z.is_serving);
}

static void test_R7_a_leader_answers_the_change_before_its_clients_go(void **state)
{
    (void)state;
    struct fixture f;
    hand_over_with_a_slow_disk(&f);
    log_synced(&f);
    assert_true(answers_and_leaves(&f));
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_CONNECT)].sid, 1);
    fini(&f);
}

/* S11: what it says of its history must be on the disk. Its clients do not wait for a disk that hangs. */
static void test_R7_the_next_role_waits_for_the_log(void **state)
{
    (void)state;
    for (int leads = 0; leads < 2; leads++) {
        struct fixture f;
        if (leads) {
            hand_over_with_a_slow_disk(&f);
        } else {
            follow_and_allow(&f);
            receive_change(&f, four);
            receive_activation(&f, 2);
        }
        tick(&f, 10 * TICK_MS);
        assert_false(f.z.is_serving);
        assert_int_equal(f.z.role, STATE_LOOKING);
        log_synced(&f);
        assert_int_equal(f.z.role, STATE_FOLLOWING);
        assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
        fini(&f);
    }
}

/* A change that nobody has committed counts with both configurations in the election. */
static void test_R8_a_pending_change_asks_both_for_their_votes(void **state)
{
    (void)state;
    struct fixture f;
    follow_and_allow(&f);
    receive_change(&f, four);
    log_synced(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_int_equal(f.z.role, STATE_LOOKING);
    bool asks_four = false;
    for (int32_t i = 0; i < f.z.action_count; i++) {
        asks_four |= f.z.actions[i].type == ZAB_DO_SEND_VOTE && f.z.actions[i].sid == 4;
    }
    assert_true(asks_four);
    int64_t round = f.z.election.logical_clock;
    hear(&f, 2, (struct notification){ STATE_LOOKING, 1, change, round, 5, 0, SLICE_NULL });
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LOOKING); /* two of three, but not three of four */
    hear(&f, 4, (struct notification){ STATE_LOOKING, 1, change, round, 5, 0, SLICE_NULL });
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LEADING);
    fini(&f);
}

/* Nobody else has seen that 3 was to leave, and a quorum of the two others needs this server itself. */
static void test_R8_a_pending_change_keeps_nobody_from_following(void **state)
{
    (void)state;
    struct fixture f;
    follow_and_allow(&f);
    receive_change(&f, "server.1=h1:1:2\nserver.2=h2:1:2\nversion=500000001");
    log_synced(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_int_equal(f.z.role, STATE_LOOKING);
    hear(&f, 2, (struct notification){ STATE_FOLLOWING, LEADER, 0, 99, 6, 0, SLICE_NULL });
    hear(&f, 3, (struct notification){ STATE_LEADING, LEADER, 0, 99, 6, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.learner.leader_sid, LEADER);
    fini(&f);
}

static void test_R9_who_looks_adopts_a_later_configuration(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 1, at_4_10);
    allow_reconfig(&f);
    struct notification n = { STATE_FOLLOWING,           4, 0, 9, 1, NOTIFICATION_VERSION,
                              slice_of_str(us_observing) };
    step(&f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 2, &n } });
    assert_true(find(&f, ZAB_DO_CONFIG) >= 0);
    assert_true(f.z.ensemble.is_observer);
    assert_int_equal(f.z.ensemble.active->version, change);
    /* An older one changes nothing. */
    n.config = slice_of_str("server.1=h1:1:2\nserver.2=h2:1:2\nversion=5");
    step(&f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 2, &n } });
    assert_int_equal(f.z.ensemble.active->version, change);
    fini(&f);
}

/* ---- what a request makes of a configuration ----------------------------------------------------- */

static enum zk_err make(const char *from, const char *joining, const char *leaving,
                        const char *expected)
{
    struct quorum_config *c = config_of(from);
    struct quorum_config *out = NULL;
    struct reconfig_request r = { joining ? slice_of_str(joining) : SLICE_NULL,
                                  leaving ? slice_of_str(leaving) : SLICE_NULL, SLICE_NULL, -1 };
    enum zk_err err = reconfig_make(c, &r, 0x99, &out);
    if (err == ZK_OK) {
        assert_string_equal(out->text, expected);
    }
    quorum_config_unref(out);
    quorum_config_unref(c);
    return err;
}

#define TWO "server.1=a:1:2;3\nserver.2=b:1:2;3\n"

static void test_joining_and_leaving(void **state)
{
    (void)state;
    assert_int_equal(make(TWO, " server.3=c:1:2:observer;4 ,server.1=d:5:6;7,", "2",
                          "server.1=d:5:6:participant;0.0.0.0:7\n"
                          "server.3=c:1:2:observer;0.0.0.0:4\nversion=99"),
                     ZK_OK);
    assert_int_equal(make(TWO, NULL, "3,4",
                          "server.1=a:1:2:participant;0.0.0.0:3\n"
                          "server.2=b:1:2:participant;0.0.0.0:3\nversion=99"),
                     ZK_OK);
    assert_int_equal(make(TWO, "server.3=c:1:2;;5,server.1=a:1:2;3;5", "2",
                          "server.1=a:1:2:participant;0.0.0.0:3;0.0.0.0:5\n"
                          "server.3=c:1:2:participant;;0.0.0.0:5\nversion=99"),
                     ZK_OK);
    assert_int_equal(make(TWO, "server.3=c:1:2;;b:5,server.4=b:5:6;7", NULL, ""), ZK_BAD_ARGUMENTS);
    assert_int_equal(make(TWO, "server.3=c:1:2", NULL, ""), ZK_BAD_ARGUMENTS);
    assert_int_equal(make(TWO, "server.3", NULL, ""), ZK_BAD_ARGUMENTS);
    assert_int_equal(make(TWO, "server.3=c:1:2;3=4", NULL, ""), ZK_BAD_ARGUMENTS);
    assert_int_equal(make(TWO, "server.3=b:2:8;3", NULL, ""), ZK_BAD_ARGUMENTS);
    assert_int_equal(make(TWO, "server.999=c:1:2;3", "1,2",
                          "server.999=c:1:2:participant;0.0.0.0:3\nversion=99"),
                     ZK_OK);
    assert_int_equal(make(TWO, "server.c=c:1:2;3", NULL, ""), ZK_MARSHALLING_ERROR);
    assert_int_equal(make(TWO, NULL, "b", ""), ZK_MARSHALLING_ERROR);
    assert_int_equal(make(TWO "group.1=1:2\n", NULL, "2", ""), ZK_BAD_ARGUMENTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_R1_a_change_needs_a_quorum_of_old_and_new),
        cmocka_unit_test(test_R1_what_is_in_front_of_a_change_needs_the_old_one_only),
        cmocka_unit_test(test_R2_one_change_at_a_time_and_only_to_who_is_there),
        cmocka_unit_test(test_a_port_for_tls_waits_until_apaches_are_gone),
        cmocka_unit_test(test_R3_a_leader_without_a_vote_hands_over_to_who_has_most),
        cmocka_unit_test(test_R3_a_leader_that_hands_over_does_not_wait_for_ever),
        cmocka_unit_test(test_R4_uptodate_waits_until_the_change_is_committed),
        cmocka_unit_test(test_R5_a_static_configuration_gets_the_version_of_the_first_epoch),
        cmocka_unit_test(test_R6_a_change_is_seen_before_it_is_logged_and_active_when_committed),
        cmocka_unit_test(test_R6_a_change_behind_newleader_is_later_than_its_text),
        cmocka_unit_test(test_R4_what_newleader_named_is_in_force_with_uptodate),
        cmocka_unit_test(test_R4_a_change_without_a_txn_is_in_force_with_uptodate),
        cmocka_unit_test(test_R7_another_leader_or_role_is_taken_without_an_election),
        cmocka_unit_test(test_R7_a_learner_answers_the_change_before_its_clients_go),
        cmocka_unit_test(test_R7_a_leader_answers_the_change_before_its_clients_go),
        cmocka_unit_test(test_R7_the_next_role_waits_for_the_log),
        cmocka_unit_test(test_R8_a_pending_change_asks_both_for_their_votes),
        cmocka_unit_test(test_R8_a_pending_change_keeps_nobody_from_following),
        cmocka_unit_test(test_R9_who_looks_adopts_a_later_configuration),
        cmocka_unit_test(test_joining_and_leaving),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
