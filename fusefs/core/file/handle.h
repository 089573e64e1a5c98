/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_H
#define FUSEFS_CORE_FILE_HANDLE_H

/*
 * An open file. Every read(2) reaches the daemon (direct I/O) and is served from the handle's own version (pass.h). A writer has
 * a private buffer, which is stored by one setData (commit.h). compat/page_cache.h has the alternative for old kernels.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/file/opener.h"
#include "fusefs/core/file/pass.h"

struct core;
struct handle;
struct inode;
struct op;
struct request;
struct value;

/* What a file that is no znode does in its own way; NULL: as a znode's. The first three answer the request or keep it. */
struct handle_ops {
    void (*read)(struct request *r, struct handle *h, const struct op *op);
    void (*write)(struct request *r, struct handle *h, const struct op *op);
    void (*flush)(struct request *r, struct handle *h); /* fsync too */
    void (*release)(struct handle *h);                  /* before handle_release */
    void (*abandon)(struct handle *h); /* in its place, if the kernel has never had the handle */
};

struct handle {
    struct list link; /* in inode->handles until released */
    struct core *core;
    unsigned refs;       /* the kernel's, and those of operations that wait */
    struct inode *inode; /* referenced; what was opened */
    struct inode *node;  /* referenced; whose znode it is: the same, or the directory of .zk/data */
    const struct handle_ops *ops; /* NULL: a znode's */
    struct opener opener;
    bool is_fresh; /* nothing has been done with it */
    bool is_text;  /* value is generated text, not a version of a znode */

    /* Reading. */
    struct value *value; /* counted; the version that is read or changed; NULL: not loaded yet */
    struct pass pass;
    uint64_t last_lock; /* of who reads, see lockers.h, when he read last */

    bool has_filled_pages; /* for a mapping or sendfile */
    struct cached_reader cached;

    /* Writing. */
    bool is_writable;
    char *data; /* owned */
    size_t len;
    size_t cap;
    bool has_data;  /* data is the whole content to be (append: what is added) */
    bool is_append; /* data is what was added, wherever the end is by then */
    /* An append that was truncated: data is the whole content, writes go to its end. */
    bool is_at_end;
    bool any_version;    /* replaces the value whatever it is by now */
    bool was_read;       /* the writer has seen the old value */
    bool is_dirty;       /* data differs from what ZooKeeper was last told */
    bool has_one_write;  /* is_dirty by the last write alone */
    bool only_truncated; /* dirty, but nothing has been written */
    bool is_flushed;     /* not written since a close that stored it, or reported why not */
    int sticky_error;    /* errno of a write that is missing: nothing is committed; 0: none is */
    int64_t used_ms;     /* monotonic time of the open, or of the last write */
    int64_t made_ms;     /* monotonic time when this open made the znode; 0: it was there */
    pid_t changer;       /* thread that wrote or truncated last */
    bool committing;     /* a commit is on its way */
    struct list waiters; /* struct commit, for the next one */
    /* in core->added, while lines wait there to be stored: append_writeback.h */
    struct list appenders;
    int64_t appended_ms; /* monotonic time of the first of them */

    /* A lock that is held through it. */
    char *guard;           /* owned; path of the lock's entry; NULL: none is held */
    bool is_lock_lost;     /* nothing can be read or written any more */
    bool is_lock_doubtful; /* ... or nothing until it is known whether it is lost */

    /* poll.h */
    struct fuse_pollhandle *poll; /* owned; whom to wake; NULL: nobody */
    bool is_polled;               /* somebody has asked for changes */
    unsigned poll_reports;        /* times that the last change has been told */
    int64_t seen;                 /* state of the file that has been read, or opened; mzxid */

    /* control_made.h */
    int64_t session_id; /* that its znode lives in; 0: it outlives sessions */
    size_t cursor;      /* how much of the name has been read */
};

/* Returns the number by which the kernel knows the handle. */
static inline uint64_t handle_to_fh(struct handle *h)
{
    return (uint64_t)(uintptr_t)h;
}

/* Returns the handle of such a number. */
static inline struct handle *handle_from_fh(uint64_t fh)
{
    return (struct handle *)(uintptr_t)fh;
}

/* What the event helper's opens get: they have no handle. */
#define HANDLE_HELPER_FH UINT64_MAX

/* ---- life -------------------------------------------------------------------------------------------------------------- */

/* Returns a handle of the inode, with one reference, the kernel's. flags are those of open(2). */
struct handle *handle_new(struct core *core, struct inode *inode, struct inode *node, int flags,
                          pid_t opener);
/* Returns the version that a handle of the znode starts from, counted; NULL if that is not known, or without memory. */
struct value *handle_first_value(const struct inode *node);
/* Has a writer of a file that has just been made go on from the value that it was made with, whatever others have made of it
 * since. made NULL: that is not kept. */
void handle_start_new(struct handle *h, struct value *made);

/* Takes in the kernel's last close, and gives its reference back. */
void handle_release(struct handle *h);
/* Does the same for a handle that the kernel has never had, because its open was not answered. */
void handle_abandon(struct handle *h);
/* Releases what is still open when the mount has ended, of which the kernel does not tell. */
void handle_release_all(struct core *core);

struct handle *handle_ref(struct handle *h);
/* Gives a reference back. NULL is fine. */
void handle_unref(struct handle *h);

/* ---- finding one ------------------------------------------------------------------------------------------------------- */

/* Returns the first handle of the inode that is_it is true of, or NULL. */
struct handle *handle_find(const struct inode *inode, bool (*is_it)(const struct handle *h));

/* The next three find a handle that the kernel does not name in its request, or return NULL. */

