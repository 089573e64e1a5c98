/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "server/core/identity.h"
#include "common/proto/opcode.h"
#include "common/proto/txn.h"

static const int64_t ID_A = 0x0100000000000aaa;
static const int64_t ID_B = 0x0100000000000bbb;
static const int64_t PARTIAL = 0x0200000000000000;

/* With one child of the root, the last of `created' ones; or with none if path is NULL. */
static struct data_tree *tree_with(const char *path, int64_t ctime_ms, int32_t created)
{
    const struct data_tree_config config = { .hash_seed = (uint64_t)created };
    const struct persisted_stat stat = { .czxid = 2, .ctime_ms = ctime_ms };
    struct data_tree *t = data_tree_new(&config);
    if (path) {
        assert_true(data_tree_load_node(t, slice_of_str(path), SLICE_EMPTY, -1, &stat));
    }
    assert_true(data_tree_load_done(t, 2));
    t->root->stat.cversion = created;
    return t;
}

static int64_t id_of(const char *path, int64_t ctime_ms, int32_t created,
                     int64_t (*make)(const struct data_tree *))
{
    struct data_tree *t = tree_with(path, ctime_ms, created);
    int64_t id = make(t);
    data_tree_free(t);
    return id;
}

static int64_t derive(const struct data_tree *t)
{
    return identity_derive(t, 0);
}

static void test_the_id_is_derived_from_the_first_znode(void **state)
{
    (void)state;
    int64_t id = id_of("/a", 5, 1, derive);
    assert_int_equal(id, 0x011c9eedf8cb48ae); /* it is stored, so it must never change */
    assert_int_not_equal(id, id_of("/b", 5, 1, derive));
    assert_int_not_equal(id, id_of("/a", 6, 1, derive));
    assert_int_equal(id_of(NULL, 0, 0, derive), 0);
    assert_int_equal(id_of(NULL, 0, 1, identity_assign), PARTIAL + 3);
    assert_int_equal(id_of("/a", 5, 2, derive), PARTIAL + 4); /* an earlier one was deleted */
    assert_int_equal(id_of("/a", 5, 2, identity_assign), id);
}

static void log_txn(struct history *h, int64_t zxid, int32_t type)
{
    struct buf entry = BUF_EMPTY;
    txn_header_encode(&entry, &(struct txn_header){ .zxid = zxid, .type = type });
    history_append(h, zxid, entry.data, entry.len);
    buf_fini(&entry);
}

static void test_a_logged_write_counts_as_data(void **state)
{
    (void)state;
    struct history h;
    struct data_tree *t = tree_with(NULL, 0, 0);
    history_init(&h, 2, 0);
    log_txn(&h, 3, OP_CREATE_SESSION);
    assert_int_equal(identity_of(t, &h, 0).content, IDENTITY_UNUSED);
    assert_int_equal(identity_of(t, &h, 0).zxid, 3);
    assert_int_equal(identity_of(t, &h, 1).zxid, 0x100000000);
    log_txn(&h, 4, OP_CREATE);
    assert_int_equal(identity_of(t, &h, 0).content, IDENTITY_DATA);
    history_fini(&h);
    data_tree_free(t);
}

/* Creates the paths with "+", and deletes those with "-", in one multi. */
static void encode_multi(struct buf *entry, int64_t zxid, const char *const *ops, int32_t count)
{
    struct buf subs = BUF_EMPTY;
    for (int32_t i = 0; i < count; i++) {
        struct slice path = slice_of_str(ops[i] + 1);
        int32_t type = ops[i][0] == '+' ? OP_CREATE : OP_DELETE;
        union txn_body body = { .delete = { path } };
        if (type == OP_CREATE) {
            body.create = (struct create_txn){ path, SLICE_EMPTY, acl_open(), false, -1 };
        }
        struct buf bytes = BUF_EMPTY;
        txn_body_encode(&bytes, type, &body);
        sub_txn_encode(&subs, &(struct sub_txn){ type, { bytes.data, (int32_t)bytes.len } });
        buf_fini(&bytes);
    }
    struct txn txn = { .hdr = { .zxid = zxid, .time_ms = 5, .type = OP_MULTI } };
    txn.body.multi.txns = (struct vec){ count, { subs.data, (int32_t)subs.len } };
    txn_encode(entry, &txn);
    buf_fini(&subs);
}

