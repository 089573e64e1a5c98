/* SPDX-License-Identifier: Apache-2.0 */
/* The history by itself: whatever the order of events, it knows what is next to be committed. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/core/history.h"

enum { RECENT_MAX = 3 };

/* What history_after finds by looking at every proposal. */
static void assert_next_commit_is_found(const struct history *h)
{
    assert_ptr_equal(h->uncommitted, history_after(h, h->committed_zxid));
}

static void append(struct history *h, int64_t zxid)
{
    history_append(h, zxid, "txn", 3);
    assert_next_commit_is_found(h);
}

static void commit(struct history *h, int64_t zxid)
{
    history_commit(h, zxid);
    assert_next_commit_is_found(h);
}

static int64_t deliver_all(struct history *h)
{
    struct proposal *p;
    int64_t last = 0;
    while ((p = history_next(h)) != NULL) {
        last = p->zxid;
    }
    history_settle(h);
    assert_next_commit_is_found(h);
    return last;
}

static void test_commits_step_by_step(void **state)
{
    (void)state;
    struct history h;
    history_init(&h, 10, RECENT_MAX);
    assert_null(h.uncommitted);
    for (int64_t zxid = 11; zxid <= 20; zxid++) {
        append(&h, zxid);
    }
    commit(&h, 12);
    assert_int_equal(h.uncommitted->zxid, 13);
    commit(&h, 11); /* late, and nothing new */
    assert_int_equal(h.uncommitted->zxid, 13);
    history_synced(&h, 11);
    assert_int_equal(deliver_all(&h), 11); /* 12 is committed, but not in the own log */
    history_synced(&h, 20);
    commit(&h, 20);
    assert_null(h.uncommitted);
    assert_int_equal(deliver_all(&h), 20);
    history_fini(&h);
}

/* A follower may hear of a commit before it has the proposal. */
static void test_committed_before_it_is_logged(void **state)
{
    (void)state;
    struct history h;
    history_init(&h, 10, RECENT_MAX);
    commit(&h, 12);
    append(&h, 11);
    append(&h, 12);
    assert_null(h.uncommitted);
    append(&h, 13);
    assert_int_equal(h.uncommitted->zxid, 13);
    history_fini(&h);
}

static void test_what_is_cut_is_not_committed(void **state)
{
    (void)state;
    struct history h;
    history_init(&h, 10, RECENT_MAX);
    for (int64_t zxid = 11; zxid <= 16; zxid++) {
        append(&h, zxid);
    }
    commit(&h, 12);
    history_truncate(&h, 14);
    assert_next_commit_is_found(&h);
    assert_int_equal(h.uncommitted->zxid, 13);
    history_truncate(&h, 12);
    assert_next_commit_is_found(&h);
    assert_null(h.uncommitted);
    append(&h, 21);
    assert_int_equal(h.uncommitted->zxid, 21);
    history_truncate(&h, 9); /* below what it begins with: everything is forgotten */
    assert_null(h.uncommitted);
    history_fini(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commits_step_by_step),
        cmocka_unit_test(test_committed_before_it_is_logged),
        cmocka_unit_test(test_what_is_cut_is_not_committed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
