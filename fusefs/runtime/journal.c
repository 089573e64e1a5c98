/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/journal.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/list.h"
#include "common/log.h"
#include "fusefs/runtime/session_io.h"

#define MAGIC "zkfs-tko"

/* Offsets in the memfd are multiples of UNIT_BYTES, so that they are aligned for every page
 * size. */
enum {
    UNIT_BYTES = 64 << 10,
    SLOT_BYTES = (1 << 20) + UNIT_BYTES,
    LOG_OFFSET = UNIT_BYTES + JOURNAL_SLOTS * SLOT_BYTES,
    /* The minimum growth of the log between compactions, unless journal_note_freed lowers the
     * limit. */
    SLACK_BYTES = 256 << 10,
    INODE_BYTES = 256, /* about two to three times the size of an inode's record */
    RETRY_MS = 1000,
};

_Static_assert(sizeof(struct journal_header) + JOURNAL_ENTRIES_BYTES <= UNIT_BYTES, "both fit");
_Static_assert((int)SESSION_REQUEST_BYTES_MAX <= (int)SLOT_BYTES, "a request fits");

/* Resizes the file, and returns 0 or -errno. It checks RLIMIT_FSIZE first, because exceeding that
 * limit would raise SIGXFSZ. */
static int set_file_size(int fd, size_t size)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && size > limit.rlim_cur) {
        return -EFBIG;
    }
    return ftruncate(fd, (off_t)size) == 0 ? 0 : -errno;
}

/* Maps part of the journal, or anonymous memory if fd is negative. The journal contains the
 * session's password, so the mapping is excluded from core dumps and forked helpers. Returns NULL
 * and sets errno on failure. */
static void *map(int fd, size_t offset, size_t len)
{
    int flags = fd < 0 ? MAP_PRIVATE | MAP_ANONYMOUS : MAP_SHARED;
    void *at = mmap(NULL, len, PROT_READ | PROT_WRITE, flags, fd, (off_t)offset);
    if (at == MAP_FAILED) {
        return NULL;
    }
    madvise(at, len, MADV_DONTDUMP);
    madvise(at, len, MADV_DONTFORK);
    return at;
}

/*
 * Maps the journal's header and request buffers. Returns NULL and sets errno on failure.
 *
 * The start of each buffer is faulted in now. If the daemon is killed while it reads a FUSE
 * request, the kernel does not handle page faults for that read, and would fail the request with
 * EIO. Faulting in the whole buffers would cost each mount 4 MB.
 */
static struct journal_header *map_header_and_slots(int fd)
{
    enum { PAGE_BYTES_MIN = 4096 };
    char *at = map(fd, 0, LOG_OFFSET);
    for (size_t slot = UNIT_BYTES; at && slot < LOG_OFFSET; slot += SLOT_BYTES) {
        for (size_t page = 0; page < UNIT_BYTES; page += PAGE_BYTES_MIN) {
            (void)*(volatile const char *)(at + slot + page);
        }
    }
    return (void *)at;
}

static bool resize(struct journal *j, size_t cap)
{
    cap = (cap + UNIT_BYTES - 1) / UNIT_BYTES * UNIT_BYTES;
    if (cap > UINT32_MAX || set_file_size(j->fd, LOG_OFFSET + cap) != 0) {
        return false;
    }
    void *at = j->log.bytes ? mremap(j->log.bytes, j->log.cap, cap, MREMAP_MAYMOVE)
                            : map(j->fd, LOG_OFFSET, cap);
    if (!at || at == MAP_FAILED) {
        return false;
    }
    j->log.bytes = at;
    j->log.cap = cap;
    return true;
}

static bool grow(struct record_log *log, size_t cap)
{
    return resize(list_entry(log, struct journal, log), cap + cap / 4);
}

/* ---- creating, opening and reading a journal ------------------------------------------------- */

