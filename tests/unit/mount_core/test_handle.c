/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include <errno.h>
#include <fcntl.h>

#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/orphan.h"
#include "tests/lib/alloc_fault.h"

static struct inode *file; /* "/f" with "abc", covered by its watches */

enum { NOW_MS = 10000, LATE_MS = 20000 };

static void on_change(void *owner, enum change change, struct inode *inode)
{
    (void)owner;
    (void)change;
    (void)inode;
}

/* Somebody else sets the data. */
static void change(const char *data, int64_t mzxid, int64_t at_ms)
{
    struct Stat s;
    memset(&s, 0, sizeof(s));
    s.czxid = 1;
    s.pzxid = 1;
    s.mzxid = mzxid;
    s.version = (int32_t)mzxid;
    s.dataLength = (int32_t)strlen(data);
    cache_learn_value(&core->cache, file, &s, data, s.dataLength, at_ms);
    page_cache_advance_readers(file);
}

static int set_up(void **state)
{
    world_begin(state);
    options.page_cache = true;
    core->cache.on_change = on_change;
    file = inode_add(&core->cache.table, core->cache.table.root, "/f", INODE_UNKNOWN);
    file->nlookup = 1;
    file->watch.own = WATCH_BOTH;
    change("abc", 1, 0);
    return 0;
}

static struct handle *open_reader(struct fuse_file_info *fi, int64_t at_ms)
{
    memset(fi, 0, sizeof(*fi));
    core->now.ms = at_ms;
    core->now.us = at_ms * 1000;
    struct handle *h = handle_new(core, file, file, O_RDONLY, 0);
    handle_open_reader(h, fi);
    return h;
}

static struct handle *open_writer(int flags)
{
    struct handle *h = handle_new(core, file, file, flags, 42);
    h->value = value_ref(file->value);
    return h;
}

static void assert_reads(struct handle *h, off_t offset, const char *expected)
{
    size_t len = 0;
    const char *bytes = handle_read(h, offset, LATE_MS, &len);
    assert_non_null(bytes);
    assert_int_equal(len, strlen(expected));
    assert_memory_equal(bytes, expected, len);
}

static off_t getattr_size(struct handle *h, struct proc_query where)
{
    struct stat attr;
    page_cache_getattr(core, file, h, &where, false, &attr);
    return attr.st_size;
}

/* Whether a cached reader stays in its old version when it is about to read at this offset. */
static bool continues_at(struct handle *h, off_t offset)
{
    getattr_size(h, (struct proc_query){ .found = offset });
    return handle_is_old(h);
}

/* Whether it gets the size of that version when it only asks. */
static bool keeps_version(struct handle *h, off_t offset, int64_t at_ms)
{
    core->now.ms = at_ms;
    return getattr_size(h, (struct proc_query){ .found = offset, .only_asks = true }) ==
           (off_t)h->value->len;
}

/* fstat by a thread that has read one byte. */
static off_t size_for(pid_t thread)
{
    return getattr_size(NULL, (struct proc_query){ .thread = thread, .found = 1 });
}

static struct handle *find_truncated(pid_t thread)
{
    struct handle *h;
    assert_int_equal(page_cache_find_truncated(file, thread, &h), 0);
    return h;
}

static void test_quiet_file_is_read_through_the_page_cache(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *first = open_reader(&fi, NOW_MS);
    assert_false(fi.direct_io);
    assert_false(fi.keep_cache); /* nothing of this version can be there */
    assert_true(fi.noflush);
    struct handle *second = open_reader(&fi, NOW_MS);
    assert_false(fi.direct_io);
    assert_false(fi.keep_cache); /* the first may not have dropped the older pages yet */
    assert_reads(first, 0, "abc");
    struct handle *third = open_reader(&fi, NOW_MS);
    assert_false(fi.direct_io);
    assert_true(fi.keep_cache);
    handle_release(first);
    handle_release(second);
    handle_release(third);
}

static void test_pages_are_used_once_the_kernel_has_been_told(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    file->kernel.invalidating = STALE_DATA;
    struct handle *h = open_reader(&fi, NOW_MS);
    assert_true(fi.direct_io);
    handle_release(h);
}

/* With page_cache, stat shows a reader the size of the version that it is partway through. */
static void test_size_is_kept_for_who_is_in_the_middle_of_an_old_version(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    assert_false(page_cache_keeps_size(file));
    change("other", 2, NOW_MS + 1);
    core->now.ms = LATE_MS;
    assert_false(page_cache_keeps_size(file)); /* it was not seen to read */
    assert_true(continues_at(h, 1));
    assert_true(page_cache_keeps_size(file));
    assert_ptr_equal(handle_find(file, page_cache_is_stale), h);
    file->pages->size_moved = true; /* by a write in this kernel */
    assert_false(page_cache_keeps_size(file));
    handle_release(h);
}

