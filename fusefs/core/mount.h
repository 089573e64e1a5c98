/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_MOUNT_H
#define FUSEFS_CORE_MOUNT_H

/*
 * START HERE: a mount as one pure function. mount_step(core, event, actions) handles one event and returns the actions to
 * take. The core has no clock, thread, lock or descriptor; the I/O layer, fusefs/runtime, has them.
 *
 *      events                                      actions
 *      FUSE request ---------+                +--> FUSE reply
 *      ZooKeeper reply ------+                +--> ZooKeeper request
 *      watch event ----------+--> mount_step -+--> invalidate the kernel's cache
 *      session state --------+                +--> raise an inotify event
 *      timer expired --------+                +--> query /proc
 *      action completed -----+                +--> start a timer
 *
 * The caller guarantees:
 *
 *      1. Steps do not overlap.
 *      2. Every action is executed, in order, after its step has returned.
 *      3. ZooKeeper requests are sent in the order of their steps, and each gets one MOUNT_ON_REPLY.
 *      4. MOUNT_ON_NOTIFY comes from one of two notifier threads, which serve no FUSE requests. Only their steps return actions
 *         that block. At most one waits for the event helper, so the other is free for invalidations.
 *      5. The release barrier: an OP_RELEASE has its step before any operation that the kernel sent after it.
 */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "client/base/ensemble.h"

struct ACL_vector;
struct core;
struct fusefs_options;
struct identity;
struct record_log;
struct request;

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

/* ---- ZooKeeper requests and timers --------------------------------------------------------------------------------------- */

/* Each is the function of that name in client/zkc/zkc.h. The reads come first. */
enum zk_request_kind {
    ZK_REQUEST_GET,
    ZK_REQUEST_EXISTS,
    ZK_REQUEST_CHILDREN,
    ZK_REQUEST_GET_ACL,
    ZK_REQUEST_SET,
    ZK_REQUEST_SET_ACL,
    ZK_REQUEST_CREATE,
    ZK_REQUEST_DELETE,
    ZK_REQUEST_MULTI,
    ZK_REQUEST_UNWATCH,
    ZK_REQUEST_WATCH_TREE,
    ZK_REQUEST_UNWATCH_TREE,
    ZK_REQUEST_THIN_WATCHES,
    ZK_REQUEST_CANCEL, /* cancels the write with this id if unsent; completes at once */
    ZK_REQUEST_TIMER,  /* completes after delay_ms with ZOK, or earlier with ZCLOSING */
};

static inline bool zk_request_is_read(enum zk_request_kind kind)
{
    return kind <= ZK_REQUEST_GET_ACL;
}

/* Owned by the core, which frees it in the step of its reply. */
struct zk_request {
    struct list link; /* for the I/O layer, until it is sent */
    void *sender;     /* for the I/O layer */
    enum zk_request_kind kind;
    uint64_t id;    /* of a write that can be cancelled; else 0 */
    int refusal;    /* if not ZOK, nothing is sent and this is the result */
    unsigned flags; /* of a read: ZKC_WATCH ...; ZK_REQUEST_UNWATCH: UNWATCH_ bits */
    const void *data;
    int len;     /* of the data; -1: null data */
    int version; /* -1: any */
    int mode;    /* ZK_REQUEST_CREATE: ZOO_EPHEMERAL ... */
    int64_t ttl_ms;
    const struct ACL_vector *acl;
    struct zkc_step *steps;   /* ZK_REQUEST_MULTI */
    const char *const *names; /* ZK_REQUEST_THIN_WATCHES */
    int count;                /* of the steps, or of the names */
    int delay_ms;
    /* Private to the core, see zk_request.h. */
    struct request *requester;
    struct ACL_vector own_acl; /* owned; acl may point to it */
    zkc_done_fn done;
    bool is_pending_request; /* counted in core.pending_requests */
    bool is_change;          /* counted in core.pending_changes */
    bool is_awaited;         /* counted in requests.awaited */
    unsigned weight;         /* counted in requests.background */
    int retry_ms;            /* the last pause after a refusal; 0: none */
    zkc_after_fn wake;
    void *arg;
    char path[];
};

enum { UNWATCH_DATA = 1, UNWATCH_CHILDREN = 2 };

/* ---- process queries ----------------------------------------------------------------------------------------------------- */

/* The disposition of the signals that are pending for a blocked caller. */
enum caller {
    CALLER_WAITS, /* they can wait: SIGCHLD, or those of a runtime or profiler */
    CALLER_ASKS,  /* a handler is to run: SIGINT, SIGTERM, SIGALRM ... */
    CALLER_DIES,  /* one is fatal */
    CALLER_STOPS, /* one stops the process; the kernel restarts an interrupted wait for a lock when it continues */
};