int journal_create(struct journal *j)
{
    *j = (struct journal){ .log.grow = grow, .fd = memfd_create("zkfs-state", MFD_CLOEXEC) };
    int err = j->fd < 0 || fchmod(j->fd, 0600) != 0 ? -errno : set_file_size(j->fd, LOG_OFFSET);
    if (err) {
        log_warn("takeover", "cannot create the state, so this mount cannot be taken over: %s",
                 strerror(-err));
        journal_close(j);
    }
    j->header = map_header_and_slots(j->fd);
    if (!j->header) {
        return -errno;
    }
    memcpy(j->header->magic, MAGIC, sizeof(j->header->magic));
    j->header->version = RECORD_VERSION;
    return 0;
}

int journal_open(struct journal *j, int take_fd)
{
    struct stat st;
    *j = (struct journal){ .log.grow = grow, .fd = take_fd };
    if (fstat(j->fd, &st) != 0) {
        return -errno;
    }
    if (st.st_size < LOG_OFFSET) {
        return -ENODATA;
    }
    j->header = map_header_and_slots(j->fd);
    if (!j->header) {
        return -errno;
    }
    uint64_t range = atomic_load(&j->header->range);
    j->start = range >> 32;
    j->log.len = range & UINT32_MAX;
    if (j->start >= j->log.len || j->log.len > (size_t)st.st_size - LOG_OFFSET) {
        return -ENODATA;
    }
    return resize(j, j->log.len) ? 0 : -ENOMEM;
}

void journal_close(struct journal *j)
{
    if (j->log.bytes) {
        munmap(j->log.bytes, j->log.cap);
    }
    if (j->header) {
        munmap(j->header, LOG_OFFSET);
    }
    if (j->fd >= 0) {
        close(j->fd);
    }
    *j = (struct journal){ .fd = -1 };
}

int journal_read_header(int fd, struct journal_header *out)
{
    ssize_t got = pread(fd, out, sizeof(*out), 0);
    if (got < 0) {
        return -errno;
    }
    out->fixed_options[sizeof(out->fixed_options) - 1] = '\0';
    out->ensemble[sizeof(out->ensemble) - 1] = '\0';
    bool is_known = got == sizeof(*out) && memcmp(out->magic, MAGIC, sizeof(out->magic)) == 0 &&
                    out->version == RECORD_VERSION && out->init_len <= sizeof(out->init);
    return is_known ? 0 : -EPROTO;
}

/* Returns true if the journal in fd contains these bytes at the given offset of its log. */
static bool has_bytes(int fd, size_t offset, const uint8_t *bytes, size_t len)
{
    uint8_t part[UNIT_BYTES];
    for (size_t at = 0; at < len; at += sizeof(part)) {
        size_t count = len - at < sizeof(part) ? len - at : sizeof(part);
        if (pread(fd, part, count, (off_t)(LOG_OFFSET + offset + at)) != (ssize_t)count ||
            memcmp(part, bytes + at, count) != 0) {
            return false;
        }
    }
    return true;
}

/* Makes one attempt to copy the committed records. Returns -EAGAIN if a compaction overwrote
 * records during the copy. A compaction can leave the start offset unchanged, so the function
 * detects it by comparing the bytes as well as the range. */
static int read_log_once(int fd, const struct journal_header *header, struct buf *out)
{
    uint64_t range = atomic_load(&header->range);
    size_t start = range >> 32;
    size_t end = range & UINT32_MAX;
    if (start >= end) {
        return -ENODATA;
    }
    if (!buf_try_reserve(out, end - start)) {
        return -ENOMEM;
    }
    for (size_t at = start; at < end;) {
        ssize_t got = pread(fd, out->data + (at - start), end - at, (off_t)(LOG_OFFSET + at));
        if (got <= 0) {
            return -EAGAIN;
        }
        at += (size_t)got;
    }
    uint64_t later = atomic_load(&header->range);
    if (later >> 32 != start || later < range || !has_bytes(fd, start, out->data, end - start)) {
        return -EAGAIN;
    }
    out->len = end - start;
    return 0;
}

