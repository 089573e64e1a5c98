/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_MOUNT_H
#define FUSEFS_CORE_MOUNT_H

/*
 * START HERE: a mount as one pure function. mount_step(core, event, moves) takes in one event, and says what is to be done
 * about it. The core has no clock, thread, lock or descriptor; fusefs/shell has them.
 *
 *      events                                                  moves
 *      the kernel asks for an operation --+                +--> answer the kernel
 *      the ensemble answers --------------+                +--> ask the ensemble
 *      a watch fires ---------------------+--> mount_step -+--> drop what the kernel has cached
 *      the session changes its state -----+                +--> raise an inotify event
 *      a time has come -------------------+                +--> look at a process
 *      a move has been carried out -------+                +--> wake me at
 *
 * The caller owes the core five things:
 *
 *      1. One step at a time.
 *      2. Every move is carried out, in the order of its step, and with no step under way on that thread.
 *      3. Asks reach the ensemble in the order of all steps, and each gets one MOUNT_ON_REPLY.
 *      4. MOUNT_ON_NOTIFY comes from one thread, the teller, which answers nobody else's requests. Only its steps have moves
 *         that wait for the kernel.
 *      5. An OP_RELEASE has its step before any operation that the kernel sent after it.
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
#include "fusefs/core/base/ensemble.h"

struct ACL_vector;
struct core;
struct fusefs_options;
struct identity;
struct request;

/* ---- an operation of the kernel ------------------------------------------------------------------------------------------ */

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

/* The arguments of an operation. What it does not have is zero. */
struct op {
    enum op_kind kind;
    fuse_req_t req;         /* to be answered once; NULL: OP_FORGET, which gets no answer */
    pid_t thread;           /* that asks; 0: of another PID namespace, or the kernel itself */
    bool is_helper;         /* that thread is the event helper */
    unsigned notifications; /* mount_time.notices of the inode when the kernel asked */
    uint64_t ino;           /* node id of the file, or of the directory that name is in */
    const char *name;       /* of an entry, or of an extended attribute */
    uint64_t new_dir;       /* OP_RENAME: the target */
    const char *new_name;
    bool has_file; /* it is done through an open file, or opens one */
    struct fuse_file_info file;
    const void *bytes; /* what is written or set; OP_FORGET: an array of struct fuse_forget_data */
    size_t size;       /* of that, or of the room for the answer */
    off_t offset;
    /* The mode of a new file; FUSE_SET_ATTR_, RENAME_, XATTR_, LOCK_ or _OK bits; OP_SETLK: it may wait. */
    unsigned flags;
    struct stat attr;             /* OP_SETATTR */
    struct flock range;           /* OP_GETLK, OP_SETLK */
    struct fuse_pollhandle *poll; /* OP_POLL: the core's from now on; NULL: nobody is to be woken */
};

/* ---- asks: requests to the ensemble, and timers -------------------------------------------------------------------------- */

/* Each is the function of that name in fusefs/zkc/zkc.h. */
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
    /* calls the change with this id back, if it has not been sent yet; answered at once */
    ZK_REQUEST_CANCEL,
    ZK_REQUEST_TIMER, /* answered after delay_ms with ZOK, or earlier with ZCLOSING */
};

/* Belongs to the core, which frees it in the step of its answer. */
struct zk_request {
    struct list link; /* the shell's, until it is sent */
    void *sender;     /* the shell's */
    enum zk_request_kind kind;
    uint64_t id;    /* of a change that may be called back; else 0 */
    int refusal;    /* not ZOK: nothing is to be sent, and this is the answer */
    unsigned flags; /* of a read: ZKC_WATCH ...; ZK_REQUEST_UNWATCH: ASK_OF_ bits */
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
    /* The core's own, see zk_request.h. */
    struct request *requester;
    zkc_done_fn done;
    bool is_pending_request; /* counted in core.pending_requests */
    zkc_after_fn wake;
    void *arg;
    char path[];
};

enum { UNWATCH_DATA = 1, UNWATCH_CHILDREN = 2 };

/* ---- peeks: questions about a process of this host ----------------------------------------------------------------------- */

