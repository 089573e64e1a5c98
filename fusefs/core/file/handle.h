/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_H
#define FUSEFS_CORE_FILE_HANDLE_H

/*
 * A handle is the daemon's state for one open(2) of a file. Duplicated and inherited descriptors share it. This header covers its
 * lifetime, lookup, lock and size; handle_read.h and handle_write.h cover I/O.
 *
 * The terms of this directory:
 *
 *      version   a znode's bytes at one mzxid (struct value). The present version is the latest that the cache knows of.
 *      draft     the buffer that takes writes until they are stored in ZooKeeper (base/draft.h)
 *      commit    the operation that stores a draft or a value, with setData (commit.h)
 *      memfile   a file that exists only in the daemon's memory; all its handles share one draft (memfile.h)
 *      pass      a reader's reads from the start of the file to its end, which all see one version (pass.h)
 *      old       a handle is old, or stale, while it holds an earlier version than the present one (handle_is_old)
 *      guard     the znode of a lock that is held through the handle; a commit succeeds only while that znode exists
 *
 * A dirty draft has changes that no request carries yet. A struct dirty_mark is unrelated: it marks an object for the next save of
 * the takeover state (base/dirty.h).
 */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/draft.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle_read.h"
#include "fusefs/core/file/handle_write.h"
#include "fusefs/core/file/opener.h"

struct core;
struct handle;
struct handle_lock;
struct handle_made;
struct handle_page_cache;
struct handle_poll;
struct inode;
struct op;
struct request;
struct value;

/* A control file's overrides of the default operations; each may be NULL. read, write, flush and fsync must reply to the request or
 * keep it. */
struct handle_ops {
    void (*read)(struct request *r, struct handle *h, const struct op *op);
    void (*write)(struct request *r, struct handle *h, const struct op *op);
    void (*flush)(struct request *r, struct handle *h); /* also fsync, if that is NULL */
    void (*fsync)(struct request *r, struct handle *h);
    void (*release)(struct handle *h);                  /* before handle_release */
    void (*abandon)(struct handle *h); /* replaces release if the kernel never got the handle */
    bool (*is_expired)(const struct handle *h); /* the session that owned its znode has ended */
};

/* The open files of one inode. */
struct open_files {
    unsigned refs; /* one for each handle, released or not, and for each of their commits */
    struct list handles;
    unsigned writers;           /* handles open for writing */
    struct list active_writers; /* handles that may have changes; see handle_note_writer */
    /* These summaries spare a request the scan of all handles. The two flags stay set until the last handle is released. */
    bool has_cached;       /* a handle reads through the page cache */
    bool has_locked;       /* a handle has held a lock */
    int64_t settled_mzxid; /* version at which handle_has_unread_stale found no handle */
    int64_t poll_state;    /* the state that poll(2) reports, see notify/poll.h */
    bool is_appending;     /* an append is in flight, see commit_sm.h */
    struct list appends;   /* struct commit, waiting for that append */
    /* Between these two versions the file has changed only by this host's appends. */
    int64_t appended_from_mzxid;
    int64_t appended_to_mzxid;
};

/* Returns the inode's open files; an empty set if it has none. */
const struct open_files *open_files_of(const struct inode *inode);
/* Makes inode->open exist until the matching open_files_unref. */
void open_files_ref(struct inode *inode);
void open_files_unref(struct inode *inode);

enum handle_lock_state {
    HANDLE_LOCK_VALID,    /* the lock is held, or the handle has no lock */
    HANDLE_LOCK_DOUBTFUL, /* the lock may be lost; I/O fails until that is known */
    HANDLE_LOCK_LOST,     /* all I/O fails until the file is reopened */
};

struct handle_writeback {
    struct list link; /* in core->appenders, at least while lines are not stored */
    int64_t since_ms; /* monotonic time of the first unstored line, or of the last attempt */
};

struct handle {
    struct list link;        /* in inode->open->handles until released */
    struct list writer_link; /* in inode->open->active_writers, or in none */
    struct hlink by_fh;      /* in core->files */
    uint64_t fh;             /* the id in the kernel's requests; never reused */
    struct dirty_mark dirty;
    struct core *core;
    unsigned refs;       /* one for the kernel, and one for each waiting operation */
    struct inode *inode; /* referenced; the file that was opened */
    /* Referenced; the inode that has the znode. For DIR/.zk/data that is DIR; for an ordinary file it equals inode. */
    struct inode *node;
    const struct handle_ops *ops; /* NULL for an ordinary file */
    bool is_writable;
    bool is_fresh;       /* the handle has not been read or written */
    int64_t made_ms;     /* monotonic time when this open created the znode; 0: it existed */
    struct value *value; /* counted; the version that is read or changed; NULL: not loaded yet */
    bool is_text;        /* value is generated text, not a version of a znode */
    struct draft draft;  /* empty while the file is a memfile */

    /* State that belongs to the other modules of file/. */
    struct opener opener;
    struct handle_reader reader;
    struct handle_writer writer;
    struct handle_commit commit;
    struct handle_writeback writeback;

    /* Opaque here, and NULL unless the handle needs them. */
    struct handle_lock *lock;         /* handle.c; the handle holds or has held a lock */
    struct handle_page_cache *cached; /* compat/page_cache.h; reads use the page cache */
    struct handle_poll *poll;         /* notify/poll.h; a program has polled the handle */
    struct handle_made *made;         /* control/control_made.h */
};