int journal_read_log(int fd, struct buf *out)
{
    enum { TRIES = 100 };
    struct journal_header *header = map(fd, 0, UNIT_BYTES);
    if (!header) {
        return -errno;
    }
    int err = -EAGAIN;
    for (int i = 0; i < TRIES && err == -EAGAIN; i++) {
        err = read_log_once(fd, header, out);
    }
    munmap(header, UNIT_BYTES);
    return err;
}

void *journal_slot(const struct journal *j, int slot)
{
    return (char *)j->header + UNIT_BYTES + (size_t)slot * SLOT_BYTES;
}

void *journal_entries(const struct journal *j)
{
    return (char *)j->header + UNIT_BYTES - JOURNAL_ENTRIES_BYTES;
}

/* ---- transactions ---------------------------------------------------------------------------- */

/* Lowers the compaction threshold (j->limit) in proportion to the freed bytes. A compaction
 * therefore still copies at most a constant multiple of the bytes that were appended or freed. */
void journal_note_freed(struct journal *j, size_t bytes)
{
    if (j->limit > 0) {
        j->limit = j->limit / 4 > bytes ? j->limit - 4 * bytes : 1;
    }
}

bool journal_wants_whole(const struct journal *j, int64_t now_ms)
{
    return j->log.has_failed ? now_ms - j->failed_ms >= RETRY_MS : j->limit == 0;
}

bool journal_wants_copy(const struct journal *j, size_t inodes)
{
    /* Do not compact a log that is still small for its number of inodes. During a directory walk,
     * the log grows because of new inodes, so compacting it would free little space. */
    bool has_grown = j->log.len >= j->limit && j->log.len - j->start >= inodes * INODE_BYTES;
    return !j->log.has_failed && j->copy_start == 0 && j->limit > 0 && has_grown;
}

void journal_begin_copy(struct journal *j)
{
    j->copy_start = j->log.len;
}

void journal_begin(struct journal *j, bool is_whole)
{
    if (is_whole) {
        j->log.len = j->log.has_failed ? 0 : j->log.len;
        j->log.has_failed = false;
        j->start = j->log.len;
        j->copy_start = 0;
    }
}

static void publish(struct journal *j)
{
    atomic_store_explicit(&j->header->range, (uint64_t)j->start << 32 | j->log.len,
                          memory_order_release);
}

/* Moves the valid records to the start of the log, unless the source and the destination would
 * overlap. It then sets the length at which the next compaction is due, and shrinks the log if it
 * is much larger than needed. */
static void compact(struct journal *j)
{
    size_t size = j->log.len - j->start;
    if (size <= j->start) {
        /* Do not overwrite the old records before the new range has been published. */
        atomic_signal_fence(memory_order_seq_cst);
        memcpy(j->log.bytes, j->log.bytes + j->start, size);
        j->start = 0;
        j->log.len = size;
        publish(j);
    }
    j->limit = j->log.len + size + SLACK_BYTES;
    if (j->log.cap / 4 > j->limit) {
        resize(j, j->limit);
    }
}

void journal_end_copy(struct journal *j)
{
    if (!j->log.has_failed) {
        j->start = j->copy_start;
        publish(j);
        compact(j);
    }
    j->copy_start = 0;
}

void journal_commit(struct journal *j, bool is_whole, int64_t now_ms)
{
    if (!j->log.has_failed) {
        publish(j);
        j->failed_ms = 0;
        if (is_whole) {
            compact(j);
        }
    } else if (is_whole || j->failed_ms == 0) {
        atomic_store(&j->header->range, 0);
        if (j->failed_ms == 0) {
            log_info("takeover", "no memory for the state; no takeover is possible until it fits");
        }
        j->failed_ms = now_ms;
    }
}