/* What a thread that has had a signal wants of the system call that it waits in. */
enum caller {
    /* its signals can wait: a child has ended, a runtime looks after its threads, a profiler samples */
    CALLER_WAITS,
    CALLER_ASKS, /* a handler of its own wants to run: SIGINT, SIGTERM, SIGALRM ... */
    CALLER_DIES, /* it will not see the answer */
};

/* What peek.found is. A question of yes or no is answered with no if the thread cannot be seen. */
enum proc_query_kind {
    PROC_QUERY_SIGNALS, /* its enum caller */
    PROC_QUERY_PROCESS, /* the process that it belongs to; 0: none to be seen */
    /* the monotonic time when it began, if the option replacers names it; else -1 */
    PROC_QUERY_REPLACER,
    /* where it stands in the file with this st_ino; -1: it does not have that open */
    PROC_QUERY_OFFSET,
    PROC_QUERY_IS_ALIVE,     /* whether it still runs */
    PROC_QUERY_IS_UMOUNT,    /* whether it is umount(8) */
    PROC_QUERY_ONLY_READS,   /* whether its system call only looks at what it looks up */
    PROC_QUERY_CANNOT_WATCH, /* whether that is so, and it has no inotify descriptor either */
    /* whether peek.opener is a thread of its process, or PROC_QUERY_UNKNOWN */
    PROC_QUERY_IS_SAME_PROCESS,
    PROC_QUERY_COUNT,
};

enum { PROC_QUERY_UNKNOWN = -1 };

struct proc_query {
    enum proc_query_kind kind;
    pid_t thread;
    pid_t opener;
    uint64_t st_ino; /* of the file; not its path, which is another one in a container */
    /* PROC_QUERY_OFFSET: the kernel says that the thread's system call is about a descriptor of the file. */
    bool by_descriptor;
    /* The answer. */
    int64_t found;
    bool only_asks; /* PROC_QUERY_OFFSET: the call is fstat or lseek, and reads nothing */
    /* The core's own, see action.h. */
    uint64_t id;
    void (*done)(void *arg, const struct proc_query *p);
};

/* ---- moves --------------------------------------------------------------------------------------------------------------- */

enum action_kind {
    ACTION_ZK_SEND, /* send moves.asks */
    /* Answer req, with: */
    ACTION_REPLY_ERR,    /* number, an errno or 0 */
    ACTION_REPLY_ENTRY,  /* entry */
    ACTION_REPLY_CREATE, /* entry and file */
    ACTION_REPLY_OPEN,   /* file */
    ACTION_REPLY_ATTR,   /* entry.attr and entry.attr_timeout */
    ACTION_REPLY_BYTES,  /* number bytes of text */
    ACTION_REPLY_WRITE,  /* number, the bytes that were taken */
    ACTION_REPLY_SIZE,   /* number, the room that extended attributes need */
    ACTION_REPLY_POLL,   /* number, the events of poll(2) */
    ACTION_REPLY_STATFS, /* statfs */
    ACTION_REPLY_LOCK,   /* range */
    /* Tell the kernel: */
    ACTION_INVAL_ATTR, /* to forget the attributes of ino */
    ACTION_WAKE_POLL,  /* that poll has news; and free it */
    ACTION_FREE_POLL,  /* nothing; free poll */
    /* The teller's, since they wait for the kernel: */
    ACTION_INVAL_PAGES,  /* it is to forget the attributes and the pages of ino */
    ACTION_INVAL_ENTRY,  /* ... the name text in the directory ino */
    ACTION_DELETE_ENTRY, /* the same, and the inode number that has the name has ended */
    /* have the event helper raise the enum event_kind number at the path text; a rename comes from more */
    ACTION_RAISE,
    ACTION_SHRINK, /* have it make the kernel forget all names that nobody holds */
    /* The rest: */
    ACTION_PROC_QUERY, /* fill in the answer of peek */
    ACTION_PRINT, /* print the struct report in more: make text its lines and number their length */
    ACTION_LOG,   /* write text to the log: number is the enum log_level, module the module */
    ACTION_DRAINED, /* after MOUNT_ON_STOP: nothing is left to be stored */
    ACTION_NOTHING, /* but to report that the moves before it are done */
};

/* When a move that has been carried out is to come back as MOUNT_ON_DONE. */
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
    char *text; /* the shell frees these two when it is through with the move */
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
    };
    /* The core's own: who goes on with the report. */
    void (*done)(struct core *core, const struct action *m, int err);
    void *arg;
};

