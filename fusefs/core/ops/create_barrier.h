/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CREATE_BARRIER_H
#define FUSEFS_CORE_OPS_CREATE_BARRIER_H

/*
 * The mount delays creating the znode of a new file, so that the znode can appear together with its
 * contents (deferred_create.h, control_made.h). This module makes an operation wait if it needs
 * such a znode to exist. Examples are a lock, a rename, a second writer, fsync, and the STATFS that
 * umount(8) sends before it unmounts. The code of the other operations therefore does not need to
 * know about deferred creates.
 */
#include <stdbool.h>

struct inode;
struct op;
struct request;

/* Returns true if the operation has to wait for a znode to be created, and will be restarted later
 * (deferred_op.h). Also returns true after replying with an error, for example because the create
 * has failed. In both cases the caller must not continue with the operation. */
bool create_barrier_defers(struct request *r, const struct op *op);

/* Like create_barrier_defers, but for a close that is about to store the inode. Returns true if the
 * close has to wait for the file's znode to be created, or has received an error reply. */
bool create_barrier_defers_close(struct request *r, const struct op *op, struct inode *inode);

#endif
