/* SPDX-License-Identifier: Apache-2.0 */
/* Which delete `zkserver export --before-delete` takes for the beginning of a removal. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>

#include "common/proto/opcode.h"
#include "server/commands/removal.h"

enum { APP = 1, OPERATOR = 2, MANY = 30 };

struct world {
    struct data_tree *tree;
    struct removal_finder *finder;
    int64_t now_ms;
};

static int64_t run(struct world *w, int64_t session_id, int32_t type, union txn_body body)
{
    const struct txn txn = { .hdr = { session_id, 0, w->tree->last_zxid + 1, ++w->now_ms, type },
                             .body = body };
    removal_finder_take(w->finder, w->tree, &txn);
    data_tree_apply(w->tree, &txn, NULL);
    return txn.hdr.zxid;
}

static void create(struct world *w, int64_t session_id, const char *path, bool is_ephemeral)
{
    const struct create_txn op = { slice_of_str(path), SLICE_EMPTY, acl_open(), is_ephemeral, -1 };
    run(w, session_id, OP_CREATE, (union txn_body){ .create = op });
}

static void set(struct world *w, int64_t session_id, const char *path)
{
    run(w, session_id, OP_SET_DATA,
        (union txn_body){ .set_data = { slice_of_str(path), SLICE_EMPTY, 1 } });
}

static int64_t drop(struct world *w, int64_t session_id, const char *path)
{
    return run(w, session_id, OP_DELETE, (union txn_body){ .delete = { slice_of_str(path) } });
}

static const char *child(int number)
{
    static char path[16];
    snprintf(path, sizeof(path), "/app/%d", number);
    return path;
}

static void fill(struct world *w)
{
    create(w, APP, "/app", false);
    for (int i = 0; i < MANY; i++) {
        create(w, APP, child(i), false);
    }
}

/* Deletes the children from `first` up to `end`. After each, `writer` sets /app and takes a lock, unless it is 0. */
static int64_t drop_children(struct world *w, int first, int end, int64_t writer)
{
    int64_t zxid = w->tree->last_zxid + 1;
    for (int i = first; i < end; i++) {
        drop(w, OPERATOR, child(i));
        if (writer != 0) {
            set(w, writer, "/app");
            create(w, writer, "/app/lock", true);
            drop(w, writer, "/app/lock");
        }
    }
    return zxid;
}

static const struct removal *best(const struct world *w)
{
    return removal_find_best(w->finder, data_tree_find(w->tree, slice_of_str("/app")) != NULL);
}

static int set_up(void **state)
{
    static struct world w;
    w = (struct world){ data_tree_new(&(struct data_tree_config){ 0 }), removal_finder_new("/app"),
                        0 };
    fill(&w);
    *state = &w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    removal_finder_free(w->finder);
    data_tree_free(w->tree);
    return 0;
}

static void test_a_released_lock_is_no_removal(void **state)
{
    struct world *w = *state;
    create(w, OPERATOR, "/app/lock", true);
    drop(w, OPERATOR, "/app/lock");
    assert_null(best(w));
    int64_t zxid = drop_children(w, 0, MANY, APP);
    drop(w, OPERATOR, "/app");
    assert_int_equal(best(w)->zxid, zxid);
    assert_int_equal(best(w)->deleted_count, MANY + 1);
    assert_int_equal(best(w)->write_count, MANY);
}

static void test_a_delete_before_the_sessions_own_write_is_separate(void **state)
{
    struct world *w = *state;
    int64_t earlier = drop(w, OPERATOR, child(0));
    set(w, OPERATOR, child(1));
    int64_t zxid = drop_children(w, 1, MANY, 0);
    drop(w, OPERATOR, "/app");
    assert_int_equal(best(w)->zxid, zxid);
    assert_int_equal(removal_find_previous(w->finder, best(w))->zxid, earlier);
}

static void test_a_delete_before_a_pause_is_separate(void **state)
{
    struct world *w = *state;
    drop(w, OPERATOR, child(0));
    w->now_ms += 20000;
    drop(w, OPERATOR, child(1));
    set(w, APP, child(2));
    w->now_ms += 2000;
    int64_t zxid = drop(w, OPERATOR, child(2));
    w->now_ms += 5000; /* an election */
    drop_children(w, 3, MANY, 0);
    drop(w, OPERATOR, "/app");
    assert_int_equal(best(w)->zxid, zxid);
}

static void test_a_writer_on_the_same_mount_does_not_split_a_removal(void **state)
{
    struct world *w = *state;
    int64_t zxid = drop_children(w, 0, MANY, OPERATOR);
    drop(w, OPERATOR, "/app");
    assert_int_equal(best(w)->zxid, zxid);
    assert_int_equal(best(w)->deleted_count, MANY + 1);
}

