/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_JOURNAL_H
#define FUSEFS_RUNTIME_JOURNAL_H

/*
 * The memfd that holds the takeover state (docs/dev/takeover.md): a header, a reply buffer, the workers' request buffers, and the
 * log of records. A transaction is committed by one atomic store, so the process may be killed at any instruction. The caller
 * holds the mount's lock for transactions.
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
    uint32_t version;       /* RECORD_VERSION */
    uint32_t init_len;      /* 0: the kernel's FUSE_INIT has not been answered yet */
    _Atomic uint64_t range; /* of the committed records: start << 32 | end; 0: there is no state */
    uint64_t seed;
    uint64_t pid_namespace;           /* its inode number */
    uint32_t uses_page_cache;         /* as negotiated */
    uint32_t next_helper;             /* index of the oldest of the next */
    int32_t helpers[JOURNAL_HELPERS]; /* process ids of the last event helpers; 0: none */
    uint8_t init[256];
    char fixed_options[2048]; /* those that cannot change */
    char ensemble[8192];
};

struct journal {
    struct record_log log;
    int fd; /* -1: nothing is saved */
    struct journal_header *header;
    size_t start;      /* of the records that count, in log */
    size_t limit;      /* the length of log at which it is compacted; 0: at once, as a whole */
    size_t copy_start; /* of the copy of the state that is being appended; 0: there is none */
    int64_t failed_ms; /* monotonic time of the last transaction that did not fit; 0: none since */
};

/* Creates an empty journal. If there can be no memfd, that is logged, and the journal has only its slots. 0 or -errno. */
int journal_create(struct journal *j);
/* Maps a predecessor's journal, and takes the descriptor. 0 or -errno. */
int journal_open(struct journal *j, int take_fd);
void journal_close(struct journal *j);

/* Copies the header of a journal. 0, -EPROTO if it has another format, or -errno. */
int journal_read_header(int fd, struct journal_header *out);
/* Copies the committed records into an empty buffer, while their daemon may be appending and compacting. 0 or -errno. */
int journal_read_log(int fd, struct buf *out);

/* Returns one of the request buffers, of SESSION_REQUEST_BYTES_MAX. */
void *journal_slot(const struct journal *j, int slot);
/* Returns the buffer for the last reply with directory entries, of JOURNAL_ENTRIES_BYTES. */
void *journal_entries(const struct journal *j);

/* Brings the next compaction forward, because about that many bytes of the log are obsolete. */
void journal_note_freed(struct journal *j, size_t bytes);
/* Whether the next transaction has to hold the whole state: the first, and one after a failure. */
bool journal_wants_whole(const struct journal *j, int64_t now_ms);
/* Whether the log has grown so much that a state with so many inodes should be copied. */
bool journal_wants_copy(const struct journal *j, size_t inodes);
/* A copy is appended between these two, in many transactions. At its end it replaces all earlier records. */
void journal_begin_copy(struct journal *j);
void journal_end_copy(struct journal *j);
/* A transaction is what is appended to j->log between these two. A whole one replaces all earlier ones. */
void journal_begin(struct journal *j, bool is_whole);
void journal_commit(struct journal *j, bool is_whole, int64_t now_ms);

#endif