static void test_changing_file_is_read_directly(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    change("xyz", 2, NOW_MS);
    struct handle *h = open_reader(&fi, NOW_MS + 1);
    assert_false(fi.direct_io); /* one change is none that goes on */
    handle_release(h);
    change("uvw", 3, NOW_MS + 100);
    h = open_reader(&fi, NOW_MS + 101);
    assert_true(fi.direct_io);
    handle_release(h);
    h = open_reader(&fi, NOW_MS + 1000);
    assert_false(fi.direct_io);
    assert_false(fi.keep_cache);
    handle_release(h);
}

static void test_file_that_is_open_for_write_is_read_directly(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *writer = open_writer(O_WRONLY);
    writer->writer.used_ms = NOW_MS;
    struct handle *reader = open_reader(&fi, NOW_MS);
    assert_true(fi.direct_io);
    handle_release(reader);
    reader = open_reader(&fi, NOW_MS + 1000);
    assert_false(fi.direct_io); /* it is open, and that is all */
    handle_release(reader);
    writer->writer.is_flushed = true;
    reader = open_reader(&fi, NOW_MS);
    assert_false(fi.direct_io); /* it has been closed, and RELEASE is on its way */
    handle_release(reader);
    handle_write(writer, "x", 1, 0);
    reader = open_reader(&fi, NOW_MS);
    assert_true(fi.direct_io); /* it was a duplicate that was closed */
    handle_release(writer);
    handle_release(reader);
}

static void test_uncovered_file_is_read_directly(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    file->watch.own = WATCH_CHILDREN;
    struct handle *h = open_reader(&fi, NOW_MS);
    assert_true(fi.direct_io);
    handle_release(h);
}

static void test_overtaken_cached_reader_ends_its_pass_first(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *old = open_reader(&fi, NOW_MS);
    change("other", 2, NOW_MS);
    assert_true(page_cache_is_stale(old));
    assert_true(handle_find(file, handle_is_old));
    assert_true(continues_at(old, 2));
    assert_reads(old, 0, "abc"); /* the kernel wants the whole page */
    struct handle *late = open_reader(&fi, NOW_MS + 5000);
    assert_true(fi.direct_io);
    assert_reads(late, 0, "other");
    assert_true(continues_at(old, 3)); /* is told the end */
    assert_false(continues_at(old, 3));
    assert_reads(old, 0, "other");
    assert_false(handle_find(file, page_cache_is_stale));
    handle_release(old);
    handle_release(late);
}

/* It was opened a second earlier. */
static void grow_old(struct handle *h)
{
    h->cached->opened_us -= 1000000;
}

/* The size of the last version is known, and its bytes are not. */
static void test_reader_of_a_file_that_is_gone_keeps_the_only_bytes_that_there_are(void **state)
{
    (void)state;
    static const struct Stat last = { .czxid = 1, .pzxid = 1, .mzxid = 2, .dataLength = 100 };
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    cache_learn_stat(&core->cache, file, &last, NOW_MS);
    cache_learn_gone(&core->cache, file);
    grow_old(h);
    assert_true(keeps_version(h, 3, LATE_MS));
    assert_true(continues_at(h, 0));
    assert_false(handle_start_over(h));
    assert_true(handle_has_own_size(h));
    assert_int_equal(handle_size(h), 3);
    assert_reads(h, 0, "abc");
    handle_release(h);
}

/* The kernel has heard of the change while it waited for the answer by which it was to start over, and reads old pages. */
static void
test_cached_reader_of_whom_the_kernel_has_not_heard_goes_on_in_the_old_version(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    change("other", 2, NOW_MS);
    grow_old(h);
    assert_false(continues_at(h, 0));
    assert_true(page_cache_revert(h, 2)); /* no page was read since */
    assert_true(continues_at(h, 2));
    assert_reads(h, 0, "abc");
    handle_release(h);
}

/* The same if only the size of the new version is known, as of any large file. */
static void test_so_he_does_if_the_new_version_has_not_been_read(void **state)
{
    (void)state;
    const struct Stat large = { .czxid = 1, .pzxid = 1, .mzxid = 2, .dataLength = 100000 };
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    cache_learn_stat(&core->cache, file, &large, NOW_MS);
    grow_old(h);
    assert_false(continues_at(h, 0));
    assert_true(page_cache_revert(h, 2));
    assert_true(continues_at(h, 2));
    assert_reads(h, 0, "abc");
    handle_release(h);
}

