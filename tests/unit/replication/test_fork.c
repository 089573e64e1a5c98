/* SPDX-License-Identifier: Apache-2.0 */
/* ZAB-24: what counts as a write after a divergence, and what a server does about the other side. */
#include "tests/unit/zab_world.h"

#include "common/xalloc.h"

#define POINT 0x40000000a

enum { OLD_SESSION = 7, NEW_SESSION = 8, STEPS_MAX = 4 };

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
    } else if (s.type == OP_CREATE_TTL) {
        txn.body.ttl = (struct create_ttl_txn){ path, SLICE_EMPTY, acl_open(), -1, 1000 };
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

static void test_F14_what_counts_as_a_write(void **state)
{
    (void)state;
    const struct txn_step open = { OP_CREATE_SESSION, NEW_SESSION, NULL };
    const struct {
        bool by_log;
        bool by_digest;
        struct txn_step steps[STEPS_MAX];
    } cases[] = {
        { false, false, { open, { OP_ERROR, NEW_SESSION, NULL } } },
        { false, false, { { OP_DELETE_CONTAINER, 0, "/container" } } },
        { false, false, { { OP_CREATE, OLD_SESSION, "/zookeeper/zkfs" } } },
        { false, false, { open, { EPHEMERAL, NEW_SESSION, "/e" }, { OP_DELETE, 0, "/e" } } },
        { false,
          false,
          { { EPHEMERAL, OLD_SESSION, "/e" }, { OP_CLOSE_SESSION, OLD_SESSION, NULL } } },
        { false, false, { { EPHEMERAL, OLD_SESSION, "/e" }, { OP_DELETE, OLD_SESSION, "/e" } } },
        { true, false, { { OP_DELETE, OLD_SESSION, "/lock" } } },
        { false,
          false,
          { { OP_DELETE, OLD_SESSION, "/lock" }, { OP_CLOSE_SESSION, OLD_SESSION, NULL } } },
        { false, false, { open, { OP_DELETE, NEW_SESSION, "/lock" } } },
        { true, true, { open, { OP_DELETE, NEW_SESSION, "/old" } } },
        { false,
          false,
          { { OP_CREATE_CONTAINER, OLD_SESSION, "/new" }, { OP_DELETE_CONTAINER, 0, "/new" } } },
        { true, false, { { EPHEMERAL, OLD_SESSION, "/e" } } },
        { true,
          true,
          { open,
            { EPHEMERAL, NEW_SESSION, "/e" },
            { OP_DELETE, 0, "/e" },
            { OP_CREATE, NEW_SESSION, "/e" } } },
        { false, false, { { OP_CREATE_CONTAINER, OLD_SESSION, "/new" } } },
        { true, true, { { CONTAINER_WITH_DATA, OLD_SESSION, "/data" } } },
        { true, true, { { OP_DELETE, OLD_SESSION, "/old" } } },
        { true,
          true,
          { { OP_CREATE, OLD_SESSION, "/zookeeper/quota/old" },
            { OP_CREATE, OLD_SESSION, "/zookeeper/quota/old/zookeeper_limits" } } },
        { true, true, { { OP_SET_ACL, OLD_SESSION, "/old" } } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        int64_t zxid = POINT;
        init(&f, 1, at_4_10);
        commit(&f, ++zxid, (struct txn_step){ OP_CREATE, OLD_SESSION, "/old" });
        commit(&f, ++zxid, (struct txn_step){ OP_CREATE_CONTAINER, OLD_SESSION, "/container" });
        commit(&f, ++zxid, (struct txn_step){ EPHEMERAL, OLD_SESSION, "/lock" });
        const struct divergence_point point = divergence_point_at(f.tree, zxid);
        for (int j = 0; j < STEPS_MAX && cases[i].steps[j].type != 0; j++) {
            commit(&f, ++zxid, cases[i].steps[j]);
        }
        assert_int_equal(divergence_has_writes(f.tree, &f.z.history, point, DIVERGENCE_LOCKS_COUNT),
                         cases[i].by_log);
        assert_int_equal(
            divergence_has_writes(f.tree, &f.z.history, point, DIVERGENCE_LOCKS_IGNORED),
            cases[i].by_digest);
        history_reset(&f.z.history, zxid);
        assert_int_equal(divergence_has_writes(f.tree, &f.z.history, point, DIVERGENCE_LOCKS_COUNT),
                         cases[i].by_digest);
        fini(&f);
    }
}

/* ---- which operations count as a write ------------------------------------------------------- */

enum operation { CREATE, SET_DATA, SET_ACL, DELETE, EXPIRE, OPERATIONS };

enum cell {
    IMPOSSIBLE,
    NO,
    YES,
    SESSION, /* while a session from before the divergence lasts, unless the member ran standalone */
    RECENT,  /* only while the txn is in memory */
    DIGEST,  /* only if the digest is consulted */
};

struct row {
    const char *path;
    int32_t create_type;
    int64_t session_id; /* that creates the znode and operates on it */
    enum cell cells[OPERATIONS];
};

static const char pin[] = "/zookeeper/zkfs";
static const char limits[] = "/zookeeper/quota/a/zookeeper_limits";

/* clang-format off */
static const struct row rows[] = {
    /*                                            create   setData  setACL  delete   expiry */
    { "/z",   OP_CREATE,           OLD_SESSION, { YES,     YES,     YES,    YES,     IMPOSSIBLE } },
    { limits, OP_CREATE,           OLD_SESSION, { YES,     YES,     YES,    YES,     IMPOSSIBLE } },
    { "/z",   OP_CREATE_TTL,       OLD_SESSION, { YES,     YES,     YES,    YES,     DIGEST } },
    { "/z",   CONTAINER_WITH_DATA, OLD_SESSION, { YES,     YES,     RECENT, SESSION, NO } },
    { "/z",   OP_CREATE_CONTAINER, OLD_SESSION, { NO,      YES,     RECENT, SESSION, NO } },
    { "/z",   EPHEMERAL,           OLD_SESSION, { SESSION, SESSION, RECENT, SESSION, NO } },
    { "/z",   EPHEMERAL,           NEW_SESSION, { NO,      NO,      NO,     NO,      NO } },
    { pin,    OP_CREATE,           OLD_SESSION, { NO,      NO,      NO,     NO,      IMPOSSIBLE } },
};
/* clang-format on */

static struct txn_step step_of(const struct row *row, enum operation operation)
{
    const int32_t types[] = { row->create_type, OP_SET_DATA, OP_SET_ACL, OP_DELETE };
    if (operation != EXPIRE) {
        return (struct txn_step){ types[operation], row->session_id, row->path };
    }
    if (row->create_type == EPHEMERAL) {
        return (struct txn_step){ OP_CLOSE_SESSION, row->session_id, NULL };
    }
    return (struct txn_step){ OP_DELETE_CONTAINER, 0, row->path };
}

static void append(struct fixture *f, struct txn_step s)
{
    commit(f, f->z.history.logged_zxid + 1, s);
}

/* Forks, and then performs the operation. The znode is older than the divergence, unless the operation
 * creates it or its session is new. Returns the divergence point. */
static struct divergence_point fork_and_operate(struct fixture *f, const struct row *row,
                                                enum operation operation)
{
    bool is_older = operation != CREATE && row->session_id == OLD_SESSION;
    init(f, 1, at_4_10);
    append(f, (struct txn_step){ OP_CREATE, OLD_SESSION, "/zookeeper/quota/a" });
    if (is_older) {
        append(f, step_of(row, CREATE));
    }
    const struct divergence_point point = divergence_point_at(f->tree, f->z.history.logged_zxid);
    append(f, (struct txn_step){ OP_CREATE_SESSION, NEW_SESSION, NULL });
    if (!is_older && operation != CREATE) {
        append(f, step_of(row, CREATE));
    }
    const struct znode *n = data_tree_find(f->tree, slice_of_str(row->path));
    assert_int_equal(n == NULL, operation == CREATE);
    append(f, step_of(row, operation));
    n = data_tree_find(f->tree, slice_of_str(row->path));
    assert_int_equal(n == NULL, operation == DELETE || operation == EXPIRE);
    return point;
}

/* Asks in each of the situations that tell the kinds of cell apart. */
static enum cell find_cell(const struct row *row, enum operation operation)
{
    struct fixture f;
    struct history *h = &f.z.history;
    const struct divergence_point point = fork_and_operate(&f, row, operation);
    bool by_log = divergence_has_writes(f.tree, h, point, DIVERGENCE_LOCKS_COUNT);
    bool if_standalone = divergence_has_writes(f.tree, h, point, DIVERGENCE_LOCKS_IGNORED);
    append(&f, (struct txn_step){ OP_CLOSE_SESSION, row->session_id, NULL });
    bool after_session = divergence_has_writes(f.tree, h, point, DIVERGENCE_LOCKS_COUNT);
    fini(&f);

    fork_and_operate(&f, row, operation);
    history_reset(h, h->logged_zxid);
    bool by_digest = divergence_has_writes(f.tree, h, point, DIVERGENCE_LOCKS_COUNT);
    fini(&f);

    assert_int_equal(after_session, if_standalone);
    if (!by_log) {
        assert_false(if_standalone);
        return by_digest ? DIGEST : NO;
    }
    if (!after_session) {
        assert_false(by_digest);
        return SESSION;
    }
    return by_digest ? YES : RECENT;
}

static void test_F14_each_operation_on_each_kind_of_znode(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        for (enum operation operation = 0; operation < OPERATIONS; operation++) {
            enum cell wanted = rows[i].cells[operation];
            if (wanted != IMPOSSIBLE && find_cell(&rows[i], operation) != wanted) {
                fail_msg("row %zu, operation %d: the cell is %d, and not %d", i, operation,
                         find_cell(&rows[i], operation), wanted);
            }
        }
    }
}

/* ---- the other side -------------------------------------------------------------------------- */

static void test_F14_the_stored_line(void **state)
{
    (void)state;
    static const char line[] = "\n#fork=1,2,3,40000000a,abc,64,1,2,6500000003,100000005,3";
    const struct divergence f = divergence_parse(slice_of_str(line));
    assert_true(f.stage == DIVERGENCE_LONE && f.sid == 3 && f.epoch == 100 && f.is_witness);
    assert_true(f.point.zxid == POINT && f.point.digest == 0xabc);
    struct buf out = BUF_EMPTY;
    divergence_print(&f, &out);
    assert_true(slice_eq_str((struct slice){ out.data, (int32_t)out.len }, line));
    buf_fini(&out);
    assert_int_equal(divergence_parse(slice_of_str("\n#fork=1,5,3,a,b,64,1,0,0,0,0")).stage,
                     DIVERGENCE_NONE);
    assert_int_equal(divergence_parse(slice_of_str("\n#fork=1,2,3,a")).stage, DIVERGENCE_NONE);
}

/* Server 2 has gone alone at POINT, with a list of epoch 100. */
static void hear_lone_side(struct fixture *f, int64_t from, bool is_witness, const char *report)
{
    char *text = xasprintf("server.2=h2:1:2:participant\nversion=0\n#since=6400000000"
                           "\n#fork=1,2,2,40000000a,0,64,%d,0,0,0,0%s",
                           is_witness, report);
    const struct notification n = { .state = from == 2 ? STATE_LEADING : STATE_FOLLOWING,
                                    .leader = 2,
                                    .peer_epoch = 101,
                                    .version = NOTIFICATION_VERSION,
                                    .config = slice_of_str(text) };
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
    free(text);
}

static void look_with_a_write(struct fixture *f)
{
    init(f, 3, at_4_10);
    commit(f, POINT + 1, (struct txn_step){ OP_CREATE, OLD_SESSION, "/paid" });
}

static void test_F14_a_refusal_is_shown_while_it_lasts(void **state)
{
    (void)state;
    struct fixture f;
    look_with_a_write(&f);
    hear_lone_side(&f, 2, true, "");
    assert_true(find(&f, ZAB_DO_TELL_DIVERGENCE) < 0 && find(&f, ZAB_DO_SEND_VOTE) >= 0);
    hear_lone_side(&f, 2, true, "");
    assert_true(find(&f, ZAB_DO_SEND_VOTE) < 0);
    tick(&f, (int64_t)2 * TICK_MS);
    hear_lone_side(&f, 2, true, "");
    assert_true(find(&f, ZAB_DO_TELL_DIVERGENCE) >= 0);
    assert_int_equal(f.z.ensemble.active->voter_count, 3);
    assert_true(zab_divergence_is_refusing(&f.z, f.now_ms + ELECTION_RESEND_MAX_MS));
    assert_false(zab_divergence_is_refusing(&f.z, f.now_ms + (int64_t)2 * ELECTION_RESEND_MAX_MS));
    fini(&f);
}

static void test_F14_no_second_leader_is_elected_beside_one_with_writes(void **state)
{
    (void)state;
    for (int has_writes = 0; has_writes < 2; has_writes++) {
        struct fixture f;
        look_with_a_write(&f);
        hear_lone_side(&f, 2, true,
                       has_writes ? "\n#writes=1,2,1,65,40000000a"
                                  : "\n#writes=1,2,0,65,40000000a");
        hear(&f, 1, (struct notification){ STATE_LOOKING, 3, POINT, 1, 4, 0, SLICE_NULL });
        tick(&f, 300);
        assert_int_equal(f.z.role, has_writes ? STATE_LOOKING : STATE_LEADING);
        fini(&f);
    }
}

static void test_F16_a_write_that_no_quorum_had_is_given_up(void **state)
{
    (void)state;
    struct fixture f;
    look_with_a_write(&f);
    hear_lone_side(&f, 2, true, "");
    hear_lone_side(&f, 1, false, "");
    assert_int_equal(f.z.ensemble.active->voter_count, 3);
    hear_lone_side(&f, 1, true, "");
    assert_int_equal(f.z.ensemble.active->voter_count, 1);
    assert_true(f.z.ensemble.has_yielded && f.z.wants_snap);
    fini(&f);
}

static void test_F14_a_server_that_has_given_up_its_tail_keeps_earlier_writes(void **state)
{
    (void)state;
    struct fixture f;
    look_with_a_write(&f);
    f.z.ensemble.has_yielded = true;
    hear_lone_side(&f, 2, true, "");
    assert_int_equal(f.z.ensemble.active->voter_count, 3);
    fini(&f);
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
        cmocka_unit_test(test_F14_each_operation_on_each_kind_of_znode),
        cmocka_unit_test(test_F14_the_stored_line),
        cmocka_unit_test(test_F14_a_refusal_is_shown_while_it_lasts),
        cmocka_unit_test(test_F14_no_second_leader_is_elected_beside_one_with_writes),
        cmocka_unit_test(test_F16_a_write_that_no_quorum_had_is_given_up),
        cmocka_unit_test(test_F14_a_server_that_has_given_up_its_tail_keeps_earlier_writes),
        cmocka_unit_test(test_S16_a_txn_before_the_zxid_of_the_tree_costs_a_snap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