/* Finds the one with which this thread has made the znode. */
struct handle *handle_find_made(const struct inode *inode, pid_t opener);
/* Finds the one with which this thread has changed the file last, for its fstat(2). */
struct handle *handle_find_changed(const struct inode *inode, pid_t changer);
/* Finds the one whose size this thread's stat(2) reports; NULL for the stored size. An unknown caller gets the largest size
 * that it could mean: a read of that many bytes is never cut short. */
const struct handle *handle_find_for_size(const struct inode *inode, pid_t thread);

/* ---- what it is like --------------------------------------------------------------------------------------------------- */

/* Whether it reads through the page cache. */
bool handle_is_cached(const struct handle *h);
/* Whether it has been polled, see poll.h. */
bool handle_is_polled(const struct handle *h);
/* Whether it holds an older version than the published one, and is not about to replace it. */
bool handle_is_old(const struct handle *h);
/* Whether it is old, and a read at offset 0 still gets its version. */
bool handle_is_unread_stale(const struct handle *h);

/* Whether it has no version to move on to: the znode is gone, and its last value is not cached. */
bool handle_is_stranded(const struct handle *h);

/* Whether its version is a prefix of the present one, so that moving on mixes nothing. */
bool handle_is_continued(const struct handle *h);

/* Whether it has changes that the ensemble has not acknowledged. */
bool handle_has_unstored(const struct handle *h);

/* Whether it has such changes and may be mapped. The kernel's size and pages must then be those of this handle, or the kernel
 * would discard dirty pages. */
bool handle_is_mapped_writer(const struct handle *h);

/* Whether its znode is gone, by itself or with the session that it lived in. */
bool handle_is_lost(const struct handle *h);
/* Whether it has made the file a moment ago, and nothing has happened to that since. */
bool handle_is_just_made(const struct handle *h, int64_t now_ms);
/* Whether a lock is held through it, or was lost. Attributes must not be cached then: each read is to ask for them, and may have
 * to be refused. */
bool handle_is_locked(const struct handle *h);

/* Whether no lock that was held through it is lost, or may be. */
static inline bool handle_is_lock_in_order(const struct handle *h)
{
    return !h->is_lock_lost && !h->is_lock_doubtful;
}

/* Whether it sees another size than the published one, from which lseek(SEEK_END) counts. So does a reader that is behind; and a
 * writer, unless somebody reads through the page cache, for which the kernel has one size. */
bool handle_has_own_size(const struct handle *h);
/* Returns the bytes that the file has, or will have, for it. */
size_t handle_size(const struct handle *h);
/* Returns the bytes that the file can have: what fits a request along with the path, and with the check of its lock. */
size_t handle_limit(const struct handle *h);

/* ---- all handles of an inode ------------------------------------------------------------------------------------------- */

/* Whether somebody has written what is not committed, or has the file open for write and has opened or written it since that
 * monotonic time. With 0 it is enough that he has it open. */
bool handle_has_writer(const struct inode *inode, int64_t since_ms);
/* Records a local write, which each reader may know of. */
void handle_outdate_readers(const struct core *core, struct inode *inode);

/* ---- reading ----------------------------------------------------------------------------------------------------------- */

/* Makes h a reader of the inode's kept value, and fills in what the kernel is to do. */
void handle_open_reader(struct handle *h, struct fuse_file_info *fi);
/* Whether a read at this offset is to see the present version, and not that of the handle. */
bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms);
/* Returns the whole version that a read at this offset gets, and its length in *len; NULL if the value has to be loaded first. A
 * direct reader moves on here if the present value is kept; a cached one has done so at GETATTR. */
const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len);
/* Notes that a read through h has been answered, which did not show what others have written and not committed. */
void handle_note_read(const struct handle *h);
/* Gives h the present version; none if that is not cached. */
void handle_advance(struct handle *h);

/* Does the same, and discards a buffer that has been stored. */
void handle_take_present(struct handle *h);

/* Moves a reader, or a writer that has nothing to be committed, to the current version. True: the kernel's pages are of another
 * one. */
bool handle_start_over(struct handle *h);
/* Has h share whole, the bytes of a file that lives in memory from now on (orphan.h). Who is in the middle of an older version
 * ends that first, unless whole only continues it. */
void handle_share(struct handle *h, const struct value *whole, int64_t now_ms);

/* ---- writing ----------------------------------------------------------------------------------------------------------- */

/* The value has to be loaded first. */
enum { HANDLE_NOT_LOADED = -1 };

/* Returns 0, or why nothing that is written can be stored: another client has deleted the file or its directory. */
int handle_write_errno(const struct handle *h);

/* Returns 0, or what is known to prevent storing the bytes that were written. */
int handle_store_errno(const struct handle *h);

/* Prepares data for a write: 0, ENOMEM or HANDLE_NOT_LOADED. */
int handle_make_private(struct handle *h);
/* Makes data the whole content, of an append too, so that it can be truncated to any length. Errors as above. */
int handle_make_whole(struct handle *h);
/* Writes into data: 0, or ENOMEM and nothing has changed. */
int handle_write(struct handle *h, const char *bytes, size_t len, off_t offset);
/* Sets the length of data, with the same errors. Length 0 always succeeds. */
int handle_truncate(struct handle *h, size_t len);

/* Returns the bytes of the whole lines that were appended through it and are not in the znode yet. */
size_t handle_appended_lines(const struct handle *h);
/* Gives up all that was appended, since one write of it is missing. */
void handle_discard_appended(struct handle *h);
/* Takes the last write of an append back, which had this length and was reported as failed: it must not reach the file later. */
void handle_take_back(struct handle *h, size_t len);
/* Takes the last write back, which had this length and was called back before anything of it was sent. */
void handle_undo_write(struct handle *h, size_t len);

#endif
