/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

static struct inode_table table;

static int set_up(void **state)
{
    (void)state;
    inode_table_init(&table, 7);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    inode_table_fini(&table);
    return 0;
}

/* Adds a node and lets the kernel remember it. */
static struct inode *add_known(struct inode *parent, const char *path, enum inode_kind kind)
{
    struct inode *inode = inode_add(&table, parent, path, kind);
    inode->nlookup = 1;
    return inode;
}

static void test_found_by_number_path_and_name(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    struct inode *file = add_known(dir, "/a/b", INODE_FILE);
    assert_int_equal(table.root->ino, INODE_ROOT);
    assert_ptr_equal(inode_find(&table, file->ino), file);
    assert_ptr_equal(inode_find_path(&table, "/a/b"), file);
    assert_ptr_equal(inode_find_child(&table, table.root, "a"), dir);
    assert_null(inode_find_child(&table, dir, "a"));
    assert_string_equal(inode_name(file), "b");
}

static void test_numbers_are_not_used_twice(void **state)
{
    (void)state;
    uint64_t last = table.root->ino;
    for (int i = 0; i < 100; i++) {
        struct inode *inode = add_known(table.root, "/again", INODE_FILE);
        assert_true(inode->ino > last);
        last = inode->ino;
        inode_kill(&table, inode);
        assert_null(inode_find_path(&table, "/again"));
        assert_ptr_equal(inode_find(&table, last), inode);
        inode_forget(&table, inode, 1);
        assert_null(inode_find(&table, last));
    }
    assert_int_equal(table.count, 1);
}

static void test_everything_below_dies_with_a_directory(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    struct inode *sub = add_known(dir, "/a/s", INODE_DIR);
    struct inode *file = add_known(sub, "/a/s/f", INODE_FILE);
    assert_int_equal(table.root->dir.subdirs, 1);
    inode_kill(&table, dir);
    assert_true(dir->dead);
    assert_true(sub->dead);
    assert_true(file->dead);
    assert_int_equal(table.root->dir.subdirs, 0);
    assert_null(inode_find_path(&table, "/a/s/f"));
}

static void test_ancestors_stay_while_something_hangs_below(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    struct inode *file = add_known(dir, "/a/f", INODE_FILE);
    uint64_t ino = dir->ino;
    inode_forget(&table, dir, 1);
    assert_ptr_equal(inode_find(&table, ino), dir);
    inode_forget(&table, file, 1);
    assert_null(inode_find(&table, ino));
    assert_int_equal(table.count, 1);
}

static void test_a_child_is_found_or_made(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    assert_ptr_equal(inode_get_child(&table, table.root, "a", INODE_FILE), dir);
    assert_int_equal(dir->kind, INODE_DIR);
    const struct inode *made = inode_get_child(&table, dir, "b", INODE_FILE);
    assert_int_equal(made->kind, INODE_FILE);
    assert_ptr_equal(inode_find_path(&table, "/a/b"), made);
}

static void test_children_are_kept_while_their_directory_is_armed(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    dir->watch.below = WATCH_ARMED;
    struct inode *child = inode_add(&table, dir, "/a/c", INODE_FILE);
    uint64_t ino = child->ino;
    inode_reap(&table, child);
    assert_ptr_equal(inode_find(&table, ino), child);
    assert_true(inode_is_needed(child));
    inode_forget(&table, dir, 1);
    assert_null(inode_find(&table, ino));
    assert_int_equal(table.count, 1);
}

static void test_children_of_a_partly_watched_directory_are_not_kept(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    dir->watch.below = WATCH_ARMED_MANY;
    inode_reap(&table, inode_add(&table, dir, "/a/c", INODE_FILE));
    assert_null(inode_find_path(&table, "/a/c"));
}

static void test_move_takes_what_is_below_along(void **state)
{
    (void)state;
    struct inode *from = add_known(table.root, "/a", INODE_DIR);
    struct inode *to = add_known(table.root, "/b", INODE_DIR);
    struct inode *sub = add_known(from, "/a/s", INODE_DIR);
    struct inode *file = add_known(sub, "/a/s/f", INODE_FILE);
    inode_move(&table, sub, to, "/b/t");
    assert_ptr_equal(inode_find_path(&table, "/b/t/f"), file);
    assert_null(inode_find_path(&table, "/a/s/f"));
    assert_int_equal(from->dir.subdirs, 0);
    assert_int_equal(to->dir.subdirs, 1);
}

static void test_exchange(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    struct inode *one = add_known(table.root, "/one", INODE_FILE);
    struct inode *two = add_known(dir, "/a/two", INODE_FILE);
    inode_exchange(&table, one, two);
    assert_ptr_equal(inode_find_path(&table, "/one"), two);
    assert_ptr_equal(inode_find_path(&table, "/a/two"), one);
    assert_ptr_equal(one->parent, dir);
    assert_ptr_equal(two->parent, table.root);
}