/* What proc_query.found says of the thread. Unless noted, a predicate is false if the thread is not visible. */
enum proc_query_kind {
    PROC_QUERY_SIGNALS,         /* its enum caller */
    PROC_QUERY_PROCESS,         /* its process; 0: not visible */
    PROC_QUERY_REPLACER,        /* its monotonic start time if it is a replacer; else -1 */
    PROC_QUERY_OFFSET,          /* its offset in the file st_ino; -1: not open, or unknown */
    PROC_QUERY_IS_ALIVE,        /* whether it still runs */
    PROC_QUERY_IS_UMOUNT,       /* whether it is umount(8) */
    PROC_QUERY_ONLY_READS,      /* whether its system call only reads what it looks up */
    PROC_QUERY_IS_SAME_PROCESS, /* whether opener is in its process, or PROC_QUERY_UNKNOWN */
    PROC_QUERY_HAS_WRITER, /* whether its process or a child can write st_ino, or PROC_QUERY_UNKNOWN */
    PROC_QUERY_IS_TRUNCATE,    /* whether its system call is truncate(2) */
    PROC_QUERY_EDITS_IN_PLACE, /* whether its command line has the option -i.tmp */
    PROC_QUERY_COUNT,
};

enum { PROC_QUERY_UNKNOWN = -1 };

struct proc_query {
    enum proc_query_kind kind;
    pid_t thread;
    pid_t opener;
    uint64_t st_ino;        /* of the file; not its path, which is another one in a container */
    uint64_t former_st_ino; /* that it had in memory, and that the kernel may still show */
    /* PROC_QUERY_OFFSET: the kernel says that the thread's system call is about a descriptor of the file. */
    bool by_descriptor;
    /* The result. */
    int64_t found;
    bool only_asks; /* PROC_QUERY_OFFSET: the call is fstat or lseek, and reads nothing */
    bool is_pread;  /* PROC_QUERY_OFFSET: the call names its offset */
    /* Private to the core, see action.h. */
    uint64_t id;
    void (*done)(void *arg, const struct proc_query *p);
};

/* ---- actions ------------------------------------------------------------------------------------------------------------- */

enum action_kind {
    ACTION_ZK_SEND, /* send mount_actions.zk_requests */
    /* Reply to req with: */
    ACTION_REPLY_ERR,    /* number, an errno or 0 */
    ACTION_REPLY_ENTRY,  /* entry */
    ACTION_REPLY_CREATE, /* entry and file */
    ACTION_REPLY_OPEN,   /* file */
    ACTION_REPLY_ATTR,   /* entry.attr and entry.attr_timeout */
    ACTION_REPLY_BYTES,  /* number bytes of text */
    ACTION_REPLY_WRITE,  /* number, the bytes written */
    ACTION_REPLY_SIZE,   /* number, the buffer size for extended attributes */
    ACTION_REPLY_POLL,   /* number, the events of poll(2) */
    ACTION_REPLY_STATFS, /* statfs */
    ACTION_REPLY_LOCK,   /* range */
    /* Kernel notifications that do not block: */
    ACTION_INVAL_ATTR, /* invalidate the attributes of ino */
    ACTION_WAKE_POLL,  /* wake poll, and free it; without one, the poll_id number */
    ACTION_FREE_POLL,  /* only free poll */
    /* Those that may block, for the notifier threads only: */
    ACTION_INVAL_PAGES, /* invalidate the attributes and pages of ino */
    ACTION_STORE_BYTE,  /* store the byte text at the offset number of ino, which raises its size */
    ACTION_INVAL_ENTRY, /* invalidate the name text in the directory ino */
    ACTION_DELETE_ENTRY, /* the same, and its node id, number, has been deleted */
    /* have the event helper raise the enum event_kind number at the path text; a rename comes from more */
    ACTION_RAISE,
    ACTION_SHRINK, /* have the helper make the kernel evict all unused dentries */
    /* The rest: */
    ACTION_PROC_QUERY, /* fill in the result of query */
    ACTION_PRINT, /* print the struct report in more: make text its lines and number their length */
    ACTION_LOG,   /* write text to the log: number is the enum log_level, module the module */
    ACTION_BEGUN, /* save that the pending request begun has had effects; with number, that it has succeeded */
    ACTION_TRIM,    /* return free memory to the system; number bytes have been freed */
    ACTION_DRAINED, /* after MOUNT_ON_STOP: nothing is left to be stored */
    ACTION_NOTHING, /* a barrier: reports that the preceding actions are complete */
};

/* When a completed action comes back as MOUNT_ON_DONE. */
enum action_report {
    REPORT_NEVER,
    REPORT_FAILURE,
    REPORT_DOUBT, /* if it has failed, or if another step has been taken since its own */
    REPORT_ALWAYS,
};

struct action {
    enum action_kind kind;
    enum action_report report;
    fuse_req_t req;
    uint64_t ino;
    uint64_t number;
    char *text; /* mount_actions_fini frees this and more */
    void *more;
    union {
        struct {
            struct fuse_entry_param entry;
            struct fuse_file_info file;
        };
        struct statvfs statfs;
        struct flock range;
        struct fuse_pollhandle *poll;
        struct proc_query query;
        const char *module;
        fuse_req_t begun;
    };
    void (*done)(struct core *core, const struct action *m, int err); /* private to the core */
    void *arg;
};

