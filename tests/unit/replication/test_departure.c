/* SPDX-License-Identifier: Apache-2.0 */
/* What a member does when the survivor of force-members invites it (F12, F14). */
#include "tests/unit/zab_world.h"

#define POINT 0x40000000a

enum { OLD_SESSION = 7, NEW_SESSION = 8, STEPS_MAX = 2, TIMEOUT_MS = 4000 };

/* Steps that are variants of an opcode. */
enum { EPHEMERAL = -100, CONTAINER_WITH_DATA = -101 };

struct txn_step {
    int32_t type; /* 0 ends the list */
    int64_t session_id;
    const char *path;
};

static void commit(struct fixture *f, int64_t zxid, struct txn_step s)
{
    struct txn txn = { .hdr = { s.session_id, 1, zxid, 0, s.type } };
    if (s.type == EPHEMERAL) {
        txn.hdr.type = OP_CREATE;
    } else if (s.type == CONTAINER_WITH_DATA) {
        txn.hdr.type = OP_CREATE_CONTAINER;
    }
    struct slice path = slice_of_str(s.path ? s.path : "");
    if (txn.hdr.type == OP_CREATE) {
        txn.body.create =
            (struct create_txn){ path, SLICE_EMPTY, acl_open(), s.type == EPHEMERAL, -1 };
    } else if (s.type == OP_SET_DATA) {
        txn.body.set_data = (struct set_data_txn){ path, slice_of_str("new"), 1 };
    } else if (txn.hdr.type == OP_CREATE_CONTAINER) {
        struct slice data = s.type == CONTAINER_WITH_DATA ? path : SLICE_EMPTY;
        txn.body.container = (struct create_container_txn){ path, data, acl_open(), -1 };
    } else if (s.type == OP_SET_ACL) {
        txn.body.set_acl = (struct set_acl_txn){ path, acl_open(), 1 };
    } else if (s.type == OP_CLOSE_SESSION) {
        txn.body.close_session.paths = VEC_NULL;
    } else if (s.path) {
        txn.body.delete.path = path;
    }
    struct buf entry = BUF_EMPTY;
    struct history *h = &f->z.history;
    txn_encode(&entry, &txn);
    history_append(h, zxid, entry.data, entry.len);
    history_synced(h, zxid);
    history_commit(h, zxid);
    history_next(h);
    history_settle(h);
    data_tree_apply(f->tree, &txn, NULL);
    buf_fini(&entry);
}

static void append(struct fixture *f, struct txn_step s)
{
    commit(f, f->z.history.logged_zxid + 1, s);
}

