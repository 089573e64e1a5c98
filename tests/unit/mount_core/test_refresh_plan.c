/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/refresh_plan.h"

enum { NOW_MS = 100000 };

/* "names data stat acl", of what is due. */
static const char *reads_of(struct refresh_plan d)
{
    static char text[32];
    text[0] = '\0';
    strcat(text, d.children ? "names " : "");
    strcat(text, d.value ? "data " : "");
    strcat(text, d.stat ? "stat " : "");
    strcat(text, d.perms ? "acl " : "");
    return text;
}

static struct inode_table table;
static struct inode *file, *dir;

/* A file of ten bytes and a directory, both known, watched, and looked at by the kernel. */
static int set_up(void **state)
{
    (void)state;
    const struct Stat stat = { .czxid = 5, .mzxid = 6, .dataLength = 10 };
    inode_table_init(&table, 1);
    file = inode_add(&table, table.root, "/file", INODE_FILE);
    dir = inode_add(&table, table.root, "/dir", INODE_DIR);
    for (struct inode *const *i = (struct inode *const[]){ file, dir, NULL }; *i; i++) {
        (*i)->nlookup = 1;
        (*i)->watch.own = WATCH_BOTH;
        (*i)->stat_known = (*i)->perms_known = true;
        inode_set_stat(&table, *i, &stat);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    inode_table_fini(&table);
    return 0;
}

static void test_first_look(void **state)
{
    (void)state;
    struct inode *new = inode_add(&table, table.root, "/new", INODE_UNKNOWN);
    assert_string_equal(reads_of(refresh_plan_at_first(new)), "names data acl ");
    assert_string_equal(reads_of(refresh_plan_at_first(file)), "data ");
    file->watch.own = WATCH_DATA;
    assert_string_equal(reads_of(refresh_plan_at_first(file)), "names data ");
    file->stat.ephemeralOwner = 7; /* it can have no children */
    assert_string_equal(reads_of(refresh_plan_at_first(file)), "data ");
}

static void test_what_an_answer_leads_to(void **state)
{
    (void)state;
    struct inode *listed = inode_add(&table, table.root, "/new", INODE_UNKNOWN);
    assert_string_equal(reads_of(refresh_plan_after_answer(listed)), ""); /* of no use to anybody */
    listed->nlookup = 1;
    assert_string_equal(reads_of(refresh_plan_after_answer(listed)), "names data ");
    assert_string_equal(reads_of(refresh_plan_after_answer(dir)), "");
    assert_string_equal(reads_of(refresh_plan_after_answer(file)), "");
}

static const char *after_watch(struct inode *inode, enum refresh_trigger trigger)
{
    return reads_of(refresh_plan_after_watch(inode, trigger, NOW_MS));
}

static void test_file_changes(void **state)
{
    (void)state;
    assert_string_equal(after_watch(file, REFRESH_DATA_SET), "data ");
    assert_int_equal(file->watch.own, WATCH_CHILDREN);
    file->stat.dataLength = REFRESH_EAGER_BYTES + 1;
    assert_string_equal(after_watch(file, REFRESH_DATA_SET), "stat ");
    assert_string_equal(after_watch(file, REFRESH_DELETED), "data "); /* or it is back already */
    inode_need_local(file)->writing = 1;
    assert_string_equal(after_watch(file, REFRESH_DATA_SET), "");
    inode_need_local(file)->writing = 0;
    file->nlookup = 0;
    assert_string_equal(after_watch(file, REFRESH_DATA_SET), "");
}

/* Whose names were read behind txn 6. */
static const char *after_look(struct inode *inode, enum watch_own own, const struct Stat *now)
{
    inode->dir.listed_pzxid = 6;
    inode->watch.own = (uint8_t)own;
    return reads_of(refresh_plan_after_stat(inode, now, NOW_MS));
}

static void test_what_no_watch_has_told_of(void **state)
{
    (void)state;
    const struct Stat same = { .czxid = 5, .mzxid = 6, .pzxid = 6 };
    const struct Stat set = { .czxid = 5, .mzxid = 7, .pzxid = 6 };
    const struct Stat granted = { .czxid = 5, .mzxid = 6, .pzxid = 6, .aversion = 1 };
    const struct Stat listed = { .czxid = 5, .mzxid = 6, .pzxid = 7 };
    assert_string_equal(after_look(file, WATCH_BOTH, &same), "");
    assert_string_equal(after_look(file, WATCH_BOTH, &set), "data ");
    assert_string_equal(after_look(file, WATCH_BOTH, &granted), "data ");
    assert_string_equal(after_look(file, WATCH_BOTH, NULL), "data ");  /* it may have gone */
    assert_string_equal(after_look(file, WATCH_NONE, &same), "data "); /* it may be read again */
    assert_string_equal(after_look(file, WATCH_NONE, NULL), "");
    inode_need_local(file)->writing = 1;
    assert_string_equal(after_look(file, WATCH_BOTH, &set), "");
    inode_need_local(file)->writing = 0;
    assert_string_equal(after_look(dir, WATCH_BOTH, &listed), "names ");
    assert_string_equal(after_look(dir, WATCH_DATA, &listed), ""); /* nobody keeps them */
    assert_string_equal(after_look(dir, WATCH_BOTH, &same), "");
}

static void test_root_comes_back(void **state)
{
    (void)state;
    table.root->nlookup = 1;
    assert_string_equal(after_watch(table.root, REFRESH_CREATED), "names data ");
    assert_string_equal(after_watch(dir, REFRESH_CREATED), "data ");
}

static int delay_of(int64_t since_ms)
{
    dir->watch.own = WATCH_BOTH;
    dir->dir.listed_ms = NOW_MS - since_ms;
    const struct refresh_plan plan =
        refresh_plan_after_watch(dir, REFRESH_CHILDREN_CHANGED, NOW_MS);
    assert_string_equal(reads_of(plan), "names ");
    assert_int_equal(plan.is_of_names, plan.children_delay_ms == 0);
    return plan.children_delay_ms;
}

static void test_names_are_read_more_seldom_where_much_goes_on(void **state)
{
    (void)state;
    struct listing many = { .count = 10000 };
    assert_int_equal(delay_of(0), 0);
    assert_false(refresh_plan_note_own_change(dir, NOW_MS));
    assert_true(refresh_plan_note_own_change(dir, NOW_MS + REFRESH_RUN_MS - 1));
    assert_int_equal(delay_of(5), REFRESH_RUN_MS - 5);
    dir->dir.listing = &many;
    assert_int_equal(delay_of(50), 150);
    assert_int_equal(delay_of(200), 0);
    many.is_lock_traffic = true;
    assert_int_equal(delay_of(200), 800);
    dir->dir.listing = NULL;
}

static void test_new_session(void **state)
{
    (void)state;
    assert_string_equal(reads_of(refresh_plan_after_session(file)), "");
    watch_totals_new_session(&table.watches);
    assert_false(watch_has_data(file->watch));
    assert_string_equal(reads_of(refresh_plan_after_session(file)), "names stat ");
    assert_string_equal(reads_of(refresh_plan_after_session(dir)), "data acl ");
    watch_state_step(&file->watch, WATCH_DATA_KNOWN);
    assert_string_equal(reads_of(refresh_plan_after_session(file)), "names ");
    assert_int_equal(table.watches.data, 1);
}

static void test_own_change(void **state)
{
    (void)state;
    assert_string_equal(reads_of(refresh_plan_after_own_change(file)), "");
    watch_state_step(&file->watch, WATCH_DATA_FIRED);
    assert_string_equal(reads_of(refresh_plan_after_own_change(file)), "data ");
    inode_need_local(file)->writing = 1; /* its answer comes first */
    assert_string_equal(reads_of(refresh_plan_after_own_change(file)), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_first_look, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_an_answer_leads_to, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_file_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_no_watch_has_told_of, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_root_comes_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_names_are_read_more_seldom_where_much_goes_on, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_new_session, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_own_change, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
