/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_ENSEMBLE_H
#define CLIENT_BASE_ENSEMBLE_H

/*
 * Types shared by the mount's core and client/zkc: results, the steps of a multi, and the session state.
 */
#include <stdbool.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

enum zkc_event {
    ZKC_CONNECTED,    /* the same session as before */
    ZKC_NEW_SESSION,  /* connected, and there are no watches yet */
    ZKC_DISCONNECTED, /* requests are parked from now on */
    ZKC_DOUBTFUL,     /* without a server for so long that the session may have been ended */
    ZKC_WENT_OFFLINE, /* the session timeout has passed without a server: ZKC_OFFLINE from now on */
    ZKC_EXPIRED,      /* the session and its ephemerals are gone; a new one is being opened */
};

/* The session at one moment. */
struct zkc_state {
    bool is_connected;
    /* Connected to a server that is cut off from the quorum, which the ro_ok option allows. */
    bool is_read_only;
    bool is_offline; /* the session timeout has passed without a server */
    bool is_cached;  /* not connected, and the disk cache serves reads; zkc leaves it false */
    /* The daemon or its host stood still for so long that the session may have ended, and no server has said since whether it
     * has. What is asked of the ensemble now is answered after that. */
    bool is_uncertain;
    bool refuses_metadata; /* the servers reject the ACL that new files get with the option posix */
    bool is_3_4;           /* the server is ZooKeeper 3.4, which has no containers and no TTLs */
    bool has_met_3_4;      /* this server or an earlier one, so another member may still be */
    int64_t id;            /* of the session that is, or was last, connected */
    int timeout_ms;        /* of that session, as negotiated */
    int64_t lost_ms; /* monotonic time since which there has been no connection, if there is none */
    /* All changes up to this one have been told by the connection that there is, or was last. */
    int64_t heard_zxid;
};

struct zkc_result {
    int rc; /* ZOK or what failed; see ZKC_OFFLINE in errno_map.h */
    /* The znode has no children, and a watch tells of the first one, as if zkc_children had left it. */
    bool has_no_children;
    /* The read has left no watch at the server, because a recursive one covers the path. */
    bool is_covered;
    const struct Stat *stat;           /* NULL unless the answer has one */
    const char *value;                 /* zkc_get; NULL is null data */
    int value_len;                     /* -1 for null data */
    const struct String_vector *names; /* zkc_children */
    const struct ACL_vector *acl;      /* zkc_get_acl */
    const char *name;                  /* zkc_create: the path that was made */
    /* zkc_multi: one for each step; a create's value is its path. */
    const struct zoo_op_result *results;
};

/* Takes an answer. Everything in result is valid during the call only. */
typedef void (*zkc_done_fn)(void *arg, const struct zkc_result *result);

/* Takes the end of a timer. is_due is false if the session was closed before its time. */
typedef void (*zkc_after_fn)(void *arg, bool is_due);

/* Flags of a read. */
enum {
    ZKC_WATCH = 1,   /* leave a watch */
    ZKC_PATIENT = 2, /* no deadline: for what the cache needs, not for a waiting process */
    ZKC_MANY = 4,    /* one of many that are called one after the other: they are sent together */
    /* Leave a child watch at the server, even under a recursive watch. An exists sets it first, so its event may precede the
     * reply, and a missing znode causes a delete event. ZBADARGUMENTS: the exists could not set it. */
    ZKC_CHILD_WATCH = 8,
    /* For the mount's disk cache; zkc ignores them. */
    ZKC_CACHED = 16,         /* the copy may reply while there is no server */
    ZKC_CACHED_ABSENCE = 32, /* it may also reply ZNONODE */
    ZKC_NO_CHROOT = 64,      /* the path of a get without a watch is the server's */
};

/* Session ids are negative if their server's id is 128 or more. A server that reveals containers marks them with INT64_MIN. */
static inline bool stat_is_ephemeral(const struct Stat *stat)
{
    return stat->ephemeralOwner != 0 && stat->ephemeralOwner != INT64_MIN;
}

/* False for the result of some creates on ZooKeeper 3.4. Every read of the znode has its times. */
static inline bool stat_has_times(const struct Stat *stat)
{
    return stat->ctime != 0 || stat->mtime != 0 || stat->czxid == 0;
}

enum zkc_step_type { ZKC_STEP_CHECK, ZKC_STEP_CREATE, ZKC_STEP_SET, ZKC_STEP_DELETE };

/* One step of a multi. */
struct zkc_step {
    enum zkc_step_type type;
    const char *path;
    const void *data; /* NULL with len -1: null data */
    int len;
    int version;                  /* -1: any */
    int mode;                     /* of a create: 0 or ZOO_EPHEMERAL ... */
    const struct ACL_vector *acl; /* of a create; NULL: that of new znodes */
    bool is_lease; /* the only step: it confirms a lock, whose holder has a deadline */
};

#endif
