/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_EVENTS_H
#define FUSEFS_CORE_EVENTS_H

/* The input of mount_step (mount.h). */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

#include "client/base/ensemble.h"

struct action;
struct identity;
struct zk_request;

/* ---- FUSE operations ----------------------------------------------------------------------------------------------------- */

/* libfuse's low-level operations, by their names there. */
enum op_kind {
    OP_LOOKUP,
    OP_FORGET,
    OP_GETATTR,
    OP_SETATTR,
    OP_MKNOD,
    OP_MKDIR,
    OP_UNLINK,
    OP_RMDIR,
    OP_RENAME,
    OP_SYMLINK,
    OP_READLINK,
    OP_LINK,
    OP_CREATE,
    OP_OPEN,
    OP_READ,
    OP_WRITE,
    OP_FLUSH,
    OP_FSYNC,
    OP_RELEASE,
    OP_FALLOCATE,
    OP_POLL,
    OP_OPENDIR,
    OP_READDIR,
    OP_READDIRPLUS,
    OP_FSYNCDIR,
    OP_RELEASEDIR,
    OP_STATFS,
    OP_ACCESS,
    OP_GETXATTR,
    OP_SETXATTR,
    OP_LISTXATTR,
    OP_REMOVEXATTR,
    OP_GETLK,
    OP_SETLK,
    OP_FLOCK,
};

/* The arguments of an operation. Unused ones are zero. */
struct op {
    enum op_kind kind;
    fuse_req_t req; /* gets exactly one reply; NULL for OP_FORGET */
    pid_t thread;   /* the caller; 0: in another PID namespace, or the kernel */
    uid_t uid;      /* its file system user and group */
    gid_t gid;
    bool is_helper;         /* that thread is the event helper */
    unsigned notifications; /* the inode's mount_time.notifications on arrival */
    uint64_t ino;           /* node id of the file, or of the directory that name is in */
    const char *name;       /* of an entry, or of an extended attribute */
    uint64_t new_dir;       /* OP_RENAME: the target */
    const char *new_name;
    bool has_file; /* it is done through an open file, or opens one */
    struct fuse_file_info file;
    const void *
        bytes; /* what is written or set, or a link's target; OP_FORGET: an array of struct fuse_forget_data */
    size_t size; /* of bytes, or of the reply buffer */
    off_t offset;
    /* The mode of a new file; FUSE_SET_ATTR_, RENAME_, XATTR_, LOCK_ or _OK bits; OP_SETLK: it may wait. */
    unsigned flags;
    struct stat attr;             /* OP_SETATTR; OP_MKNOD: st_rdev */
    struct flock range;           /* OP_GETLK, OP_SETLK */
    struct fuse_pollhandle *poll; /* OP_POLL: the core takes ownership; may be NULL */
    uint64_t poll_id;             /* OP_POLL: the kernel's number for that */
    void *source;                 /* for the I/O layer, during the step */
    bool is_begun;                /* a predecessor has had ACTION_BEGUN for it */
};

/* ---- events -------------------------------------------------------------------------------------------------------------- */

enum mount_event_kind {
    MOUNT_ON_START,     /* the first one */
    MOUNT_ON_RESTORE,   /* saved: the next one, if the mount is taken over */
    MOUNT_ON_MOUNTED,   /* the kernel has the file system */
    MOUNT_ON_READY,     /* the mount's caller has been answered, and the log is in place */
    MOUNT_ON_OP,        /* op */
    MOUNT_ON_SIGNAL,    /* id: FUSE_INTERRUPT for an operation that is or was pending */
    MOUNT_ON_REPLY,     /* zk_request, result */
    MOUNT_ON_WATCH,     /* type, path: a watch has fired */
    MOUNT_ON_CHILD,     /* type, path, name: a recursive watch reports a directory entry */
    MOUNT_ON_SESSION,   /* session: its state has changed */
    MOUNT_ON_DONE,      /* action, err: it has completed with 0 or -errno */
    MOUNT_ON_NOTIFY,    /* a notifier thread is idle */
    MOUNT_ON_LEAVE,     /* a successor will take over: finish what is not saved */
    MOUNT_ON_DETACHED,  /* the kernel has unmounted, and discarded its queued requests */
    MOUNT_ON_STOP,      /* shutdown begins: store what is only in memory */
    MOUNT_ON_CLOSED,    /* session and notifier have ended: reply to all pending requests */
    MOUNT_ON_UNMOUNTED, /* the last one: files that are open count as closed */
};

enum { MOUNT_NOTIFICATION_COUNTS = 1024 };

struct mount_time {
    int64_t us;      /* monotonic */
    int64_t ms;      /* the same */
    int64_t wall_ms; /* since 1970 */
    /* Sequence counters, indexed by node id modulo MOUNT_NOTIFICATION_COUNTS, that advance before and after each
     * ACTION_INVAL_ATTR and ACTION_INVAL_PAGES. The kernel discards attributes that it requested before an invalidation. */
    const atomic_uint *notifications;
};

/* What mount_save has written in the predecessor. */
struct mount_saved {
    const uint8_t *log;
    size_t len;
    bool is_restored; /* set by the step; false: the log is damaged, and the mount must not serve */
    bool has_other_login; /* than the predecessor, so its cached values are not for this mount */
};

struct mount_event {
    enum mount_event_kind kind;
    /* Set for every event. */
    struct mount_time now;
    struct zkc_state state;
    const struct identity *identity; /* as authenticated; NULL: unchanged */
    /* Set according to the kind, and borrowed for the step. */
    const struct op *op;
    uint64_t id;
    struct zk_request *zk_request;
    const struct zkc_result *result;
    int type; /* ZOO_CHANGED_EVENT ... */
    const char *path;
    const char *name;
    enum zkc_event session;
    const struct action *action;
    int err;
    struct mount_saved *saved;
};

#endif