/* What the inode has left at the server: "path data children;" for each of those that were freed. */
static void expect_dropped(const char *expected)
{
    char text[128] = "";
    for (struct list *l = list_pop_front(&table.dropped); l; l = list_pop_front(&table.dropped)) {
        struct dropped_watch *d = list_entry(l, struct dropped_watch, link);
        size_t used = strlen(text);
        snprintf(text + used, sizeof(text) - used, "%s%s%s;", d->path, d->data ? " data" : "",
                 d->children ? " kids" : "");
        dropped_watch_free(&table, d);
    }
    assert_string_equal(text, expected);
}

static void test_watches_of_freed_inodes_are_told(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/d", INODE_DIR);
    struct inode *armed = inode_add(&table, dir, "/d/armed", INODE_FILE);
    struct inode *gone = add_known(table.root, "/gone", INODE_FILE);
    struct inode *unwatched = add_known(table.root, "/unwatched", INODE_FILE);
    dir->watch = (struct watch_state){ .own = WATCH_BOTH, .below = WATCH_ARMED };
    armed->watch.own = WATCH_DATA;
    gone->watch.own = WATCH_BOTH;
    inode_kill(&table, gone); /* its watches have fired */
    inode_forget(&table, gone, 1);
    inode_forget(&table, unwatched, 1);
    expect_dropped("");
    inode_forget(&table, dir, 1);
    expect_dropped("/d/armed data;/d data kids;");
}

static void test_control_inodes_leave_paths_to_znodes(void **state)
{
    (void)state;
    struct inode *control = add_known(table.root, "/.zk", INODE_CONTROL_DIR);
    struct inode *maker = add_known(control, "/.zk/ephemeral", INODE_CONTROL_EPHEMERAL);
    assert_null(inode_find_path(&table, "/.zk"));
    assert_ptr_equal(inode_find(&table, maker->ino), maker);
    struct inode *znode = add_known(table.root, "/.zk", INODE_UNKNOWN);
    assert_ptr_equal(inode_find_path(&table, "/.zk"), znode);
    assert_ptr_equal(inode_owner(maker), table.root);
    assert_true(inode_is_dir(maker) && inode_is_maker(maker) && !inode_is_maker(control));
    inode_kill(&table, table.root);
    assert_true(maker->dead);
}

static void test_dead_directory_is_freed_with_its_unused_children(void **state)
{
    (void)state;
    struct inode *dir = add_known(table.root, "/a", INODE_DIR);
    inode_add(&table, dir, "/a/b", INODE_UNKNOWN);
    inode_kill(&table, dir);
    inode_forget(&table, dir, 1);
    assert_int_equal(table.count, 1);
}

static void test_last_pin_of_a_replaced_inode_frees_its_unused_successor(void **state)
{
    (void)state;
    struct inode *old = inode_add(&table, table.root, "/a", INODE_UNKNOWN);
    inode_pin(old);
    inode_kill(&table, old);
    inode_add(&table, table.root, "/a", INODE_UNKNOWN);
    inode_unpin(&table, old);
    assert_int_equal(table.count, 1);
}

static void expect_entries_as_by_path(struct listing *names)
{
    for (size_t i = 0; i < names->count; i++) {
        assert_ptr_equal(inode_find_entry(&table, table.root, names, i),
                         inode_find_child(&table, table.root, names->names[i]));
    }
}

static void test_listing_never_recalls_a_wrong_inode(void **state)
{
    (void)state;
    struct listing *names = listing_new((const char *[]){ "b", "d", "f", "h", "x", "y" }, 6);
    struct inode *b = add_known(table.root, "/b", INODE_FILE);
    struct inode *d = add_known(table.root, "/d", INODE_FILE);
    struct inode *f = add_known(table.root, "/f", INODE_FILE);
    struct inode *h = add_known(table.root, "/h", INODE_FILE);
    struct inode *y = add_known(table.root, "/y", INODE_FILE);
    expect_entries_as_by_path(names);
    listing_remove(&names, "x");
    expect_entries_as_by_path(names);
    listing_add(&names, "a");
    expect_entries_as_by_path(names);
    listing_add(&names, "c"); /* it grows */
    expect_entries_as_by_path(names);
    inode_exchange(&table, b, d);
    expect_entries_as_by_path(names);
    inode_move(&table, y, table.root, "/a");
    expect_entries_as_by_path(names);
    inode_kill(&table, f);
    add_known(table.root, "/f", INODE_DIR);
    inode_forget(&table, h, 1);
    expect_entries_as_by_path(names);
    listing_unref(names);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_found_by_number_path_and_name),
        TEST(test_numbers_are_not_used_twice),
        TEST(test_everything_below_dies_with_a_directory),
        TEST(test_ancestors_stay_while_something_hangs_below),
        TEST(test_a_child_is_found_or_made),
        TEST(test_children_are_kept_while_their_directory_is_armed),
        TEST(test_children_of_a_partly_watched_directory_are_not_kept),
        TEST(test_move_takes_what_is_below_along),
        TEST(test_exchange),
        TEST(test_dead_directory_is_freed_with_its_unused_children),
        TEST(test_last_pin_of_a_replaced_inode_frees_its_unused_successor),
        TEST(test_listing_never_recalls_a_wrong_inode),
        TEST(test_watches_of_freed_inodes_are_told),
        TEST(test_control_inodes_leave_paths_to_znodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
