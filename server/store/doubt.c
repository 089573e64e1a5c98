/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/doubt.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The mark's name sorts before "log.*". rsync copies files in the order of their names, so a copy
 * of a running server gets a mark that its log reaches. */
static const char mark_name[] = DOUBT_MARK_NAME;

enum { MARK_BYTES = 34 };

static int open_in(const struct fsops *fs, const char *dir, const char *name, enum fs_mode mode)
{
    char *path = fs_join(dir, name);
    int fd = fs->open(fs->ctx, path, mode);
    free(path);
    return fd;
}

/* ---- the mark -------------------------------------------------------------------------------- */

/* The second number is the complement of the first, so that damage cannot raise the mark. */
static void print_numbers(char text[MARK_BYTES + 1], uint64_t first, uint64_t second)
{
    snprintf(text, MARK_BYTES + 1, "%016" PRIx64 " %016" PRIx64 "\n", first, second);
}

int64_t doubt_read_mark(const struct fsops *fs, const char *log_dir)
{
    char found[MARK_BYTES + 1] = "";
    char expected[MARK_BYTES + 1];
    int fd = open_in(fs, log_dir, mark_name, FS_READ);
    if (fd < 0) {
        return fd == -ENOENT ? 0 : fd;
    }
    ssize_t got = fs_read_full(fs, fd, found, MARK_BYTES, 0);
    fs->close(fs->ctx, fd);
    if (got < 0) {
        return got;
    }
    /* The two numbers differ after a torn write, and the lower one still holds. */
    char *end;
    uint64_t first = strtoull(found, &end, 16);
    uint64_t second = strtoull(end, NULL, 16);
    print_numbers(expected, first, second);
    int64_t zxid = (int64_t)(first < ~second ? first : ~second);
    return zxid > 0 && strcmp(found, expected) == 0 ? zxid : 0;
}

int doubt_open_mark(const struct fsops *fs, const char *log_dir)
{
    int fd = open_in(fs, log_dir, mark_name, FS_WRITE);
    return fd == -ENOENT ? open_in(fs, log_dir, mark_name, FS_CREATE_NEW) : fd;
}

int doubt_write_mark(const struct fsops *fs, int fd, int64_t zxid)
{
    char text[MARK_BYTES + 1];
    print_numbers(text, (uint64_t)zxid, ~(uint64_t)zxid);
    return fs_write_full(fs, fd, text, MARK_BYTES, 0);
}

int doubt_set_mark(const struct fsops *fs, const char *log_dir, int64_t zxid)
{
    int fd = doubt_open_mark(fs, log_dir);
    if (fd < 0) {
        return fd;
    }
    int rc = doubt_write_mark(fs, fd, zxid);
    rc = rc != 0 ? rc : fs->fdatasync(fs->ctx, fd);
    fs->close(fs->ctx, fd);
    return rc;
}

/* An equal mark is written again, because an interrupted call may have left it unsynced. */
int doubt_lower_mark(const struct fsops *fs, const char *log_dir, int64_t zxid)
{
    int64_t old = doubt_read_mark(fs, log_dir);
    if (old < 0) {
        return (int)old;
    }
    return old > 0 && old >= zxid ? doubt_set_mark(fs, log_dir, zxid) : 0;
}

/* ---- the doubt ------------------------------------------------------------------------------- */

int doubt_exists(const struct fsops *fs, const char *log_dir)
{
    int fd = open_in(fs, log_dir, DOUBT_NAME, FS_READ);
    if (fd < 0) {
        return fd == -ENOENT ? 0 : fd;
    }
    fs->close(fs->ctx, fd);
    return 1;
}

int doubt_begin(const struct fsops *fs, const char *log_dir)
{
    int fd = open_in(fs, log_dir, DOUBT_NAME, FS_CREATE_NEW);
    if (fd >= 0) {
        fs->close(fs->ctx, fd);
    }
    return fd < 0 && fd != -EEXIST ? fd : fs->fsync_dir(fs->ctx, log_dir);
}

int doubt_end(const struct fsops *fs, const char *log_dir)
{
    char *path = fs_join(log_dir, DOUBT_NAME);
    int rc = fs->unlink(fs->ctx, path);
    free(path);
    if (rc != 0) {
        return rc == -ENOENT ? 0 : rc;
    }
    return fs->fsync_dir(fs->ctx, log_dir);
}
