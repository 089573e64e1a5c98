/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_JOURNAL_H
#define FUSEFS_RUNTIME_JOURNAL_H

/*
 * The journal is a memfd that holds the mount's state, so that a new daemon can take over the mount
 * (docs/dev/takeover.md). It contains a header, a reply buffer, one request buffer (slot) for each
 * FUSE worker, and a log of records. A single atomic store commits a transaction, so the daemon may
 * be killed at any instruction. The caller must hold the mount's lock during a transaction.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "fusefs/core/base/record.h"

enum { JOURNAL_SLOTS = 4, JOURNAL_HELPERS = 8, JOURNAL_ENTRIES_BYTES = 32 << 10 };

struct journal_header {
    char magic[8];
    uint32_t version;  /* RECORD_VERSION */
    uint32_t init_len; /* the length of `init`; 0 until the daemon has replied to FUSE_INIT */
    /* The range of the committed records in the log, as start << 32 | end. It is 0 if no state is
     * saved. */
    _Atomic uint64_t range;
    uint64_t seed;
    uint64_t pid_namespace;   /* the inode number of the daemon's PID namespace */
    uint32_t uses_page_cache; /* the read mode at FUSE_INIT, which every successor keeps */
    /* The number of event helper processes that have been started. The next pid is written to
     * helpers[next_helper % JOURNAL_HELPERS]. */
    uint32_t next_helper;
    int32_t helpers[JOURNAL_HELPERS]; /* pids of the latest event helpers; 0 if unused */
    uint8_t init[256];
    char fixed_options[2048]; /* the mount options that a takeover cannot change */
    char ensemble[8192];
};

struct journal {
    struct record_log log;
    int fd; /* the memfd, or -1 if no state is saved */
    struct journal_header *header;
    size_t start; /* the offset in `log` of the first record that is still valid */
    /* The length of `log` at which compaction is due. If it is 0, the next transaction must write
     * the whole state. */
    size_t limit;
    /* While a new copy of the state is being appended to `log`, this is the offset at which the
     * copy starts. Otherwise it is 0. */
    size_t copy_start;
    /* The monotonic time at which transactions began to fail for lack of space, or at which a write
     * of the whole state last failed. It is 0 if the latest transaction succeeded. */
    int64_t failed_ms;
};

/* Creates an empty journal. If the memfd cannot be created, this logs a warning, and the journal
 * provides its request buffers but saves nothing. Returns 0 or -errno. */
int journal_create(struct journal *j);
/* Maps the journal of the previous daemon, and takes ownership of the descriptor. Returns 0 or
 * -errno. */
int journal_open(struct journal *j, int take_fd);
void journal_close(struct journal *j);

/* Reads the header of the journal in fd. Returns 0, -EPROTO if the journal has a different format,
 * or another -errno. */
int journal_read_header(int fd, struct journal_header *out);
/* Copies the journal's committed records into `out`, which must be empty. This is safe while the
 * daemon that owns the journal is appending and compacting. Returns 0 or -errno. */
int journal_read_log(int fd, struct buf *out);

/* Returns the request buffer with the index `slot`, which has room for SESSION_REQUEST_BYTES_MAX
 * bytes. */
void *journal_slot(const struct journal *j, int slot);
/* Returns the buffer that holds the last reply with directory entries. Its size is
 * JOURNAL_ENTRIES_BYTES. */
void *journal_entries(const struct journal *j);

/* Records that about `bytes` bytes of the log have become obsolete, so that the next compaction
 * happens sooner. */
void journal_note_freed(struct journal *j, size_t bytes);
/* Returns true if the next transaction must contain the mount's whole state. That applies to the
 * first transaction, and to the retry after a transaction has failed for lack of space. */
bool journal_wants_whole(const struct journal *j, int64_t now_ms);
/* Returns true if the log has grown enough, relative to the number of inodes, that it should be
 * compacted by writing a new copy of the state. */
bool journal_wants_copy(const struct journal *j, size_t inodes);
/* These two functions begin and end a new copy of the state, which is appended over many
 * transactions. When the copy ends, it replaces all earlier records. */
void journal_begin_copy(struct journal *j);
void journal_end_copy(struct journal *j);
/* These two functions begin and commit a transaction, which consists of everything that is appended
 * to j->log between the calls. If is_whole is set, the transaction replaces all earlier records. */
void journal_begin(struct journal *j, bool is_whole);
void journal_commit(struct journal *j, bool is_whole, int64_t now_ms);

#endif
