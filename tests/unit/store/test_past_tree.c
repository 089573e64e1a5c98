/* SPDX-License-Identifier: Apache-2.0 */
/* Random histories whose snapshots are written as Apache's server does: znode by znode, while txns change the tree. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/prng.h"
#include "server/commands/point_text.h"
#include "server/store/past_tree.h"
#include "server/store/snapshot_tree.h"
#include "tests/lib/log_fixture.h"

#define DIR "/d/version-2"

enum { SEEDS = 40, TXNS = 60, SNAPSHOT_EVERY = 20, PATHS = 8, TXN_MS = 10, START_MS = 1000 };

/* In pre-order. */
static const char *const paths[PATHS] = { "",       "/t",   "/t/a",   "/t/a/x",
                                          "/t/a/y", "/t/b", "/t/b/x", "/t/b/x/z" };
static const int parents[PATHS] = { -1, 0, 1, 2, 2, 1, 5, 6 };

struct world {
    struct fake_fs *fs;
    struct prng rng;
    bool has_digests;
    struct data_tree *tree;
    struct txnlog *log;
    int count;
    int64_t zxids[TXNS];
    char *states[TXNS];
};

static struct znode *find(const struct data_tree *t, int path)
{
    return data_tree_find(t, slice_of_str(paths[path]));
}

static char *describe(const struct data_tree *t)
{
    struct buf text = BUF_EMPTY;
    for (int i = 1; i < PATHS; i++) {
        const struct znode *n = find(t, i);
        if (n) {
            buf_printf(&text, "%s=%.*s creations=%d acl=%d; ", paths[i], (int)n->data_len,
                       (const char *)znode_data(n).data, (int)n->stat.cversion,
                       (int)data_tree_acl(t, n).raw.data[3]);
        }
    }
    return buf_take_str(&text);
}

/* Applies a random op that succeeds, and appends it to a multi. */
static void add_op(struct world *w, struct txn_header hdr, struct buf *multi)
{
    int path;
    do {
        path = 1 + (int)prng_below(&w->rng, PATHS - 1);
    } while (!find(w->tree, parents[path]));
    const struct znode *n = find(w->tree, path);
    struct buf acl = BUF_EMPTY;
    acl_encode(&acl, &(struct acl){ 1 + (int32_t)prng_below(&w->rng, 31), slice_of_str("world"),
                                    slice_of_str("anyone") });
    const struct vec list = { 1, { acl.data, (int32_t)acl.len } };
    const uint8_t letter = (uint8_t)('a' + prng_below(&w->rng, 26));
    const struct slice data = { &letter, 1 };
    const struct slice name = slice_of_str(paths[path]);
    struct txn op = { .hdr = hdr };
    if (!n) {
        op.hdr.type = OP_CREATE;
        op.body.create = (struct create_txn){ name, data, list, false,
                                              find(w->tree, parents[path])->stat.cversion + 1 };
    } else if (!n->first_child && prng_below(&w->rng, 4) > 0) {
        op.hdr.type = OP_DELETE;
        op.body.delete.path = name;
    } else if (prng_below(&w->rng, 2)) {
        op.hdr.type = OP_SET_DATA;
        op.body.set_data = (struct set_data_txn){ name, data, n->stat.version + 1 };
    } else {
        op.hdr.type = OP_SET_ACL;
        op.body.set_acl = (struct set_acl_txn){ name, list, n->stat.aversion + 1 };
    }
    data_tree_apply(w->tree, &op, NULL);
    struct buf body = BUF_EMPTY;
    txn_body_encode(&body, op.hdr.type, &op.body);
    sub_txn_encode(multi, &(struct sub_txn){ op.hdr.type, { body.data, (int32_t)body.len } });
    buf_fini(&body);
    buf_fini(&acl);
}

/* Such txns change nothing, like createSession: the digest misses a lost change that is overwritten at once. */
static bool begins_epoch(int64_t zxid)
{
    return (uint32_t)zxid <= 2;
}

