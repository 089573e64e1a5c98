/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CREATE_BARRIER_H
#define FUSEFS_CORE_OPS_CREATE_BARRIER_H

/*
 * Defers operations that need a znode whose create is deferred (deferred_create.h, control_made.h): a lock, a rename, a
 * second writer, fsync, and the STATFS that umount(8) sends first. The other operations need not know of deferred creates.
 */
#include <stdbool.h>

struct inode;
struct op;
struct request;

/* Whether the operation has to wait. It is then deferred (deferred_op.h), and the caller has nothing more to do with it. */
bool create_barrier_defers(struct request *r, const struct op *op);

/* Does the same for a close that stores the inode. */
bool create_barrier_defers_close(struct request *r, const struct op *op, struct inode *inode);

#endif