static void test_F14_what_counts_as_a_write(void **state)
{
    (void)state;
    static const struct {
        bool is_write;
        struct txn_step steps[STEPS_MAX];
    } cases[] = {
        { false, { { OP_CREATE_SESSION, NEW_SESSION, NULL }, { OP_ERROR, NEW_SESSION, NULL } } },
        { false, { { OP_DELETE_CONTAINER, 0, "/container" } } },
        { false, { { OP_CREATE, OLD_SESSION, "/zookeeper/zkfs" } } },
        { false, { { EPHEMERAL, NEW_SESSION, "/e" } } },
        { false, { { OP_CLOSE_SESSION, OLD_SESSION, NULL } } },
        { false, { { OP_CREATE_CONTAINER, OLD_SESSION, "/new" } } },
        { true, { { CONTAINER_WITH_DATA, OLD_SESSION, "/data" } } },
        { true, { { OP_SET_DATA, OLD_SESSION, "/container" } } },
        { true, { { OP_CREATE, NEW_SESSION, "/new" } } },
        { true, { { OP_SET_DATA, OLD_SESSION, "/old" } } },
        { true, { { OP_SET_ACL, OLD_SESSION, "/old" } } },
        { true, { { OP_DELETE, OLD_SESSION, "/old" } } },
        { true,
          { { OP_CREATE, OLD_SESSION, "/zookeeper/quota/old" },
            { OP_CREATE, OLD_SESSION, "/zookeeper/quota/old/zookeeper_limits" } } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        init(&f, 1, at_4_10);
        append(&f, (struct txn_step){ OP_CREATE, OLD_SESSION, "/old" });
        append(&f, (struct txn_step){ CONTAINER_WITH_DATA, OLD_SESSION, "/container" });
        append(&f, (struct txn_step){ EPHEMERAL, OLD_SESSION, "/lock" });
        const struct departure departure = departure_measure(f.tree);
        for (int j = 0; j < STEPS_MAX && cases[i].steps[j].type != 0; j++) {
            append(&f, cases[i].steps[j]);
        }
        assert_int_equal(departure_matches(&departure, f.tree), !cases[i].is_write);
        assert_true(cases[i].is_write || !departure_is_overtaken(&departure, f.tree));
        fini(&f);
    }
}

static void test_F14_the_stored_line(void **state)
{
    (void)state;
    static const char line[] = "\n#forced=1,2,40000000a,abc";
    const struct departure d = departure_parse(slice_of_str(line));
    assert_true(d.state == DEPARTURE_MEASURED && d.zxid == POINT && d.digest == 0xabc);
    struct buf out = BUF_EMPTY;
    departure_print(&d, &out);
    assert_true(slice_eq_str((struct slice){ out.data, (int32_t)out.len }, line));
    buf_fini(&out);
    assert_int_equal(departure_parse(slice_of_str("\n#forced=1,3,a,b")).state, DEPARTURE_NONE);
    assert_int_equal(departure_parse(slice_of_str("\n#forced=1,2,a")).state, DEPARTURE_NONE);
}

/* Server 2 leads alone, with a list of epoch 100. */
static void hear_survivor(struct fixture *f, struct departure departure, const char *lines)
{
    struct buf text = BUF_EMPTY;
    buf_append_str(&text, "server.2=h2:1:2:participant\nversion=0\n#since=6400000000");
    departure_print(&departure, &text);
    buf_append_str(&text, lines);
    const struct notification n = { .state = STATE_LEADING,
                                    .leader = 2,
                                    .peer_epoch = 101,
                                    .version = NOTIFICATION_VERSION,
                                    .config = { text.data, (int32_t)text.len } };
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 2, &n } });
    buf_fini(&text);
}

static void hear_invitation(struct fixture *f, struct departure departure)
{
    hear_survivor(f, departure, "\n#invited=2");
}

static void hear_idle_survivor(struct fixture *f, struct departure departure)
{
    hear_survivor(f, departure, "\n#idle=1\n#invited=2");
}

/* Returns the departure of a member that had the same data. */
static struct departure serve_with_data(struct fixture *f)
{
    follow_to_broadcast(f, 1);
    commit(f, zxid_make(5, 1), (struct txn_step){ OP_CREATE, OLD_SESSION, "/shared" });
    return departure_measure(f->tree);
}

static void test_F12_a_member_without_new_writes_accepts_an_invitation(void **state)
{
    (void)state;
    struct fixture f;
    const struct departure departure = serve_with_data(&f);
    append(&f, (struct txn_step){ OP_CREATE_SESSION, NEW_SESSION, NULL });
    hear_invitation(&f, departure);
    assert_false(f.z.is_serving);
    assert_int_equal(f.z.ensemble.active->voter_count, 1);
    fini(&f);
}

static void test_F14_a_member_with_a_new_write_refuses_in_every_role(void **state)
{
    (void)state;
    struct fixture f;
    const struct departure departure = serve_with_data(&f);
    append(&f, (struct txn_step){ OP_CREATE, OLD_SESSION, "/paid" });
    hear_invitation(&f, departure);
    assert_true(find(&f, ZAB_DO_TELL_REFUSAL) >= 0 && f.z.is_serving);
    assert_true(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_int_equal(f.z.role, STATE_LOOKING);
    hear_invitation(&f, departure);
    assert_true(find(&f, ZAB_DO_TELL_REFUSAL) >= 0 && find(&f, ZAB_DO_SEND_VOTE) < 0);
    assert_int_equal(f.z.ensemble.active->voter_count, 3);
    fini(&f);
}

static void test_F14_an_invitation_without_a_digest_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    serve_with_data(&f);
    hear_invitation(&f, (struct departure){ .state = DEPARTURE_NONE });
    assert_true(find(&f, ZAB_DO_TELL_REFUSAL) >= 0 && f.z.is_serving);
    fini(&f);
}

