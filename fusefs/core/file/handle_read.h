/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_READ_H
#define FUSEFS_CORE_FILE_HANDLE_READ_H

/*
 * Reading through a handle. Every read(2) reaches the daemon (direct I/O), and is served from the handle's own version (pass.h).
 * compat/page_cache.h has the alternative for old kernels.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/file/pass.h"

struct core;
struct draft;
struct fuse_file_info;
struct handle;
struct inode;
struct value;

struct handle_reader {
    struct pass pass;
    bool was_read;         /* the version has been read, so a write to it is conditional */
    bool has_filled_pages; /* for a mapping or sendfile */
    int64_t seen;          /* the state that was last read or opened; see notify/poll.h */
    uint64_t last_lock;    /* number of the last lock that its reads have taken into account */
};

/* Whether it reads through the page cache. */
bool handle_is_cached(const struct handle *h);

/* Whether it has no version to move on to: the znode is gone, and its last value is not cached. */
bool handle_is_stranded(const struct handle *h);

/* Whether it holds an older version than the published one, and is not about to replace it. */
bool handle_is_old(const struct handle *h);

/* Whether it is old, and a read at offset 0 still gets its version. */
bool handle_is_unread_stale(const struct handle *h);

/* Whether its version is a prefix of the present one, so that moving on mixes nothing. */
bool handle_is_continued(const struct handle *h);

/* Makes h a reader of the cached value, and sets the flags of the open reply. */
void handle_open_reader(struct handle *h, struct fuse_file_info *fi);

/* Gives h the present version; none if that is not cached. */
void handle_advance(struct handle *h);

/* Does the same, and discards a buffer that has been stored. */
void handle_take_present(struct handle *h);

/* Moves a reader, or a writer that has nothing to be committed, to the current version. True: the kernel's pages are of another
 * one. */
bool handle_start_over(struct handle *h);

/* Records a local write, which each reader may know of. */
void handle_outdate_readers(const struct core *core, struct inode *inode);

/* Whether a read at this offset is to see the present version, and not that of the handle. */
bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms);

/* Switches h to whole, the bytes of a file that is in memory from now on (orphan.h). A pass through an older version is
 * finished first, unless that version is a prefix of whole. */
void handle_share(struct handle *h, const struct value *whole, int64_t now_ms);

/* Gives a reader a copy of the unstored bytes that it is reading, as an old version. It finishes its pass in that one if the znode
 * gets other bytes. */
void handle_hold_unstored(struct handle *h, const struct draft *draft);

/* Returns the whole version for a read at this offset, and its length in *len; NULL if the value has to be loaded first. A
 * direct reader advances here if the present value is cached; a cached reader has done so at GETATTR. */
const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len);

#endif