/* Returns the id after that first txn. The lineage must not depend on whether it is applied yet. */
static int64_t id_after(const char *const *ops, int32_t count)
{
    struct data_tree *t = data_tree_new(&(struct data_tree_config){ 0 });
    struct buf entry = BUF_EMPTY;
    struct history h;
    struct txn txn;
    encode_multi(&entry, 2, ops, count);
    history_init(&h, 0, 0);
    history_append(&h, 2, entry.data, entry.len);
    const struct lineage logged = lineage_of(t, &h);
    assert_true(txn_decode(entry.data, entry.len, &txn));
    data_tree_apply(t, &txn, NULL);
    history_reset(&h, 2);
    const struct lineage applied = lineage_of(t, &h);
    assert_true(logged.is_known && applied.is_known);
    assert_int_equal(logged.root_changes, applied.root_changes);
    assert_int_equal(identity_of_origin(logged.origin), identity_of_origin(applied.origin));
    int64_t id = derive(t);
    history_fini(&h);
    buf_fini(&entry);
    data_tree_free(t);
    return id;
}

static void test_every_first_write_gives_an_id(void **state)
{
    (void)state;
    const char *const import[] = { "+/a", "+/b", "+/.scratch", "-/.scratch" };
    const char *const system[] = { "+/zookeeper/quota/a", "-/zookeeper/quota/a" };
    assert_int_equal(id_after(import, 1), id_of("/a", 5, 1, derive));
    assert_true(identity_is_full(id_after(import, 4)));
    assert_true(identity_is_full(id_after(import + 2, 2)));
    assert_int_not_equal(id_after(import, 4), id_after(import, 2));
    assert_int_equal(id_after(system, 2), PARTIAL + 1);
}

static void test_pins_are_not_data(void **state)
{
    (void)state;
    const char *const ops[] = { "+/zookeeper/zkfs", "+/zookeeper/zkfs/a", "+/zookeeper/zkfs2" };
    assert_int_equal(id_after(ops, 2), 0);
    assert_int_equal(id_after(ops, 3), PARTIAL + 1);

    struct data_tree *t = data_tree_new(&(struct data_tree_config){ 0 });
    struct history h;
    struct buf entry = BUF_EMPTY;
    struct txn txn = { .hdr = { .zxid = 1, .type = OP_CREATE } };
    txn.body.create =
        (struct create_txn){ slice_of_str("/zookeeper/zkfs"), SLICE_EMPTY, acl_open(), false, -1 };
    txn_encode(&entry, &txn);
    history_init(&h, 0, 0);
    history_append(&h, 1, entry.data, entry.len);
    assert_int_equal(identity_of(t, &h, 0).content, IDENTITY_UNUSED);
    data_tree_apply(t, &txn, NULL);
    history_reset(&h, 1);
    assert_int_equal(identity_of(t, &h, 0).content, IDENTITY_UNUSED);
    history_fini(&h);
    buf_fini(&entry);
    data_tree_free(t);
}

static void test_I5_a_leader_that_lacks_committed_data_is_recognised(void **state)
{
    (void)state;
    const struct origin origin = { 2, 0xaaa << 8 };
    const struct lineage unused = { true, { 0 }, 0 };
    const struct lineage begun = { true, origin, 2 };
    const struct lineage old = { true, { 0 }, 40 };
    const struct lineage silent = { 0 };
    assert_true(lineage_lacks(&unused, 0, ID_A));
    assert_true(lineage_lacks(&unused, 0, PARTIAL + 1));
    assert_true(lineage_lacks(&begun, 0, ID_B));
    assert_true(lineage_lacks(&begun, ID_A, PARTIAL + 40));
    assert_false(lineage_lacks(&begun, 0, ID_A));
    assert_false(lineage_lacks(&old, 0, ID_A));
    assert_false(lineage_lacks(&old, ID_A, PARTIAL + 40));
    assert_false(lineage_lacks(&unused, 0, 0));
    assert_false(lineage_lacks(&silent, 0, ID_A));

    struct buf text = BUF_EMPTY;
    lineage_print(&begun, &text);
    char *line = buf_take_str(&text);
    assert_string_equal(line, "\n#lineage=1,2,100000000000aaa,2");
    const struct lineage parsed = lineage_parse(slice_of_str(line));
    assert_int_equal(identity_of_origin(parsed.origin), ID_A);
    assert_int_equal(parsed.root_changes, 2);
    free(line);
}