static void add_txn(struct world *w)
{
    int64_t last = w->tree->last_zxid;
    int64_t zxid = prng_below(&w->rng, 12) == 0 ? (((last >> 32) + 1) << 32) + 1 : last + 1;
    struct txn txn = { .hdr = { 0x1000, 1, zxid, START_MS + w->count * TXN_MS, OP_MULTI } };
    struct buf ops = BUF_EMPTY;
    struct buf entry = BUF_EMPTY;
    int32_t op_count = begins_epoch(zxid) ? 0 : 1 + (int32_t)prng_below(&w->rng, 4);
    for (int32_t i = 0; i < op_count; i++) {
        add_op(w, txn.hdr, &ops);
    }
    txn.body.multi.txns = (struct vec){ op_count, { ops.data, (int32_t)ops.len } };
    txn.has_digest = w->has_digests;
    txn.digest = (struct txn_digest){ TXN_DIGEST_VERSION, (int64_t)w->tree->digest };
    if (zxid != last + 1 && prng_below(&w->rng, 2)) { /* a failed write has no digest */
        txn = (struct txn){ .hdr = txn.hdr };
        txn.hdr.type = OP_ERROR;
    }
    txn_encode(&entry, &txn);
    if (zxid != last + 1) {
        assert_int_equal(txnlog_roll(w->log), 0);
    }
    assert_int_equal(txnlog_append(w->log, zxid, entry.data, entry.len), 0);
    w->tree->last_zxid = zxid;
    w->zxids[w->count] = zxid;
    w->states[w->count++] = describe(w->tree);
    buf_fini(&entry);
    buf_fini(&ops);
}

/* The file's trailer names its first zxid, so that only its content shows that it is fuzzy. */
static void write_fuzzy_snapshot(struct world *w)
{
    struct data_tree *copy = data_tree_new(&(struct data_tree_config){ 0 });
    int64_t zxid = w->tree->last_zxid;
    bool is_listed[PATHS] = { true };
    assert_int_equal(txnlog_roll(w->log), 0);
    data_tree_clear(copy);
    for (int i = 0; i < PATHS; i++) {
        for (uint64_t txns = prng_below(&w->rng, 3); txns > 0; txns--) {
            add_txn(w);
        }
        const struct znode *n = is_listed[i] ? find(w->tree, i) : NULL;
        if (n) {
            int64_t acl_id = acl_table_ref(&copy->acls, data_tree_acl(w->tree, n));
            assert_true(
                data_tree_load_node(copy, slice_of_str(paths[i]), znode_data(n), acl_id, &n->stat));
        }
        for (int child = i + 1; n && child < PATHS; child++) {
            is_listed[child] |= parents[child] == i && find(w->tree, child);
        }
    }
    assert_true(data_tree_load_done(copy, zxid));
    assert_int_equal(snapshot_write_tree(fake_fs_ops(w->fs), DIR, copy, NULL, 0), 0);
    data_tree_free(copy);
}

static void world_init(struct world *w, uint64_t seed, bool has_digests)
{
    *w = (struct world){ .fs = fake_fs_new(), .has_digests = has_digests };
    prng_init(&w->rng, seed);
    fake_fs_make_dir(w->fs, "/d");
    fake_fs_make_dir(w->fs, DIR);
    w->tree = data_tree_new(&(struct data_tree_config){ 0 });
    assert_int_equal(snapshot_write_tree(fake_fs_ops(w->fs), DIR, w->tree, NULL, 0), 0);
    w->log = txnlog_new(fake_fs_ops(w->fs), DIR, &fixture_log_options, 0);
    while (w->count < TXNS) {
        if (w->count > 0 && w->count % SNAPSHOT_EVERY == 0) {
            write_fuzzy_snapshot(w);
        }
        add_txn(w);
    }
    assert_int_equal(txnlog_roll(w->log), 0);
    txnlog_free(w->log);
    data_tree_free(w->tree);
}

static void world_fini(struct world *w)
{
    for (int i = 0; i < TXNS; i++) {
        free(w->states[i]);
    }
    fake_fs_free(w->fs);
}

/* Returns the result of past_tree_load. Success must give the state after this txn. */
static int load(const struct world *w, struct point at, int txn)
{
    char dir[] = DIR;
    const struct replay_options options = { .fs = fake_fs_ops(w->fs),
                                            .files = { dir, dir, .frame_bytes_max = 1024 },
                                            .now_ms = 10 * START_MS };
    struct replay r;
    struct past_tree past;
    assert_int_equal(replay_init(&r, &options), 0);
    int rc = past_tree_load(&r, at, "/t", &past);
    if (rc == 0) {
        char *state = describe(r.tree);
        assert_int_equal(past.zxid, w->zxids[txn]);
        assert_string_equal(state, w->states[txn]);
        free(state);
    }
    replay_fini(&r);
    return rc;
}

static int load_zxid(const struct world *w, int txn)
{
    return load(w, (struct point){ POINT_ZXID, w->zxids[txn] }, txn);
}

