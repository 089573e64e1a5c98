/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_READ_H
#define FUSEFS_CORE_FILE_HANDLE_READ_H

/*
 * This module serves reads from an open file (a handle). Files use direct I/O, so every read(2)
 * reaches the daemon, which serves it from the version of the znode's value that the handle holds
 * (pass.h). With -o page_cache, reads can go through the page cache instead (compat/page_cache.h).
 * handle.h defines terms such as version, draft and pass.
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
    /* The program has read the handle's version of the file, so its changes are stored only if the
     * znode still has that version. */
    bool was_read;
    /* The kernel has read pages through this handle, for a memory mapping or for sendfile. */
    bool has_filled_pages;
    /* The file's state at the last read or at the open, for poll(2). See notify/poll.h. */
    int64_t seen;
    /* The sequence number of the latest file lock that reads through this handle have taken into
     * account. See lock/lockers.h. */
    uint64_t last_lock;
};

/* Returns true if the handle reads through the page cache instead of using direct I/O. */
bool handle_is_cached(const struct handle *h);

/* Returns true if the handle cannot get a newer version of the file, because the znode has been
 * deleted and its last value is not cached. */
bool handle_is_stranded(const struct handle *h);

/* Returns true if the handle holds an earlier version of the file than the latest known version. A
 * handle with unstored changes other than appends never counts as old, because it reads its own
 * draft (write buffer). */
bool handle_is_old(const struct handle *h);

/* Returns true if a read at offset 0 would return an outdated version of the file. This happens
 * just after the open, when the handle keeps the version that it opened (pass.h). It also happens
 * when no newer version is available (handle_is_stranded). */
bool handle_is_unread_stale(const struct handle *h);

/* Returns true if the handle's version of the file is a prefix of the latest version. A reader can
 * then switch to the latest version even in the middle of the file. */
bool handle_is_continued(const struct handle *h);

/* Gives a new read-only handle the latest version of the file, which must be cached, and sets the
 * flags for the reply to OPEN in fi. */
void handle_open_reader(struct handle *h, struct fuse_file_info *fi);

/* Switches the handle to the latest version of the file. If that version is not cached, h->value
 * becomes NULL. */
void handle_advance(struct handle *h);

/* Switches the handle to the latest version of the file, and marks that version as unread. Also
 * discards the handle's draft (write buffer), unless the draft holds appends. */
void handle_take_present(struct handle *h);

/* Switches the handle to the latest version of the file, as is necessary after a lock has been
 * granted. Does nothing if the handle has unstored changes. Returns true if the caller must
 * invalidate the kernel's cached pages. */
bool handle_start_over(struct handle *h);

/* Notifies the file's open handles that this host has stored the file. Any program on this host may
 * know about that write. The first read through each handle must therefore return the new
 * version. */
void handle_outdate_readers(const struct core *core, struct inode *inode);

/* Returns true if the handle must switch to the latest version of the file before it serves a read
 * at this offset. */
bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms);

/* Makes the handle read from memory after its file has been unlinked while open (orphan.h). `whole`
 * holds the contents that are kept in memory. If the reader is partway through an older version of
 * the file, it finishes that version first. It switches immediately if the older version is a
 * prefix of `whole`. */
void handle_share(struct handle *h, const struct value *whole, int64_t now_ms);

/* Gives a read-only handle a private copy of the draft (write buffer) that it is reading. The
 * reader can then read those bytes to the end, even if different bytes are stored in the znode.
 * Does nothing if memory is exhausted. */
void handle_hold_unstored(struct handle *h, const struct draft *draft);

/*
 * Returns the file contents from which a read at this offset is to be served, and sets *len to
 * their length. The result points to the start of the file, and does not include the handle's own
 * unstored appends. Returns NULL if the caller must load the znode's value first.
 *
 * A handle that uses direct I/O switches to the latest version in this function, if a switch is due
 * and that version is cached. A handle that uses the page cache has already switched during
 * GETATTR.
 */
const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len);

#endif