/* The kernel requests no pages for the second reader, because it has them already. That is no sign
 * that the kernel has missed the switch to the last version. */
static void test_reader_of_an_unlinked_file_starts_over_with_the_pages_of_another(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *first = open_reader(&fi, NOW_MS);
    struct handle *second = open_reader(&fi, NOW_MS);
    assert_reads(first, 0, "abc");
    change("longer", 2, NOW_MS);
    orphan_keep(core, file, NULL);
    cache_learn_gone(&core->cache, file);
    grow_old(first);
    grow_old(second);
    assert_false(continues_at(first, 0));
    assert_reads(first, 0, "longer");
    assert_false(continues_at(second, 0));
    assert_int_equal(getattr_size(second, (struct proc_query){ .found = 2 }), strlen("longer"));
    handle_release(second);
    handle_release(first);
}

/* A successor gets the version that a reader has left only until any reader fetches new pages. */
static void test_new_pages_mark_another_reader_that_could_revert(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *idle = open_reader(&fi, NOW_MS);
    struct handle *reading = open_reader(&fi, NOW_MS);
    change("other", 2, NOW_MS);
    grow_old(idle);
    grow_old(reading);
    assert_false(continues_at(idle, 0));
    assert_false(continues_at(reading, 0));
    assert_true(page_cache_may_revert(idle));
    list_remove(&idle->dirty.link); /* as a save does */
    assert_reads(reading, 0, "other");
    assert_false(page_cache_may_revert(idle));
    assert_false(list_is_empty(&idle->dirty.link));
    handle_release(reading);
    handle_release(idle);
}

/* The kernel's pages are one reader's, then the other's. */
static void test_new_readers_are_direct_while_one_may_be_at_an_old_version(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    change("other", 2, NOW_MS);
    grow_old(h);
    assert_false(continues_at(h, 0)); /* he is told, and the kernel may not take that over */
    struct handle *late = open_reader(&fi, NOW_MS + 5000);
    assert_true(fi.direct_io);
    assert_reads(h, 0, "other"); /* it has */
    struct handle *next = open_reader(&fi, NOW_MS + 5000);
    assert_false(fi.direct_io);
    handle_release(next);
    handle_release(late);
    handle_release(h);
}

static void test_cached_reader_who_has_read_nothing_gets_what_he_opened(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *first = open_reader(&fi, NOW_MS);
    assert_false(fi.keep_cache);
    struct handle *second = open_reader(&fi, NOW_MS);
    change("other", 2, NOW_MS);
    assert_true(keeps_version(first, 0, NOW_MS)); /* fstat, then read */
    assert_true(continues_at(first, 0));
    assert_reads(first, 0, "abc");
    grow_old(first);
    assert_false(continues_at(first, 0)); /* he starts over */
    second->cached->opened_us -= 1000;    /* from those pages he may have read without a word */
    assert_false(continues_at(second, 0));
    handle_release(first);
    handle_release(second);
}

static void test_cached_reader_who_starts_over_or_asks_for_more_gets_the_present(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *over = open_reader(&fi, NOW_MS);
    struct handle *more = open_reader(&fi, NOW_MS);
    struct handle *mapped = open_reader(&fi, NOW_MS);
    grow_old(over);
    grow_old(more);
    grow_old(mapped);
    change("other", 2, NOW_MS);
    assert_false(continues_at(over, 0));
    assert_reads(over, 0, "other");
    assert_true(keeps_version(more, 1, LATE_MS)); /* there is some left */
    assert_false(keeps_version(more, 3, LATE_MS));
    assert_false(keeps_version(more, 0, LATE_MS));
    assert_reads(mapped, 0, "other");
    handle_release(over);
    handle_release(more);
    handle_release(mapped);
}

/* For 0.1 s after an open, fstat and read show the file as it was at the open. */
static void test_first_read_gets_what_was_opened_unless_it_was_written_to_here(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    change("xyz", 2, NOW_MS);
    change("abc", 3, NOW_MS);
    struct handle *h = open_reader(&fi, NOW_MS);
    assert_true(fi.direct_io);
    change("other", 4, NOW_MS);
    assert_false(handle_moves_on(h, 0, NOW_MS + 1)); /* its size may have been asked for */
    handle_outdate_readers(core, file);
    assert_true(handle_moves_on(h, 0, NOW_MS + 1));
    handle_release(h);
}

