/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_EVENTS_H
#define FUSEFS_CORE_EVENTS_H

/* Defines the events that the I/O layer passes to mount_step, the entry point of the mount's core.
 * See mount.h for an overview. */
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

/* ---- FUSE operations ------------------------------------------------------------------------- */

/* There is one value for each low-level libfuse operation that the mount implements, named after
 * that operation. */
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

/* The arguments of a FUSE operation. Members that the operation does not use are zero. */
struct op {
    enum op_kind kind;
    fuse_req_t req; /* the FUSE request, which gets exactly one reply; NULL for OP_FORGET */
    /* The id of the calling thread, or 0 if the caller is in another PID namespace or is the kernel
     * itself. */
    pid_t thread;
    uid_t uid; /* the caller's file system user and group */
    gid_t gid;
    mode_t umask;   /* the caller's, if the operation creates a file */
    bool is_helper; /* the caller is the helper process that raises inotify events */
    /* The value that the inode's invalidation counter (mount_time.notifications) had when the
     * request arrived. */
    unsigned notifications;
    uint64_t ino;     /* node id of the file, or of the directory that contains `name` */
    const char *name; /* the name of a directory entry or of an extended attribute */
    uint64_t new_dir; /* for OP_RENAME, the node id of the target's directory */
    const char *new_name;
    /* True if the member `file` is valid, because the operation opens a file or uses an open
     * file. */
    bool has_file;
    struct fuse_file_info file;
    /* The data to write, the value of an extended attribute, or the target of a symbolic link. For
     * OP_FORGET, this is an array of struct fuse_forget_data. */
    const void *bytes;
    size_t size; /* the length of `bytes`, or the size of the reply buffer */
    off_t offset;
    /* Depending on the operation, this holds the mode of a new file, or the FUSE_SET_ATTR_*,
     * RENAME_*, XATTR_*, LOCK_* or *_OK bits. For OP_SETLK, it is nonzero if the caller waits for
     * the lock. */
    unsigned flags;
    struct stat attr;             /* for OP_SETATTR; OP_MKNOD uses only st_rdev */
    struct flock range;           /* the lock, for OP_GETLK and OP_SETLK */
    struct fuse_pollhandle *poll; /* for OP_POLL; the core takes ownership; may be NULL */
    uint64_t poll_id;             /* for OP_POLL, the kernel's id of the poll handle */
    void *source;                 /* private to the I/O layer; valid until mount_step returns */
    /* True if the previous daemon had already begun this operation (ACTION_BEGUN) when this daemon
     * took over the mount. The operation may then have had side effects. */
    bool is_begun;
};

/* ---- events ---------------------------------------------------------------------------------- */

/* The kinds of event. The comment on a kind names the members of struct mount_event that it
 * sets. */
enum mount_event_kind {
    MOUNT_ON_START, /* always the first event */
    /* Restore the previous daemon's state from the member `saved`. When this daemon takes over a
     * mount, this event directly follows MOUNT_ON_START. */
    MOUNT_ON_RESTORE,
    MOUNT_ON_MOUNTED, /* the kernel has mounted the file system */
    MOUNT_ON_READY,   /* the daemon has reported its start, and the log is open */
    MOUNT_ON_OP,      /* the kernel has sent the request in `op` */
    /* The kernel has sent FUSE_INTERRUPT for the operation with the given `id`, which is pending or
     * was pending earlier. */
    MOUNT_ON_SIGNAL,
    MOUNT_ON_REPLY, /* the request or timer `zk_request` has completed with `result` */
    MOUNT_ON_WATCH, /* a watch has fired; sets `type` and `path` */
    /* A recursive watch has reported a change to a directory entry. The event sets `type`, `path`
     * and `name`. */
    MOUNT_ON_CHILD,
    MOUNT_ON_SESSION, /* the session's state has changed; sets `session` */
    MOUNT_ON_DONE,    /* `action` has completed; `err` is 0 or a negative errno */
    MOUNT_ON_NOTIFY,  /* a thread that sends notifications to the kernel is idle */
    /* Another daemon is about to take over the mount. The core must now finish any work that the
     * new daemon could not resume from the saved state. */
    MOUNT_ON_LEAVE,
    MOUNT_ON_DETACHED, /* the kernel has unmounted, and discarded its queued requests */
    MOUNT_ON_STOP,     /* shutdown begins; store the files that are only in memory */
    /* The session and the notifier threads have ended, so the core must reply to all remaining FUSE
     * requests. */
    MOUNT_ON_CLOSED,
    MOUNT_ON_UNMOUNTED, /* always the last event; open files count as closed */
};

enum { MOUNT_NOTIFICATION_COUNTS = 1024 };

struct mount_time {
    int64_t us;      /* monotonic */
    int64_t ms;      /* monotonic */
    int64_t wall_ms; /* since 1970 */
    /* An array of counters of kernel cache invalidations, indexed by node id modulo
     * MOUNT_NOTIFICATION_COUNTS. An inode's counter advances before and after each
     * ACTION_INVAL_ATTR and ACTION_INVAL_PAGES. The core needs the counters because the kernel
     * discards the attributes in a reply if the inode was invalidated after the request. */
    const atomic_uint *notifications;
};

/* The state that the previous daemon wrote with mount_save, from which this daemon takes over. */
struct mount_saved {
    const uint8_t *log;
    size_t len;
    /* mount_step sets this member to report whether it has restored the state. If it is false, the
     * saved state is damaged, and the mount must not serve requests. */
    bool is_restored;
    /* True if this daemon logs in to ZooKeeper with other credentials than the previous daemon did.
     * The mount must then not serve the cached znode values from the saved state. */
    bool has_other_login;
};

struct mount_event {
    enum mount_event_kind kind;
    /* The following members are set for every event. */
    struct mount_time now;
    struct zkc_state state;
    const struct identity *identity; /* the session's identity, or NULL if it is unchanged */
    /* Which of the following members are set depends on the kind of event. The pointers are
     * borrowed until mount_step returns. */
    const struct op *op;
    uint64_t id;
    struct zk_request *zk_request;
    const struct zkc_result *result;
    int type; /* the type of a watch event, such as ZOO_CHANGED_EVENT */
    const char *path;
    const char *name;
    enum zkc_event session;
    const struct action *action;
    int err;
    struct mount_saved *saved;
};

#endif