static void test_a_queue_consumer_does_not_begin_a_removal_early(void **state)
{
    struct world *w = *state;
    int64_t recent = 0;
    for (int i = 0; i < 1000; i++) {
        create(w, APP, "/app/item", false);
        w->now_ms += 100;
        recent = i == 985 ? w->tree->last_zxid : recent;
        drop(w, OPERATOR, "/app/item");
    }
    int64_t zxid = drop_children(w, 0, MANY, 0);
    drop(w, OPERATOR, "/app");
    assert_in_range(best(w)->zxid, recent, zxid);
}

static void test_a_root_that_clients_create_again_does_not_hide_the_removal(void **state)
{
    struct world *w = *state;
    int64_t zxid = drop_children(w, 0, MANY, 0);
    drop(w, OPERATOR, "/app");
    create(w, APP, "/app", false);
    create(w, APP, "/app/item", false);
    int64_t later = drop(w, APP, "/app/item");
    assert_int_equal(best(w)->zxid, zxid);
    assert_int_equal(removal_find_later(w->finder)->zxid, later);
}

static void test_a_partial_removal_wins_over_one_that_was_undone(void **state)
{
    struct world *w = *state;
    drop_children(w, 0, MANY, 0);
    drop(w, OPERATOR, "/app");
    fill(w);
    w->now_ms += 20000;
    int64_t zxid = drop_children(w, 0, 3, 0);
    drop(w, APP, child(9));
    assert_int_equal(best(w)->zxid, zxid);
}

static void test_a_removal_that_reaches_into_a_gap_is_not_trusted(void **state)
{
    struct world *w = *state;
    removal_finder_take_gap(w->finder);
    drop_children(w, 0, MANY, 0);
    drop(w, OPERATOR, "/app");
    assert_true(best(w)->is_cut_short);

    w->now_ms += 20000;
    fill(w);
    assert_null(removal_find_best(w->finder, false));
    removal_finder_take_gap(w->finder);
    run(w, OPERATOR, OP_CREATE_SESSION, (union txn_body){ .create_session = { 1000 } });
    drop_children(w, 0, MANY, 0);
    drop(w, OPERATOR, "/app");
    assert_false(best(w)->is_cut_short);
}

static void test_a_removal_may_have_paused_across_the_end_of_a_gap(void **state)
{
    struct world *w = *state;
    removal_finder_take_gap(w->finder);
    run(w, APP, OP_CREATE_SESSION, (union txn_body){ .create_session = { 1000 } });
    w->now_ms += 3000;
    drop_children(w, 0, MANY, 0);
    assert_true(best(w)->is_cut_short);
}

static void test_a_script_may_use_a_session_for_each_delete(void **state)
{
    struct world *w = *state;
    int64_t earlier = drop(w, 100, child(0));
    set(w, APP, child(1));
    int64_t zxid = w->tree->last_zxid + 1;
    for (int i = 1; i < MANY; i++) {
        drop(w, 100 + i, child(i));
        w->now_ms += 1000;
    }
    assert_int_equal(best(w)->zxid, zxid);
    drop(w, OPERATOR, "/app");
    assert_int_equal(best(w)->zxid, zxid);
    assert_int_equal(best(w)->deleted_count, MANY);
    assert_int_equal(removal_find_previous(w->finder, best(w))->zxid, earlier);
    assert_null(removal_find_later(w->finder));
}

static void test_a_container_that_expires_afterwards_does_not_hide_the_removal(void **state)
{
    struct world *w = *state;
    int64_t zxid = drop_children(w, 0, MANY, 0);
    w->now_ms += 60000;
    run(w, 0, OP_DELETE_CONTAINER, (union txn_body){ .delete = { slice_of_str("/app") } });
    assert_int_equal(best(w)->zxid, zxid);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_released_lock_is_no_removal),
        TEST(test_a_delete_before_the_sessions_own_write_is_separate),
        TEST(test_a_delete_before_a_pause_is_separate),
        TEST(test_a_writer_on_the_same_mount_does_not_split_a_removal),
        TEST(test_a_queue_consumer_does_not_begin_a_removal_early),
        TEST(test_a_root_that_clients_create_again_does_not_hide_the_removal),
        TEST(test_a_partial_removal_wins_over_one_that_was_undone),
        TEST(test_a_removal_that_reaches_into_a_gap_is_not_trusted),
        TEST(test_a_removal_may_have_paused_across_the_end_of_a_gap),
        TEST(test_a_script_may_use_a_session_for_each_delete),
        TEST(test_a_container_that_expires_afterwards_does_not_hide_the_removal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
