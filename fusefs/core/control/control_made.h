/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_MADE_H
#define FUSEFS_CORE_CONTROL_CONTROL_MADE_H

/*
 * This module implements the files in the control directory .zk through which a program creates
 * special kinds of znodes. For example, creating the file D/.zk/ephemeral/NAME in any directory D
 * creates the ephemeral znode D/NAME:
 *
 *      D/.zk/ephemeral/NAME                ephemeral znode D/NAME
 *      D/.zk/service/NAME                  ephemeral znode D/NAME, created with its first value
 *      D/.zk/sequential/PREFIX             sequential znode, such as D/PREFIX0000000042
 *      D/.zk/ephemeral-sequential/PREFIX   znode that is both ephemeral and sequential
 *      D/.zk/container/NAME                container D/NAME, with null data
 *      D/.zk/ttl/SECONDS/NAME              D/NAME, deleted after SECONDS without a change
 *
 * The znode is always a new one, so the call fails with EEXIST if the name is taken. For a file in
 * .zk/service, the mount may first wait for another session's znode of that name to expire. A
 * sequential znode, or the znode of a file in .zk/service, may be created a moment after the open,
 * together with its first bytes (struct control_deferred). Each write(2) replaces the znode's value
 * with one setData, regardless of the file offset. Reading the file returns the name of the created
 * znode, followed by a newline.
 *
 * An ephemeral znode is deleted when the last descriptor is closed, even if that happens because
 * the process exits or is killed. A duplicate, a child's copy and a descriptor that was opened
 * through /proc/PID/fd each hold the znode, which means that they keep it alive. If the session is
 * lost first, every read and write fails with ESTALE, unless the file is in .zk/service
 * (control_service.h).
 *
 * The mount notifies the local kernel of the new znode as if another client had created it, because
 * the caller's own system calls raise their inotify events below .zk.
 *
 * The open file has its own inode (handle->inode, of the kind INODE_CONTROL_MADE), which belongs to
 * no znode and which no lookup finds. Each handle of the file also points to the znode's inode
 * (handle->node), which counts those handles in `holders`.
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

/* The additional state of a handle for a file such as .zk/ephemeral/NAME, through which a program
 * has created a znode. */
struct handle_made {
    int64_t session_id; /* the session that owns the znode, or 0 if the znode is not ephemeral */
    size_t cursor;      /* how many bytes of the znode's name the program has read */
};

/* Returns h->made, and allocates it first if necessary. The handle's inode must be of the kind
 * INODE_CONTROL_MADE. */
struct handle_made *control_made_part(struct handle *h);

/* Handles a CREATE request in a directory such as .zk/ephemeral or .zk/sequential (inode_is_maker),
 * and replies to the request. */
void control_make(struct request *r, const struct op *op, struct inode *maker);

/* Handles an OPEN through /proc/PID/fd of a file such as .zk/ephemeral/NAME that is already open,
 * and replies to the request. The new descriptor also keeps the file's znode alive. */
void control_made_reopen(struct request *r, const struct op *op, struct inode *made);

/* Returns the inode of the znode that was created through this control file. Returns NULL if the
 * file's last descriptor has been closed, or if the znode has not been created. The file must not
 * have a pending deferred create. */
struct inode *control_made_node(const struct inode *made);

/* ---- deferred creates ------------------------------------------------------------------------ */

/*
 * A create request that is sent only after open(2) has returned. It is used for sequential znodes
 * and for files in .zk/service. Programs do not rely on the open of such a file to elect a winner,
 * so the znode can be created by the first write, with the bytes of that write. The znode is
 * created empty if the program first reads the name, or closes the last descriptor. An ephemeral
 * znode is also created empty after half a second without a write.
 *
 * If the create fails, the write, read or close that caused it returns the error, and so do all
 * later calls.
 */
struct control_deferred {
    struct list link; /* in core->creates->control, until the kernel has been notified */
    uint64_t id;      /* the id of the FUSE request that opened the file */
    /* One reference while the struct is in core->creates->control, and one while the timer for the
     * first write is running. */
    unsigned refs;
    struct core *core;
    struct handle *handle; /* referenced while this struct is in core->creates->control */
    pid_t opener;          /* the thread that opened the file */
    bool has_timer;        /* a timer creates the znode even if the program does nothing */
    struct value *first;   /* reference-counted; the znode's initial data, or NULL */
    bool is_sent;          /* the create request has been sent, or has been cancelled */
    bool is_closed;        /* the file's last descriptor has been closed */
    bool is_shown;         /* the znode exists, or the create has failed or been cancelled */
    bool has_predecessor;  /* the create waits for another session's znode to expire */
    int rc;                /* the result of the create */
    struct list waiters;   /* callbacks from control_deferred_start; see wait_queue.h */
    struct list lookers;   /* callbacks from control_deferred_wait */
};

/* Returns true if any deferred create of a control file has been sent and has no result yet. A
 * create that waits for another session's znode to expire does not count. */
bool control_deferred_is_in_flight(const struct core *core);

/* Cancels all deferred creates of control files that have not been sent yet. */
void control_deferred_stop(struct core *core);

/* Sends the create request, or waits for the request that is already in flight. The callback
 * `done`, which may be NULL, receives the result after the kernel has been notified of the new
 * znode. */
void control_deferred_start(struct control_deferred *create, done_fn done, void *arg);

/* Calls `done` as soon as the create request has a result, or starts to wait for another session's
 * znode to expire. This function does not send the request. It is meant for operations on the
 * znode's directory. Such an operation blocks the kernel's notification about the new znode, so
 * unlike a caller of control_deferred_start it cannot wait for that notification. */
void control_deferred_wait(struct control_deferred *create, done_fn done, void *arg);

/* ---- after a takeover ------------------------------------------------------------------------ */

/* How far the creation of a znode through a file in .zk has progressed. These numbers are saved for
 * the next daemon that takes over the mount, so they must not change. */
enum made_stage {
    MADE_NONE,   /* the handle's file does not create a znode, or the create has failed */
    MADE_UNSENT, /* the create is deferred, and has not been sent yet */
    MADE_SENT,
    /* The znode exists, but the deferred create has not finished yet. Until it finishes, the handle
     * keeps the znode alive even if the file has been closed. */
    MADE_SHOWN,
    MADE_HELD, /* the znode exists, and the handle keeps it alive until the file is closed */
};

enum made_stage control_resume_stage(const struct handle *h);

/* Sets the handle_ops of a handle that was restored from the previous daemon's state. If the handle
 * was keeping a znode alive, also counts the handle in that znode's inode_made.holders. */
void control_resume_build(struct handle *h, enum made_stage stage, bool is_released);
/* Continues the create or the release that this handle had in progress when the previous daemon
 * exited. */
void control_resume(struct handle *h, enum made_stage stage, bool is_released);

/* Deletes any ephemeral znode that an interrupted create of this name has left behind. `maker` is
 * the subdirectory of .zk in which the file was being created. */
void control_resume_forsake(struct core *core, struct inode *maker, const char *name);

#endif