static void test_F14_an_unapplied_write_postpones_the_answer(void **state)
{
    (void)state;
    struct fixture f;
    const struct departure departure = serve_with_data(&f);
    struct txn txn = { .hdr = { OLD_SESSION, 1, zxid_make(5, 2), 0, OP_DELETE } };
    struct buf entry = BUF_EMPTY;
    txn.body.delete.path = slice_of_str("/shared");
    txn_encode(&entry, &txn);
    history_append(&f.z.history, txn.hdr.zxid, entry.data, entry.len);
    hear_invitation(&f, departure);
    assert_true(find(&f, ZAB_DO_TELL_REFUSAL) < 0 && f.z.is_serving);
    buf_fini(&entry);
    fini(&f);
}

static void test_F14_a_new_lock_is_kept_until_the_survivor_has_written(void **state)
{
    (void)state;
    struct fixture f;
    const struct departure departure = serve_with_data(&f);
    session_add(&f.sessions, NEW_SESSION, TIMEOUT_MS, f.now_ms);
    append(&f, (struct txn_step){ EPHEMERAL, NEW_SESSION, "/lock" });
    hear_idle_survivor(&f, departure);
    assert_true(f.z.is_serving && f.z.refusal == REFUSAL_IN_USE);
    hear_invitation(&f, departure);
    assert_int_equal(f.z.ensemble.active->voter_count, 1);
    fini(&f);
}

static void test_F14_a_follower_refuses_only_for_a_heard_session(void **state)
{
    (void)state;
    struct fixture f;
    const struct departure departure = serve_with_data(&f);
    struct session *s = session_add(&f.sessions, OLD_SESSION, TIMEOUT_MS, f.now_ms);
    hear_idle_survivor(&f, departure);
    assert_true(f.z.is_serving && f.z.refused_version == 0);
    s->is_heard = true;
    hear_idle_survivor(&f, departure);
    assert_true(f.z.is_serving && f.z.refusal == REFUSAL_IN_USE);
    fini(&f);
}

static void test_F14_only_live_sessions_delay_a_looking_member(void **state)
{
    (void)state;
    for (int is_heard = 0; is_heard < 2; is_heard++) {
        struct fixture f;
        const struct departure departure = serve_with_data(&f);
        session_add(&f.sessions, OLD_SESSION, TIMEOUT_MS, f.now_ms)->is_heard = is_heard;
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
        hear_idle_survivor(&f, departure);
        assert_int_equal(f.z.ensemble.active->voter_count, is_heard ? 3 : 1);
        f.z.served_until_ms -= TIMEOUT_MS + 1;
        hear_idle_survivor(&f, departure);
        assert_int_equal(f.z.ensemble.active->voter_count, 1);
        fini(&f);
    }
}

static void test_S16_a_txn_before_the_zxid_of_the_tree_costs_a_snap(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    f.tree->last_zxid = zxid_make(5, 0);
    receive_proposal(&f, POINT + 1);
    assert_int_equal(f.z.history.logged_zxid, POINT);
    assert_true(f.z.role == STATE_LOOKING && f.z.wants_snap);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_F14_what_counts_as_a_write),
        cmocka_unit_test(test_F14_the_stored_line),
        cmocka_unit_test(test_F12_a_member_without_new_writes_accepts_an_invitation),
        cmocka_unit_test(test_F14_a_member_with_a_new_write_refuses_in_every_role),
        cmocka_unit_test(test_F14_an_invitation_without_a_digest_is_refused),
        cmocka_unit_test(test_F14_an_unapplied_write_postpones_the_answer),
        cmocka_unit_test(test_F14_a_new_lock_is_kept_until_the_survivor_has_written),
        cmocka_unit_test(test_F14_a_follower_refuses_only_for_a_heard_session),
        cmocka_unit_test(test_F14_only_live_sessions_delay_a_looking_member),
        cmocka_unit_test(test_S16_a_txn_before_the_zxid_of_the_tree_costs_a_snap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
