/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_MADE_H
#define FUSEFS_CORE_CONTROL_CONTROL_MADE_H

/*
 * Files that make znodes of other kinds:
 *
 *      D/.zk/ephemeral/NAME              ephemeral D/NAME
 *      D/.zk/service/NAME                the same, from its first value on
 *      D/.zk/sequential/PREFIX           D/PREFIX0000000042
 *      D/.zk/ephemeral-sequential/PREFIX both
 *      D/.zk/container/NAME              container D/NAME, with null data
 *      D/.zk/ttl/SECONDS/NAME            D/NAME, deleted when it has not changed for so long
 *
 * Creating one creates the znode, always a new one: EEXIST if the name is taken. A sequential one and a service may come a
 * moment later, with their first bytes (struct control_deferred). Each write(2) is one setData of its bytes, wherever the
 * descriptor stands. Reading gives the name that was made, a line. An ephemeral znode is deleted when the last descriptor is
 * closed, by exit or kill too: a duplicate, a child's copy and what /proc/PID/fd opens again each hold it. If its session is
 * lost before, every read and write is ESTALE, unless it is a service (control_service.h).
 *
 * The znode is announced in this kernel as another client's: the caller's own system calls have
 * raised their events elsewhere.
 *
 * The open file's inode is no znode's and no lookup finds it; its handles point to the
 * znode's, which counts them:
 *
 *      inode "D/.zk/ephemeral/NAME"  <--handle->inode--  handle  --handle->node-->  inode "D/NAME"
 *      INODE_CONTROL_MADE                                                           holders
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct handle;
struct inode;
struct op;
struct request;
struct value;

/* Of an open file that stands for the znode which it has created. */
struct handle_made {
    int64_t session_id; /* that owns its znode; 0: it is not ephemeral */
    size_t cursor;      /* bytes of the name that have been read */
};

/* Returns h->made, which it allocates for a new handle of an INODE_CONTROL_MADE. */
struct handle_made *control_made_part(struct handle *h);

/* Carries out a CREATE in one of those directories (inode_is_maker), and answers the request. */
void control_make(struct request *r, const struct op *op, struct inode *maker);

/* Opens a file that is held already, by way of /proc/PID/fd, and answers the request. */
void control_made_reopen(struct request *r, const struct op *op, struct inode *made);

/* Returns the inode of the znode that a made file stands for; NULL if its last descriptor is closed, or it has not been made. The
 * file's create is no longer deferred. */
struct inode *control_made_node(const struct inode *made);

/* ---- deferred creates ---------------------------------------------------------------------------------------------------- */

/*
 * The deferred create of a sequential or service znode. Its open elects nothing, so the znode is created by the
 * first write, with those bytes. It is created empty if its name is read first, or at the last close; an ephemeral one also
 * after half a second.
 *
 * If the create fails, that write, read or close returns the error, and so do all later ones.
 */
struct control_deferred {
    struct list link; /* in core->creates->control, until the kernel has been notified */
    uint64_t id;      /* of the request that opened it */
    unsigned refs;    /* one while it is in that list, one while it is waited for its first bytes */
    struct core *core;
    struct handle *handle; /* referenced while it is in that list */
    pid_t opener;          /* thread */
    bool has_timer;        /* it is created even if the opener does nothing */
    struct value *first;   /* counted; the bytes that it is made with; NULL: none */
    bool is_sent;          /* or will never be */
    bool is_closed;        /* its last descriptor is */
    bool is_shown;         /* there is a znode, or will never be one */
    bool has_predecessor;  /* it waits for another session's znode to expire */
    int rc;                /* of the create */
    struct list waiters;   /* of control_deferred_start, see wait_queue.h */
    struct list lookers;   /* of control_deferred_wait */
};

/* Whether one has been sent and has no result yet, unless it waits for another session's znode to expire. */
bool control_deferred_is_in_flight(const struct core *core);

/* Cancels all that have not been sent. */
void control_deferred_stop(struct core *core);

/* Sends the create, or joins the one in flight. done, which may be NULL, gets the result once the kernel has been notified. */
void control_deferred_start(struct control_deferred *create, done_fn done, void *arg);

/* Waits for the znode, without creating it. For an operation on its directory, which blocks the notification of the kernel
 * and so cannot wait for that. */
void control_deferred_wait(struct control_deferred *create, done_fn done, void *arg);

/* ---- after a takeover ---------------------------------------------------------------------------------------------------- */

/* How far the znode of a made file has come. These numbers are saved. */
enum made_stage {
    MADE_NONE,   /* it is no such file, or its create has failed */
    MADE_UNSENT, /* the create is deferred */
    MADE_SENT,
    MADE_SHOWN, /* the znode exists, and a release has not let it go */
    MADE_HELD,  /* it exists, and is held until the release */
};

enum made_stage control_resume_stage(const struct handle *h);

/* Gives a restored handle its operations, and its hold on a znode. */
void control_resume_build(struct handle *h, enum made_stage stage, bool is_released);
/* Continues its create or its release. */
void control_resume(struct handle *h, enum made_stage stage, bool is_released);

/* Deletes the ephemeral znode, if any, that an interrupted create of this name in the directory has left. */
void control_resume_forsake(struct core *core, struct inode *maker, const char *name);

#endif
