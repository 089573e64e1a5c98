/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/log_resync.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/store/txnlog.h"

enum { REWRITE_BYTES = 64 * 1024 };

static bool is_zero(const uint8_t *bytes, size_t len)
{
    return len == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0);
}

/* Sets *end to the offset at which the file's content ends, rounded up to a multiple of
 * REWRITE_BYTES. After that offset, the file has at most the zeros of its preallocated space. */
static int find_content_end(const struct fsops *fs, int fd, uint8_t *chunk, int64_t *end)
{
    int64_t size;
    int rc = fs->size(fs->ctx, fd, &size);
    *end = (size + REWRITE_BYTES - 1) / REWRITE_BYTES * REWRITE_BYTES;
    while (rc == 0 && *end > 0) {
        ssize_t got = fs->pread(fs->ctx, fd, chunk, REWRITE_BYTES, *end - REWRITE_BYTES);
        if (got < 0 || !is_zero(chunk, (size_t)got)) {
            return got < 0 ? (int)got : 0;
        }
        *end -= REWRITE_BYTES;
    }
    return rc;
}

static int rewrite_chunks(const struct fsops *fs, int fd, uint8_t *chunk, int64_t from, int64_t end)
{
    for (int64_t at = from; at < end; at += REWRITE_BYTES) {
        ssize_t got = fs->pread(fs->ctx, fd, chunk, REWRITE_BYTES, at);
        if (got <= 0) {
            return (int)got;
        }
        int rc = fs_write_full(fs, fd, chunk, (size_t)got, at);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

/* Writes the last batch of log records again, so that its pages become dirty. After a failed
 * fdatasync, Linux keeps the pages in the cache but marks them clean, and never retries the write.
 * A second fdatasync then succeeds, although a power failure would still lose the data. Only the
 * last batch can be affected, because the batch before it was durable, and the server appends
 * nothing to a file after a failure. */
static int rewrite_last_batch(const struct fsops *fs, int fd, size_t entry_bytes_max)
{
    uint8_t *chunk = xmalloc(REWRITE_BYTES);
    int64_t batch_bytes = TXNLOG_HEADER_BYTES + TXNLOG_BATCH_BYTES_MAX + TXNLOG_RECORD_EXTRA_BYTES +
                          (int64_t)entry_bytes_max;
    int64_t end;
    int rc = find_content_end(fs, fd, chunk, &end);
    if (rc == 0) {
        int64_t chunks = (batch_bytes + REWRITE_BYTES - 1) / REWRITE_BYTES + 1;
        int64_t from = end - chunks * REWRITE_BYTES;
        rc = rewrite_chunks(fs, fd, chunk, from > 0 ? from : 0, end);
    }
    free(chunk);
    return rc;
}

int log_resync(const struct fsops *fs, const char *dir, const char *name, size_t entry_bytes_max)
{
    char *path = fs_join(dir, name);
    int fd = fs->open(fs->ctx, path, FS_WRITE);
    free(path);
    if (fd < 0) {
        return fd;
    }
    int rc = rewrite_last_batch(fs, fd, entry_bytes_max);
    rc = rc != 0 ? rc : fs->fdatasync(fs->ctx, fd);
    fs->close(fs->ctx, fd);
    return rc;
}