static void test_asker_is_who_has_opened_the_file_last(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *ours = open_writer(O_RDWR);
    change("four", 2, 0);
    struct handle *theirs = open_reader(&fi, NOW_MS);
    change("other", 3, NOW_MS);
    assert_int_equal(size_for(42), strlen("abc"));
    assert_int_equal(size_for(7), strlen("four")); /* another thread of the process, perhaps */
    struct handle *later = open_writer(O_RDWR);
    assert_int_equal(size_for(42), strlen("other"));
    handle_release(ours);
    handle_release(theirs);
    handle_release(later);
}

static void test_cached_reader_goes_on_in_a_value_that_continues_its_own(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    struct handle *h = open_reader(&fi, NOW_MS);
    change("abc and more", 2, NOW_MS);
    assert_false(page_cache_is_stale(h));
    assert_reads(h, 3, "abc and more");
    handle_release(h);
}

static void test_direct_reader_changes_version_only_where_it_starts_over(void **state)
{
    (void)state;
    struct fuse_file_info fi;
    change("xyz", 2, NOW_MS);
    change("abc", 3, NOW_MS);
    struct handle *h = open_reader(&fi, NOW_MS);
    assert_reads(h, 0, "abc");
    change("new", 4, NOW_MS);
    assert_reads(h, 1, "abc");
    assert_reads(h, 0, "new");
    assert_reads(h, 1, "new");
    handle_release(h);
}

/* Reads "abc" to its end, as a direct reader or writer. */
static struct handle *open_at_end(int flags)
{
    struct handle *h = open_writer(flags);
    assert_reads(h, 3, "abc");
    h->reader.pass.from = h->reader.pass.to = 3;
    return h;
}

static void test_only_a_reader_meets_the_end_twice(void **state)
{
    (void)state;
    struct handle *reader = open_at_end(O_RDONLY);
    struct handle *writer = open_at_end(O_RDWR);
    change("longer", 2, NOW_MS);
    assert_reads(writer, 3, "longer");
    assert_reads(reader, 3, "abc");
    assert_reads(reader, 3, "longer");
    handle_release(reader);
    handle_release(writer);
}

static void test_reader_at_the_end_fetches_what_may_be_an_append(void **state)
{
    (void)state;
    struct handle *h = open_at_end(O_RDONLY);
    change("longer", 2, NOW_MS);
    assert_false(handle_moves_on(h, 3, LATE_MS));
    cache_drop_value(&core->cache, file);
    assert_true(handle_moves_on(h, 3, LATE_MS));
    change("abc and more", 3, NOW_MS);
    assert_reads(h, 3, "abc and more");
    handle_release(h);
}

static void test_write_changes_nothing_but_the_buffer(void **state)
{
    (void)state;
    struct handle *h = open_writer(O_RDWR);
    assert_int_equal(handle_write(h, "Z", 1, 1), 0);
    assert_true(h->draft.is_dirty);
    assert_int_equal(h->draft.base, DRAFT_EDITS);
    assert_reads(h, 0, "aZc");
    assert_memory_equal(file->value->bytes, "abc", 3);
    handle_release(h);
}

static void test_write_past_the_end_leaves_zeros(void **state)
{
    (void)state;
    struct handle *h = open_writer(O_WRONLY);
    assert_int_equal(handle_write(h, "x", 1, 5), 0);
    assert_int_equal(handle_size(h), 6);
    assert_memory_equal(h->draft.data, "abc\0\0x", 6);
    assert_int_equal(handle_truncate(h, 2), 0);
    assert_int_equal(handle_truncate(h, 4), 0);
    assert_memory_equal(h->draft.data, "ab\0\0", 4);
    handle_release(h);
}

static void test_truncation_replaces_unless_the_old_value_was_read(void **state)
{
    (void)state;
    struct handle *blind = open_writer(O_WRONLY);
    assert_int_equal(handle_truncate(blind, 0), 0);
    assert_int_equal(blind->draft.base, DRAFT_REPLACES);
    assert_true(draft_is_emptied(&blind->draft));
    assert_int_equal(handle_write(blind, "new", 3, 0), 0);
    assert_false(draft_is_emptied(&blind->draft));
    assert_int_equal(blind->draft.base, DRAFT_REPLACES);
    struct handle *seeing = open_writer(O_RDWR);
    assert_reads(seeing, 0, "abc");
    assert_int_equal(handle_truncate(seeing, 0), 0);
    assert_int_equal(seeing->draft.base, DRAFT_EDITS);
    handle_release(blind);
    handle_release(seeing);
}

