/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <sys/stat.h>

#include "ctl/core/dir_update.h"

/* Adds a directory if bytes is NULL. The entry belongs to user 7 and group 8. */
static void add(struct dir_value *d, const char *path, const char *bytes, int64_t mzxid,
                mode_t mode)
{
    struct dir_entry *e = dir_value_add(d, path, !bytes);
    buf_append_str(&e->bytes, bytes ? bytes : "");
    e->mzxid = mzxid;
    e->protection = (struct protection){ .mode = mode, .user = 7, .group = 8 };
    dir_value_sort(d);
}

static void assert_list(const struct dir_update *u, const char *expected)
{
    struct buf list = BUF_EMPTY;
    dir_update_format(u, &list);
    char *text = buf_take_str(&list);
    assert_string_equal(text, expected);
    free(text);
}

static void test_list_checks_every_entry_and_deletes_from_the_bottom_up(void **state)
{
    struct dir_value from = { 0 };
    struct dir_value to = { 0 };
    (void)state;
    add(&from, "", NULL, 1, 0755);
    add(&from, "/kind", NULL, 2, 0755);
    add(&from, "/kind/x", "x", 3, 0644);
    add(&from, "/main", "old", 4, 0644);
    add(&from, "/same", "s", 5, 0644);
    add(&to, "", NULL, 0, 0);
    add(&to, "/kind", "k", 0, 0640);
    add(&to, "/main", "new", 0, 0);
    add(&to, "/same", "s", 0, 0);
    assert_list(&(struct dir_update){ .from = &from, .to = &to, .creator.may_set_owners = true },
                "zkfs-update 1\ncheck 0x1 .\ndelete 0x3 kind/x\ndelete 0x2 kind\nowner 7 8\n"
                "create 0640 1 kind\nk\nset 0x4 3 main\nnew\ncheck 0x5 same\nend 6\n");
    dir_value_clear(&from);
    dir_value_clear(&to);
}

static void test_mode_is_narrowed_unless_the_entry_gets_its_group(void **state)
{
    struct dir_value to = { 0 };
    struct dir_update u = { .from = &(struct dir_value){ 0 },
                            .to = &to,
                            .name = "1",
                            .creator = { .user = 7, .group = 9 } };
    (void)state;
    add(&to, "", NULL, 0, 0575);
    add(&to, "/key", "", 0, 0640);
    assert_list(&u, "zkfs-update 1\nmkdir 0755 1\ncreate 0600 0 1/key\n\nend 2\n");
    u.parent = (struct protection){ .mode = S_ISGID | 0775, .group = 8 };
    assert_list(&u, "zkfs-update 1\nmkdir 0775 1\ncreate 0640 0 1/key\n\nend 2\n");
    dir_value_clear(&to);
}

/* Without the sticky bit, every user could delete the files of others from such a directory. */
static void test_directory_keeps_its_sticky_bit_whoever_owns_it(void **state)
{
    struct dir_value to = { 0 };
    struct dir_update u = { .from = &(struct dir_value){ 0 }, .to = &to, .name = "1" };
    (void)state;
    add(&to, "", NULL, 0, 01777);
    assert_list(&u, "zkfs-update 1\nmkdir 1777 1\nend 1\n");
    to.entries[0].protection.user = DIR_UPDATE_NO_USER;
    assert_list(&u, "zkfs-update 1\nmkdir 1777 1\nend 1\n");
    dir_value_clear(&to);
}

static void test_encoding_keeps_names_and_bytes_and_never_looks_padded(void **state)
{
    struct dir_value d = { 0 };
    struct file_value shorter = { 0 };
    struct file_value longer = { 0 };
    struct file_value again = { 0 };
    (void)state;
    add(&d, "", NULL, 1, 0755);
    add(&d, "/a", "x", 2, 0644);
    dir_value_encode(&d, &shorter);
    buf_append_str(&d.entries[1].bytes, "\n");
    dir_value_encode(&d, &longer);
    d.entries[1].bytes.data[0] = 'y';
    dir_value_encode(&d, &again);
    assert_false(file_value_is_padded(&longer, &shorter, &again));
    dir_value_decode(&longer, &d);
    dir_value_encode(&d, &again);
    assert_true(file_value_equals(&again, &longer));
    file_value_clear(&shorter);
    file_value_clear(&longer);
    file_value_clear(&again);
    dir_value_clear(&d);
}

static void test_readers_are_compared_only_where_the_modes_decide(void **state)
{
    const struct readers all = { .kind = READERS_ALL };
    const struct readers own_group = { READERS_GROUP, 8 };
    const struct readers other_group = { READERS_GROUP, 9 };
    struct dir_value d = { 0 };
    (void)state;
    add(&d, "", NULL, 0, S_IFDIR | 0710);
    add(&d, "/key", "k", 0, S_IFREG | 0644);
    struct readers found = dir_value_find_readers(&d, &d.entries[1], all);
    assert_true(protection_has_more_readers(all, found));
    assert_true(protection_has_more_readers(found, other_group));
    assert_false(protection_has_more_readers(found, own_group));
    found = dir_value_find_readers(&d, &d.entries[1], other_group);
    assert_false(protection_has_more_readers(found, own_group));
    assert_true(protection_has_more_readers(found, (struct readers){ .kind = READERS_NONE }));
    dir_value_clear(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_list_checks_every_entry_and_deletes_from_the_bottom_up),
        cmocka_unit_test(test_mode_is_narrowed_unless_the_entry_gets_its_group),
        cmocka_unit_test(test_directory_keeps_its_sticky_bit_whoever_owns_it),
        cmocka_unit_test(test_encoding_keeps_names_and_bytes_and_never_looks_padded),
        cmocka_unit_test(test_readers_are_compared_only_where_the_modes_decide),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
