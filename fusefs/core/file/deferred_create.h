/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_DEFERRED_CREATE_H
#define FUSEFS_CORE_FILE_DEFERRED_CREATE_H

/*
 * This module turns a file that exists only in the daemon's memory (memfile.h) into a znode,
 * normally with a single create request that carries all of the file's bytes. The inode and its
 * open descriptors stay valid. If the file has an ACL, the znode gets that ACL.
 *
 * The create request for a new file is deferred until the file is first stored, so that the znode
 * appears together with its contents. Until then, other processes on this host read the file from
 * memory. If an operation needs the znode earlier (create_barrier.h), the znode is created empty.
 * If the create fails, close(2) returns the error and the file is discarded, except that a file
 * that is open for appending survives an outage. If another client has created the name in the
 * meantime, the bytes are normally written to that client's znode. The create fails instead if that
 * znode is a directory, for example, or has another mode or owner.
 *
 * compat/scratch.h decides when a scratch file (a temporary file of an editor or a tool) is stored.
 * If the create of a scratch file fails, the mount logs the failure and retries. Files that are
 * still in memory at shutdown are rescued to a local directory (mount_each_unstored).
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct ACL_vector;
struct core;
struct deferred_create;
struct inode;
struct memfile;
struct op;

struct deferred_creates {
    /* List of all in-memory files (struct memfile). The files with a pending create come first. */
    struct list files;
    /* List of struct control_deferred: the pending creates of files in .zk. See control_made.h. */
    struct list control;
    unsigned count;   /* the number of pending creates in `files` and `control` */
    struct list sent; /* list of struct deferred_create: the creates in flight */
};

void deferred_creates_init(struct deferred_creates *all);

/* Sends the create request for an in-memory file, or waits for the request that is already in
 * flight. The callback `done`, which may be NULL, receives ZOK or the error with which the create
 * has failed. */
void deferred_create_start(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Marks a new file's contents as complete, so that the create request may carry them, and then
 * calls deferred_create_start. */
void deferred_create_complete(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Returns true if the create request for this in-memory file is in flight. */
bool deferred_create_is_sent(const struct inode *inode);

/* Returns an in-memory file in the directory whose create request is in flight, or NULL. */
struct inode *deferred_create_find_sent(const struct core *core, const struct inode *dir);

/* Turns an in-memory file into a znode after another module has stored the file in ZooKeeper. The
 * stored bytes are those that the file had at the last call of draft_on_sent. take_acl is the ACL
 * with which the other module created the znode. It is empty if the default ACL was used, or if the
 * znode already existed. */
void deferred_create_note_stored(struct core *core, struct inode *inode,
                                 struct ACL_vector *take_acl);

/* Marks the in-memory file as a new file whose znode will be created later. `flags` are the flags
 * of the open(2) that created the file. */
void deferred_create_add(struct core *core, struct inode *inode, int flags);

/* Restores the deferred create of a new file from the previous daemon's state. If that daemon had
 * already sent the create request, the outcome is unknown, and this function starts to determine it
 * immediately. */
void deferred_create_resume(struct core *core, struct inode *inode, int flags, bool was_sent);
/* Returns the flags of the open(2) that created the new file, or 0 if the file has no pending
 * create. */
int deferred_create_flags(const struct memfile *file);
/* Returns true if this operation forces the znode of a new file to be created now. That is the case
 * if the operation depends on the file's existing contents, because another client may have created
 * the znode first, with other contents. */
bool deferred_create_is_forced_by(const struct inode *inode, const struct op *op);

/* Returns true if the create request for a new file in dir, opened with these flags, can be
 * deferred. The open must be for writing, must be neither exclusive nor synchronous, and the create
 * must be expected to succeed. */
bool deferred_create_is_allowed(const struct core *core, const struct inode *dir, int flags);
/* Returns true if only the directory's ACL could make deferred_create_is_allowed return false. */
bool deferred_create_depends_on_acl(const struct core *core, const struct inode *dir, int flags);

/* Cancels the pending create of a deleted file, unless the request has already been sent. Only
 * memfile.c calls this function. */
void deferred_create_cancel(struct deferred_create *create);

/* Returns true if the in-memory file counts as a log: a new file that was opened with O_APPEND and
 * is not empty. */
bool deferred_create_is_log(const struct memfile *file);

/* Creates the znode of a new file that is open for appending (deferred_create_is_log). If the
 * file's last line is incomplete, the znode is created empty, and the bytes move to the writer's
 * handle to be stored later. */
void deferred_create_store_log(struct core *core, const struct memfile *file, done_fn done,
                               void *arg);

/* Returns true if the writeback timer is responsible for storing this in-memory file. */
bool deferred_create_is_waiting(const struct memfile *file);

/* Returns an in-memory file that waits for the writeback timer and whose create has not failed yet,
 * or NULL if there is no such file. */
struct inode *deferred_create_find_untried(struct core *core);

/* Replaces *out with the ACL that the file's znode will get. This is the file's own ACL, or the ACL
 * that the mount remembers for the name (former_acl.h), or an empty ACL if neither exists. Returns
 * ZOK, ZNOAUTH or ZKC_NO_MEMORY, like perms_copy_acl. */
int deferred_create_copy_acl(struct core *core, const struct memfile *file, struct ACL_vector *out);

/* Guesses from the name of a scratch file (a tool's temporary file) which file it is a copy of, and
 * returns that file's path. `index` selects among the candidates, starting at 0. Returns NULL if
 * there is no such candidate. The caller frees the path. */
char *deferred_create_origin(const struct core *core, const struct inode *dir, const char *name,
                             int index);

/* Returns the number of bytes by which a create request with this ACL exceeds a setData request
 * with the same value. */
size_t deferred_create_acl_bytes(const struct ACL_vector *acl);

/* ---- for writeback_timer.c ------------------------------------------------------------------- */

/* Starts the deferred creates that are due. During shutdown, starts all waiting creates that have
 * not failed before. */
void deferred_create_start_due(struct core *core);

#endif