/* Most steps have no more actions than this, and need no memory for them. */
enum { ACTIONS_INLINE = 4 };

/* The output of one step. Must not be copied. */
struct mount_actions {
    struct action *all; /* inline_storage, or owned */
    size_t count;
    size_t cap;
    struct list zk_requests; /* struct zk_request, oldest first */
    /* If not 0, the operation is pending, and a signal to its caller is a MOUNT_ON_SIGNAL with this id. */
    uint64_t waiting_id;
    int64_t notify_ms; /* monotonic time of the next MOUNT_ON_NOTIFY; INT64_MAX: none */
    /* The step took the reply to a read, and at most sends more reads. To a successor that is the same as a reply that never
     * came, so mount_save may wait for a later step. */
    bool only_reads;
    struct action inline_storage[ACTIONS_INLINE];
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

/* ---- the function -------------------------------------------------------------------------------------------------------- */

/* See read/background.h. */
enum { MOUNT_WINDOW = 512 };

/* In a directory with at least this many entries, one setWatches sets their watches, and each is read by one getACL. */
enum { MOUNT_SERIES_MIN = 8 };

/* The pointers are borrowed for the mount's lifetime. */
struct mount_setup {
    const struct fusefs_options *options;
    const struct ACL_vector *new_acl; /* that new znodes get */
    const char *host;                 /* this host's name, for lock znodes */
    bool is_privileged;               /* the daemon runs as root */
    unsigned window;                  /* background requests in flight; 0: MOUNT_WINDOW */
    unsigned series_min;              /* 0: MOUNT_SERIES_MIN */
    uint64_t seed;                    /* random; for hash tables */
    uint8_t secret[16];               /* random; the GUIDs of locks are made of it */
};

/* Returns a mount with an empty cache. */
struct core *mount_new(const struct mount_setup *setup);

/* Handles the event and fills in actions, which need not be initialized. Cannot fail: errors become replies. */
void mount_step(struct core *core, const struct mount_event *event, struct mount_actions *actions);

/* Returns the first invariant that the last step has left broken, as a static text, or NULL. It visits every inode, so only
 * tests and the simulator call it. */
const char *mount_find_broken_invariant(struct core *core);

/* Frees what the actions own, once they have been executed. */
void mount_actions_fini(struct mount_actions *actions);

/* Appends to the log what the steps since the last call have changed, or else the whole state. A successor can continue from
 * here, provided that the actions of those steps are executed only afterwards. */
void mount_save(struct core *core, struct record_log *log, bool is_whole);

/* Has the next calls of mount_save append a copy of the whole state as well, a few hundred inodes each. */
void mount_begin_copy(struct core *core);
/* Whether that copy is incomplete. Once it is complete, a successor needs no record from before it. */
bool mount_is_copying(const struct core *core);

/* Returns the number of inodes, each of which has a record in such a copy. */
size_t mount_inode_count(const struct core *core);

/* What is known of a daemon's options; all 0 if it has saved none. */
struct mount_predecessor {
    bool has_posix;
    bool has_other_acl; /* than the successor */
    int session_timeout_ms;
    int max_data;
};

/* Returns why a mount that has saved this log cannot continue with these options, for the caller to free; NULL if it can. */
char *mount_find_conflict(const uint8_t *log, size_t len, const struct fusefs_options *options,
                          const struct mount_predecessor *known);

enum mount_access {
    MOUNT_ACCESS_READ,
    MOUNT_ACCESS_WRITE,
    MOUNT_ACCESS_CREATE, /* of a child */
    MOUNT_ACCESS_DELETE,
};

/* Calls fn for what that mount depends on: open and unstored files, some directories that it may read, and the znodes of its locks and services. */
void mount_each_access(const uint8_t *log, size_t len,
                       void (*fn)(void *arg, enum mount_access access, const char *path),
                       void *arg);

/* Whether a ZooKeeper write is in flight. */
bool mount_is_changing(const struct core *core);
/* After MOUNT_ON_LEAVE: whether a change that may be unsent has no reply yet. If that is ZKC_WITHDRAWN, its request gets EINTR. */
bool mount_is_withdrawing(const struct core *core);

/* Whether the holder of a lock may still rely on its user.zk.lease. Closing the session would release the lock early. */
bool mount_has_lease(const struct core *core, int64_t now_ms);

/* Whether the watch event reports a change of a directory with user.zk.quiet: of its names, or of an entry's data. */
bool mount_is_quiet_event(const struct core *core, int type, const char *path);

/* Calls fn for each file that is still only in memory, so that the caller can rescue it. */
void mount_each_unstored(const struct core *core,
                         void (*fn)(void *arg, const char *path, const char *bytes, size_t len),
                         void *arg);

/* Frees a mount whose last step has been taken. */
void mount_free(struct core *core);

#endif