/* Most steps have no more moves than this, and need no memory for them. */
enum { ACTIONS_INLINE = 4 };

/* What one step has decided. Not to be copied. */
struct mount_actions {
    struct action *all; /* inline_storage, or owned */
    size_t count;
    size_t cap;
    struct list zk_requests; /* struct zk_request, the first first */
    /* Not 0: the step's operation waits, and a signal to its caller is MOUNT_ON_SIGNAL of this id. */
    uint64_t waiting_id;
    /* Monotonic time from which on MOUNT_ON_NOTIFY is due; INT64_MAX: not before another step says so. */
    int64_t notify_ms;
    struct action inline_storage[ACTIONS_INLINE];
};

/* ---- events -------------------------------------------------------------------------------------------------------------- */

enum mount_event_kind {
    MOUNT_ON_START,   /* the first one */
    MOUNT_ON_MOUNTED, /* the kernel has the file system */
    MOUNT_ON_OP,      /* op */
    /* id: the caller of an operation that waits, or has waited, has had a signal */
    MOUNT_ON_SIGNAL,
    MOUNT_ON_REPLY, /* ask, result */
    MOUNT_ON_WATCH, /* type, path: a watch has fired */
    MOUNT_ON_CHILD, /* type, path, name: the watch of a tree tells of that name in that directory */
    MOUNT_ON_SESSION,  /* session: its state has changed */
    MOUNT_ON_DONE,     /* move, err: it has been carried out, with 0 or -errno */
    MOUNT_ON_NOTIFY,   /* the teller has nothing to do */
    MOUNT_ON_DETACHED, /* the kernel has unmounted, and discarded its queued requests */
    MOUNT_ON_STOP,     /* the mount is about to end: what is in memory only is to be stored now */
    /* the session is closed and the teller has ended: whoever still waits is answered */
    MOUNT_ON_CLOSED,
    MOUNT_ON_UNMOUNTED, /* the last one: files that are open count as closed */
};

enum { MOUNT_NOTIFICATION_COUNTS = 64 };

struct mount_time {
    int64_t us;      /* monotonic */
    int64_t ms;      /* the same */
    int64_t wall_ms; /* since 1970 */
    /* The clock of what the kernel has been told: for each node id, modulo MOUNT_NOTIFICATION_COUNTS, a number that moves before
     * and after each ACTION_INVAL_ATTR and ACTION_INVAL_PAGES. The kernel does not take over attributes that it has asked for before
     * one. */
    const atomic_uint *notifications;
};

struct mount_event {
    enum mount_event_kind kind;
    /* With every event: how things are when its step begins. */
    struct mount_time now;
    struct zkc_state state;
    const struct identity *identity; /* whom the servers take us for; NULL: as before */
    /* As the kind says. All is borrowed for the step. */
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
};

/* ---- the function -------------------------------------------------------------------------------------------------------- */

/* What a mount is given once. The pointers are borrowed for its whole life. */
struct mount_setup {
    const struct fusefs_options *options;
    const struct ACL_vector *new_acl; /* that new znodes get */
    const char *host;                 /* the name of this one, for the entries of locks */
    bool is_privileged;               /* the daemon runs as root */
    uint64_t seed;                    /* random; for hash tables */
    uint8_t secret[16];               /* random; the GUIDs of locks are made of it */
};

/* Returns a new mount, which knows nothing of the tree yet. */
struct core *mount_new(const struct mount_setup *setup);

/* Takes the event in, and fills in moves, which need not be initialized. Cannot fail: what goes wrong is the answer to an
 * operation. */
void mount_step(struct core *core, const struct mount_event *event, struct mount_actions *actions);

/* Frees what the moves own, once they have been carried out. */
void mount_actions_fini(struct mount_actions *actions);

/* Calls fn with each file that is still in memory only, for the caller to save what the ensemble has not taken. */
void mount_each_unstored(const struct core *core,
                         void (*fn)(void *arg, const char *path, const char *bytes, size_t len),
                         void *arg);

/* Returns the room that the paths of all watches take in the request which sets them again. */
size_t mount_watch_bytes(const struct core *core);

/* Frees a mount whose last step has been taken. */
void mount_free(struct core *core);

#endif