static void test_append_ignores_the_offset(void **state)
{
    (void)state;
    struct handle *h = open_writer(O_WRONLY | O_APPEND);
    assert_int_equal(handle_write(h, "one", 3, 3), 0);
    assert_int_equal(handle_write(h, "two", 3, 0), 0);
    assert_int_equal(h->draft.len, 6);
    assert_memory_equal(h->draft.data, "onetwo", 6);
    assert_int_equal(handle_size(h), 9);
    handle_release(h);
}

static void test_value_has_to_be_loaded_before_it_is_changed(void **state)
{
    (void)state;
    struct handle *h = handle_new(core, file, file, O_WRONLY, 42);
    size_t len = 0;
    assert_null(handle_read(h, 0, LATE_MS, &len));
    assert_int_equal(handle_write(h, "x", 1, 0), HANDLE_NOT_LOADED);
    assert_int_equal(handle_truncate(h, 0), 0); /* needs no old value */
    assert_int_equal(handle_write(h, "x", 1, 0), 0);
    assert_int_equal(handle_size(h), 1);
    handle_release(h);
}

static void test_without_memory_the_buffer_stays_as_it_is(void **state)
{
    (void)state;
    struct handle *h = open_writer(O_WRONLY);
    alloc_fault_set(1);
    assert_int_equal(handle_write(h, "x", 1, 0), ENOMEM);
    alloc_fault_set(2);
    assert_int_equal(handle_write(h, "x", 1, 100000), ENOMEM);
    alloc_fault_set(1);
    assert_int_equal(handle_truncate(h, 100000), ENOMEM);
    assert_false(h->draft.is_dirty);
    assert_int_equal(h->draft.len, 3);
    alloc_fault_set(1);
    assert_int_equal(handle_truncate(h, 0), 0);
    alloc_fault_set(0);
    assert_true(h->draft.is_dirty);
    handle_release(h);
}

static void test_opener_that_truncates_is_found_while_its_handle_is_fresh(void **state)
{
    (void)state;
    struct handle *older = open_writer(O_WRONLY);
    struct handle *newer = open_writer(O_WRONLY);
    assert_ptr_equal(find_truncated(42), newer);
    assert_null(find_truncated(43));
    assert_int_equal(handle_truncate(newer, 0), 0);
    assert_ptr_equal(find_truncated(42), older);
    handle_release(older);
    assert_null(find_truncated(42));
    handle_release(newer);
    assert_int_equal(open_files_of(file)->writers, 0);
    assert_int_equal(file->refs, 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_quiet_file_is_read_through_the_page_cache),
        TEST(test_reader_of_a_file_that_is_gone_keeps_the_only_bytes_that_there_are),
        TEST(test_pages_are_used_once_the_kernel_has_been_told),
        TEST(test_size_is_kept_for_who_is_in_the_middle_of_an_old_version),
        TEST(test_changing_file_is_read_directly),
        TEST(test_file_that_is_open_for_write_is_read_directly),
        TEST(test_uncovered_file_is_read_directly),
        TEST(test_overtaken_cached_reader_ends_its_pass_first),
        TEST(test_cached_reader_of_whom_the_kernel_has_not_heard_goes_on_in_the_old_version),
        TEST(test_so_he_does_if_the_new_version_has_not_been_read),
        TEST(test_reader_of_an_unlinked_file_starts_over_with_the_pages_of_another),
        TEST(test_new_pages_mark_another_reader_that_could_revert),
        TEST(test_new_readers_are_direct_while_one_may_be_at_an_old_version),
        TEST(test_cached_reader_who_has_read_nothing_gets_what_he_opened),
        TEST(test_cached_reader_who_starts_over_or_asks_for_more_gets_the_present),
        TEST(test_first_read_gets_what_was_opened_unless_it_was_written_to_here),
        TEST(test_asker_is_who_has_opened_the_file_last),
        TEST(test_cached_reader_goes_on_in_a_value_that_continues_its_own),
        TEST(test_direct_reader_changes_version_only_where_it_starts_over),
        TEST(test_only_a_reader_meets_the_end_twice),
        TEST(test_reader_at_the_end_fetches_what_may_be_an_append),
        TEST(test_write_changes_nothing_but_the_buffer),
        TEST(test_write_past_the_end_leaves_zeros),
        TEST(test_truncation_replaces_unless_the_old_value_was_read),
        TEST(test_append_ignores_the_offset),
        TEST(test_value_has_to_be_loaded_before_it_is_changed),
        TEST(test_without_memory_the_buffer_stays_as_it_is),
        TEST(test_opener_that_truncates_is_found_while_its_handle_is_fresh),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