static void test_verdicts(void **state)
{
    (void)state;
    const struct identity a = { ID_A, IDENTITY_DATA, 5 };
    const struct identity b = { ID_B, IDENTITY_DATA, 9 };
    const struct identity emptied_a = { ID_A, IDENTITY_EMPTY, 9 };
    const struct identity emptied_b = { ID_B, IDENTITY_EMPTY, 9 };
    const struct identity unknown = { 0, IDENTITY_DATA, 9 };
    const struct identity emptied_unknown = { 0, IDENTITY_EMPTY, 9 };
    const struct identity behind = { 0, IDENTITY_UNUSED, 1 };
    const struct identity ahead = { 0, IDENTITY_UNUSED, 9 };
    const struct identity partial = { PARTIAL + 4, IDENTITY_DATA, 5 };
    const struct identity silent = { 0 };
    const struct {
        const struct identity *own, *other;
        enum identity_verdict verdict, reverse;
    } cases[] = {
        { &a, &b, IDENTITY_CONFLICT, IDENTITY_CONFLICT },
        { &a, &emptied_b, IDENTITY_PREVAIL, IDENTITY_YIELD },
        { &a, &ahead, IDENTITY_PREVAIL, IDENTITY_YIELD },
        { &a, &emptied_a, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
        { &a, &behind, IDENTITY_ACCEPT, IDENTITY_BEHIND },
        { &partial, &behind, IDENTITY_ACCEPT, IDENTITY_BEHIND },
        { &partial, &ahead, IDENTITY_PREVAIL, IDENTITY_YIELD },
        { &partial, &a, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
        { &a, &unknown, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
        { &a, &emptied_unknown, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
        { &a, &silent, IDENTITY_ACCEPT, IDENTITY_BEHIND },
        { &ahead, &unknown, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
        { &emptied_a, &emptied_b, IDENTITY_ACCEPT, IDENTITY_ACCEPT },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(identity_compare(cases[i].own, cases[i].other, false), cases[i].verdict);
        assert_int_equal(identity_compare(cases[i].other, cases[i].own, false), cases[i].reverse);
    }
    assert_int_equal(identity_compare(&emptied_a, &emptied_b, true), IDENTITY_YIELD);
}

static void test_the_line_is_parsed_or_ignored(void **state)
{
    (void)state;
    struct buf text = BUF_EMPTY;
    buf_append_str(&text, "version=0");
    identity_print(&(struct identity){ ID_A, IDENTITY_DATA, 0x100000002 }, &text);
    char *line = buf_take_str(&text);
    assert_string_equal(line, "version=0\n#database=1,100000000000aaa,2,100000002");
    struct identity parsed = identity_parse(slice_of_str(line));
    free(line);
    assert_int_equal(parsed.id, ID_A);
    assert_int_equal(parsed.content, IDENTITY_DATA);
    assert_int_equal(parsed.zxid, 0x100000002);
    const char *const ignored[] = {
        "",
        "\n#database=1,",
        "\n#database=1,100000000000aaa,2",
        "\n#database=1,100000000000aaa,3,1",
        "\n#database=1,100000000000aaa,2,-1",
        "\n#database=1,100000000000aaa,2,1x",
        "\n#database=1,300000000000aaa,2,1",
        "\n#database=2,100000000000aaa,2,1",
    };
    for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++) {
        assert_int_equal(identity_parse(slice_of_str(ignored[i])).id, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_id_is_derived_from_the_first_znode),
        cmocka_unit_test(test_a_logged_write_counts_as_data),
        cmocka_unit_test(test_every_first_write_gives_an_id),
        cmocka_unit_test(test_pins_are_not_data),
        cmocka_unit_test(test_I5_a_leader_that_lacks_committed_data_is_recognised),
        cmocka_unit_test(test_verdicts),
        cmocka_unit_test(test_the_line_is_parsed_or_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