static int load_time(const struct world *w, int txn)
{
    return load(w, (struct point){ POINT_TIME, START_MS + txn * TXN_MS + txn % 2 * 9 }, txn);
}

static void test_every_point_is_exact_or_refused(void **state)
{
    (void)state;
    int refused[2] = { 0, 0 };
    for (int seed = 0; seed < 2 * SEEDS; seed++) {
        struct world w;
        world_init(&w, (uint64_t)seed, seed % 2);
        for (int txn = 0; txn < TXNS; txn++) {
            assert_int_equal(seed % 4 < 2 ? load_zxid(&w, txn) : load_time(&w, txn), 0);
        }
        /* Now the oldest snapshot is fuzzy, over at most 2 * PATHS txns. */
        fake_fs_remove(w.fs, DIR "/snapshot.0");
        for (int txn = 0; txn < TXNS; txn++) {
            int rc = load_zxid(&w, txn);
            assert_true(rc == 0 || (rc == -ERANGE && txn < SNAPSHOT_EVERY + 2 * PATHS));
            refused[seed % 2] += rc != 0 && txn >= SNAPSHOT_EVERY;
        }
        world_fini(&w);
    }
    assert_true(refused[0] > SEEDS && refused[1] > SEEDS);
}

/* If the next file begins an epoch, only the digest shows the gap. */
static void test_a_point_in_a_missing_log_file_is_refused(void **state)
{
    (void)state;
    int between_epochs = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
        struct world w;
        struct version_list logs;
        world_init(&w, (uint64_t)seed, true);
        assert_int_equal(version_list_read(fake_fs_ops(w.fs), DIR, VERSION_LOG, &logs), 0);
        const struct version_file *lost = &logs.files[1];
        char *path = fs_join(DIR, lost->name);
        fake_fs_remove(w.fs, path);
        between_epochs += (uint32_t)lost[1].zxid == 1;
        for (int txn = 0; w.zxids[txn] < lost[1].zxid; txn++) {
            if (w.zxids[txn] >= lost->zxid && !begins_epoch(w.zxids[txn])) {
                assert_int_not_equal(load_time(&w, txn), 0);
            } else if (w.zxids[txn] < lost->zxid && txn < SNAPSHOT_EVERY) {
                assert_int_equal(load_zxid(&w, txn), 0);
            }
        }
        for (int txn = 0; txn < TXNS; txn++) {
            load_zxid(&w, txn);
        }
        free(path);
        version_list_fini(&logs);
        world_fini(&w);
    }
    assert_true(between_epochs > 0);
}

static void apply(struct data_tree *t, int64_t zxid, int32_t type, union txn_body body)
{
    data_tree_apply(t, &(struct txn){ .hdr = { .zxid = zxid, .type = type }, .body = body }, NULL);
}

static void test_L6_delete_of_a_znode_that_has_later_children(void **state)
{
    (void)state;
    struct data_tree *t = data_tree_new(&(struct data_tree_config){ 0 });
    for (int i = 1; i <= 4; i++) {
        const struct create_txn create = { slice_of_str(paths[i]), SLICE_EMPTY, acl_open(), false,
                                           -1 };
        apply(t, 10 + i, OP_CREATE, (union txn_body){ .create = create });
    }
    const union txn_body delete = { .delete = { slice_of_str("/t") } };
    apply(t, 20, OP_DELETE, delete);
    assert_non_null(find(t, 4));
    t->last_zxid = 4; /* the snapshot's name */
    apply(t, 5, OP_DELETE, delete);
    assert_null(find(t, 1));
    assert_int_equal(data_tree_count(t), 4);
    data_tree_free(t);
}

static void test_the_ends_of_the_history(void **state)
{
    (void)state;
    struct world w;
    world_init(&w, 1, true);
    const int last = TXNS - 1;
    assert_int_equal(load(&w, (struct point){ POINT_NONE, 0 }, last), 0);
    assert_int_equal(load(&w, (struct point){ POINT_TIME, 10 * START_MS }, last), 0);
    assert_int_equal(load(&w, (struct point){ POINT_TIME, 10 * START_MS + 1 }, last), -ERANGE);
    assert_int_equal(load(&w, (struct point){ POINT_ZXID, w.zxids[last] + 1 }, last), -ERANGE);
    assert_int_equal(load(&w, (struct point){ POINT_TIME, START_MS - 1 }, 0), -ERANGE);
    world_fini(&w);
}

