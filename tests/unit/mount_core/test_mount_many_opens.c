/* SPDX-License-Identifier: Apache-2.0 */
/* A request does not visit the other handles of its file, so n opens cost O(n). */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/file/handle.h"

static void use_and_close(int flags)
{
    const struct fuse_file_info fi = open_file(flags);
    call((struct op){ .kind = OP_GETATTR, .ino = file });
    assert_int_equal(reply, 0);
    const enum op_kind kinds[] = { OP_GETATTR, OP_READ, OP_FLUSH, OP_RELEASE };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        call_on(kinds[i], file, fi, NULL);
        if (reply == NO_REPLY) {
            answer_data("data /f", &old, "old text");
        }
        assert_int_equal(reply, 0);
    }
}

/* Cuts the lists at a handle in the middle, so that a scan dereferences NULL. */
static void expect_no_scan(int flags)
{
    open_file(flags);
    struct handle *h = handle_from_fh(core, open_file(flags).fh);
    open_file(flags);
    use_and_close(flags); /* each version of the file costs one scan */
    struct list *next = h->link.next;
    struct list *next_writer = h->writer_link.next;
    h->link.next = h->writer_link.next = NULL;
    has_cut_lists = true;
    use_and_close(flags);
    has_cut_lists = false;
    h->link.next = next;
    h->writer_link.next = next_writer;
}

static void test_readers_are_not_visited(void **state)
{
    (void)state;
    expect_no_scan(O_RDONLY);
}

static void test_writers_that_have_not_written_are_not_visited(void **state)
{
    (void)state;
    expect_no_scan(O_RDWR);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_readers_are_not_visited),
        TEST(test_writers_that_have_not_written_are_not_visited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