/* Returns the handle for a fuse_file_info.fh, and marks it for the next save of the takeover state. Returns NULL for
 * HANDLE_HELPER_FH. */
struct handle *handle_from_fh(const struct core *core, uint64_t fh);

/* The fh of the event helper's opens, which have no handle. */
#define HANDLE_HELPER_FH UINT64_MAX

/* ---- lifetime ------------------------------------------------------------------------------------------------------------ */

/* Returns a new handle, whose one reference belongs to the kernel. flags are those of open(2). */
struct handle *handle_new(struct core *core, struct inode *inode, struct inode *node, int flags,
                          pid_t opener);
/* Returns a reference to the version that a new handle starts from; NULL if the value is not cached, or memory is exhausted. */
struct value *handle_first_value(const struct inode *node);

/* Discards the handle's version, draft and error. */
void handle_reset(struct handle *h);

/* Handles RELEASE, and drops the kernel's reference. */
void handle_release(struct handle *h);
/* Releases a handle whose open reply did not reach the kernel. */
void handle_abandon(struct handle *h);
/* Releases the handles that are still open after the unmount. */
void handle_release_all(struct core *core);

struct handle *handle_ref(struct handle *h);
/* Drops a reference. h may be NULL. */
void handle_unref(struct handle *h);

/* ---- lookup -------------------------------------------------------------------------------------------------------------- */

/* Returns the inode's first handle that satisfies the predicate, or NULL. */
struct handle *handle_find(const struct inode *inode, bool (*is_it)(const struct handle *h));

/* Adds a writable handle to its inode's active writers. Call it whenever handle_has_unstored may become true. Until then,
 * searches for writers skip the handle. */
void handle_note_writer(struct handle *h);
/* Like handle_find, but searches only the active writers. */
struct handle *handle_find_writer(const struct inode *inode, bool (*is_it)(const struct handle *h));
/* Whether handle_is_unread_stale is true for any handle of the inode. */
bool handle_has_unread_stale(const struct inode *inode);

/* Some requests, such as the GETATTR of fstat(2), name no handle. The next three find it by the calling thread, or return NULL. */

/* Finds the handle with which this thread created the znode. */
struct handle *handle_find_made(const struct inode *inode, pid_t opener);
/* Finds a handle with unstored changes whose last writer is this thread. */
struct handle *handle_find_changed(const struct inode *inode, pid_t changer);
/* Finds the handle whose size this thread's stat(2) must report; NULL means the stored size. Thread 0 can be any caller in
 * another PID namespace, so it gets the largest candidate: a read of that many bytes is never cut short. */
const struct handle *handle_find_for_size(const struct inode *inode, pid_t thread);

/* ---- properties ---------------------------------------------------------------------------------------------------------- */

/* Whether a remote change must leave the open file's pages alone. That is so if this host is not writing the file, and the file
 * either matches the option replace (is_selected) or is an ELF object. FUSE does not report mappings, so an open ELF object
 * counts as a running program or a loaded library. */
bool handle_keeps_pages(const struct inode *inode, bool is_selected);

/* Whether a program has polled the handle; see notify/poll.h. */
bool handle_is_polled(const struct handle *h);

/* Whether the handle's znode has been deleted, and the file has not become a memfile. */
bool handle_is_deleted(const struct handle *h);
/* Whether the handle's znode has been deleted, or handle_ops.is_expired reports the end of its session. */
bool handle_is_lost(const struct handle *h);
/* Whether the handle created the znode less than a second ago, has not been read or written, and the znode is unchanged. */
bool handle_is_just_made(const struct handle *h, int64_t now_ms);
/* Whether the handle holds a lock, or has lost one. The kernel must not cache attributes then, so that the daemon can refuse
 * each read. */
bool handle_is_locked(const struct handle *h);

/* Returns the path of the handle's guard; NULL if the handle holds no lock. */
const char *handle_guard(const struct handle *h);
/* Sets the guard, and takes ownership of the path. NULL also ends the state HANDLE_LOCK_DOUBTFUL. */
void handle_set_guard(struct handle *h, char *take_path);

enum handle_lock_state handle_lock_state(const struct handle *h);
/* Has no effect once the lock is lost. */
void handle_set_lock_state(struct handle *h, enum handle_lock_state state);
/* Sets the state HANDLE_LOCK_LOST, and records why. */
void handle_lose_lock(struct handle *h, enum cause cause);
/* Returns why the lock was lost; CAUSE_LOCK_LOST if no cause is recorded yet. */
enum cause handle_lock_loss(const struct handle *h);

/* Whether the handle's lock, if any, is neither lost nor in doubt. */
static inline bool handle_is_lock_in_order(const struct handle *h)
{
    return handle_lock_state(h) == HANDLE_LOCK_VALID;
}

/* Returns the errno for I/O through a handle whose lock is lost or in doubt; otherwise 0. That is EIO, except after a failure
 * under a lock directory (ops/lock_directory.h): SQLite would take EIO for a corrupt database, so it gets ESTALE. */
static inline int handle_lock_errno(const struct handle *h)
{
    return handle_is_lock_in_order(h) ? 0 : h->draft.error == ESTALE ? ESTALE : EIO;
}

/* Whether lseek(SEEK_END) must count from handle_size instead of the stored size. That is so for an old handle. It is also so
 * for a handle that has changed the file, unless a reader uses the page cache: the kernel keeps only one size for the file. */
bool handle_has_own_size(const struct handle *h);
/* Returns the file's size as the handle sees it, including its unstored changes. */
size_t handle_size(const struct handle *h);

#endif