static void test_points_as_text(void **state)
{
    (void)state;
    const int64_t noon = 1769860800000; /* 2026-01-31T12:00:00Z */
    const struct {
        const char *text;
        struct point point;
    } good[] = {
        { "0x10000001f", { POINT_ZXID, 0x10000001f } },
        { "010", { POINT_ZXID, 10 } },
        { "10m", { POINT_TIME, noon - 600000 } },
        { "2d", { POINT_TIME, noon - 172800000 } },
        { "2026-01-31T12:00:00.123Z", { POINT_TIME, noon + 123 } },
        { "2026-01-31 12:00:00,5 UTC", { POINT_TIME, noon + 500 } },
        { "2026-01-31T06:30-05:30", { POINT_TIME, noon } },
        { "2026-01-31 13:00", { POINT_TIME, noon } },
        { "2026-01-31", { POINT_TIME, noon - 13 * 3600000 } },
        { "4294967298", { POINT_ZXID, 0x100000002 } },
        { "1717986918405", { POINT_ZXID, 0x19000000005 } },
        { "10min", { POINT_TIME, noon - 600000 } },
        { "1h30m", { POINT_TIME, noon - 5400000 } },
        { "90s", { POINT_TIME, noon - 90000 } },
        { "@1769860800", { POINT_TIME, noon } },
        { "@1769860800.123456789", { POINT_TIME, noon + 123 } },
        { "Sat Jan 31 12:00:00 UTC 2026", { POINT_TIME, noon } },
        { "Sat Jan 31 13:00:00 CET 2026\n", { POINT_TIME, noon } },
        { "Sat Jan 31 01:00:00 PM CET 2026", { POINT_TIME, noon } },
        { "Sat 31 Jan 2026 12:00:00 AM UTC", { POINT_TIME, noon - 12 * 3600000 } },
        { "Sat 31 Jan 13:00:00 CET 2026", { POINT_TIME, noon } },
        { "Sun Feb  1 13:00:00 CET 2026", { POINT_TIME, noon + 86400000 } },
        { "Saturday 31 January 2026 01:00:00 PM CET", { POINT_TIME, noon } },
        { "Saturday, 31 January, 2026 01:00:00 PM CET", { POINT_TIME, noon } },
        { "2026-01-31T13:00:00 CET", { POINT_TIME, noon } },
        { "Sat Jan 31 15:00:00 +03 2026", { POINT_TIME, noon } },
        { "Sat, 31 Jan 2026 07:00:00 -0500", { POINT_TIME, noon } },
        { "Sat 2026-01-31 13:00:00 CET", { POINT_TIME, noon } },
        { "2026-01-31 13:00:00.123456789+01:00", { POINT_TIME, noon + 123 } },
        { "Sun Oct 25 02:30:00 CEST 2026", { POINT_TIME, 1792888200000 } },
        { "Sun Oct 25 02:30:00 CET 2026", { POINT_TIME, 1792891800000 } },
    };
    const char *const bad[] = { "",
                                "0x",
                                "-1",
                                "1f",
                                "10M",
                                "1h30",
                                "500ms",
                                "1mo",
                                "1.5h",
                                "2 days ago",
                                "2026-01-31 13",
                                "2026-01-31 13:00.5",
                                "2026-01-31 13:00 PM",
                                "Jan 31 12:00 UTC 26",
                                "@",
                                "@1x",
                                "20260131",
                                "202601311200",
                                "20260131120000",
                                "1769860800",
                                "1769860800123",
                                "Sun Jan 31 12:00:00 UTC 2026",
                                "Sat Jan 31 12:00:00 PST 2026",
                                "Jan 31 12:00",
                                "99999999999d",
                                "2026-02-30",
                                "0x8000000000000000",
                                "12:00",
                                "2026-03-29 02:30",
                                "2026-01-31T12:00Zx" };
    struct point point;
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        if (point_parse(good[i].text, noon, &point)) {
            fail_msg("refused: %s", good[i].text);
        }
        assert_int_equal(point.kind, good[i].point.kind);
        assert_int_equal(point.value, good[i].point.value);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        if (!point_parse(bad[i], noon, &point)) {
            fail_msg("accepted: %s", bad[i]);
        }
    }
}

int main(void)
{
    log_set_level(LOG_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_point_is_exact_or_refused),
        cmocka_unit_test(test_a_point_in_a_missing_log_file_is_refused),
        cmocka_unit_test(test_L6_delete_of_a_znode_that_has_later_children),
        cmocka_unit_test(test_the_ends_of_the_history),
        cmocka_unit_test(test_points_as_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
