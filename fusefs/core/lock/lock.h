/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCK_H
#define FUSEFS_CORE_LOCK_LOCK_H

/*
 * Locks that hold in the whole cluster: flock(2) and whole-file fcntl(2) locks, each with entries in a queue in ZooKeeper.
 * lock_sm.h decides what a lock does next; here that is carried out.
 *
 * The owner of a flock lock is the open file description, that of an fcntl lock the process; the kernel gives a number for
 * either.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/lock/lock_sm.h"
#include "fusefs/core/lock/queue_reaper.h"
#include "fusefs/core/step/request.h"

struct core;
struct handle;
struct inode;

enum { LOCK_SECRET_BYTES = 16, LOCK_IDENTITY_BYTES = 96 };

struct lock_table {
    struct list all; /* struct lock, oldest first */
    uint64_t last_id;
    const char *host;                  /* borrowed; the name of this one */
    uint8_t secret[LOCK_SECRET_BYTES]; /* random; with a lock's id it makes its GUID */
    bool has_refused_range;            /* that has been logged */
    bool is_doubtful;       /* nobody knows whether the session lives, and so whose the locks are */
    struct queue_reaper reaper;
};

/* The listing of the queue that is sent together with a lock's create. */
enum lock_early_look {
    EARLY_LOOK_NONE,
    EARLY_LOOK_SENT,
    EARLY_LOOK_AWAITED, /* its reply will answer LOCK_ACTION_LOOK */
};

struct lock {
    struct request requester; /* of the process that is to be answered, if that is open */
    struct list link;         /* in lock_table.all */
    uint64_t id;
    struct dirty_mark dirty;
    struct core *core;
    /* one until it is over, one for each ZooKeeper request, and one during a step of it */
    unsigned refs;
    struct inode *inode;   /* referenced; what is locked */
    struct handle *handle; /* through which; borrowed, NULL once that is released */
    uint64_t owner;
    bool is_flock;
    pid_t pid;
    /* "host:pid", the data of its entries: for kazoo's contenders(), and for people */
    char identity[LOCK_IDENTITY_BYTES];
    char *queue;               /* owned; path of the znode whose children are the entries */
    enum lock_action deferred; /* a request that waits for unstored bytes, see lock_send.c */
    bool has_made_lock_dir;
    int lock_dir_answers;    /* to those creates, one for each name of the path */
    int lock_dir_depth;      /* of the last that has succeeded; 0: none */
    bool has_plain_queue;    /* a server has refused it a container */
    bool has_made_queue;     /* together with its last create */
    bool has_removed_queue;  /* together with its entries, unless others were in it */
    enum lock_early_look early_look;
    bool is_just_created;    /* during the step of that create's success */
    bool is_next;            /* only a released lock is before it, see lock_local.h */
    bool is_waiting;         /* it is counted in inode->lock_waits */
    int64_t leased_until_ms; /* monotonic; a stopping daemon keeps the lock until then */
    struct lock_sm sm;
};

void lock_table_init(struct lock_table *t, const char *host,
                     const uint8_t secret[LOCK_SECRET_BYTES]);

/* What a process asks for, through a descriptor. */
struct lock_spec {
    struct handle *handle;
    uint64_t owner;
    bool is_flock;
    pid_t pid;
    enum lock_mode mode;
    bool blocks; /* else EWOULDBLOCK if it cannot be had at once */
};

/* Takes the lock, or changes the mode of one that the owner holds, and answers the request when that is done. */
void lock_acquire(struct request *r, const struct lock_spec *spec);

/* Stores what was written through the handle, gives the owner's lock back, and answers the request. */
void lock_release(struct request *r, const struct lock_spec *spec);
/* Gives the lock up, if it is held, without storing or answering. */
void lock_drop(const struct lock_spec *spec);

/* Answers F_GETLK with the lock that would be in the way. */
void lock_query(struct request *r, const struct lock_spec *spec);

/* Returns the lock that the owner holds of the handle's file, and has been told of; NULL: none. */
struct lock *lock_find_held(const struct lock_spec *spec);

/* Handles a close that stores the file. Stores the handle's changes, then releases the closing
 * process's fcntl lock if it has one, and then answers the request. */
void lock_close(struct request *r, struct handle *h, uint64_t owner);

/* Ends what was locked through a handle whose last descriptor is closed. */
void lock_drop_handle(const struct handle *h);

/* Returns the lock that this process, or else another of this host, holds of the file; NULL: none. Its token, sm.fence, is
 * greater than those of all who held a conflicting lock before. */
struct lock *lock_of_caller(const struct core *core, const struct inode *inode, pid_t pid);

/* Adopts a predecessor's lock, of which the saved members are filled in. With a handle it is held. Without one its entries are
 * deleted, and a process that waited for it asks again. is_downgrading: LOCK_ACTION_LESS was in flight. */
void lock_resume(struct core *core, struct lock *take, bool is_downgrading);

/* ---- for mount_step ---------------------------------------------------------------------------------------------------- */

/* Takes in that the watch of this path has fired. */
void lock_on_watch(struct core *core, const char *path);
/* Renews the watches of directory locks, whose entries a recursive watch may have covered. */
void lock_on_tree_unwatched(struct core *core);
/* Takes in a new state of the session. What was held in one that has ended is lost. */
void lock_on_state(struct core *core, enum zkc_event event);
/* Ends all locks and answers whoever waits, since the session is closed. */
void lock_stop(struct core *core);

#endif
