/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_BIRTH_GATE_H
#define FUSEFS_CORE_OPS_BIRTH_GATE_H

/*
 * Defers operations that need a znode whose create is deferred (birth.h, unborn.h): a lock, a rename, a second writer, fsync, and
 * the STATFS that umount(8) sends first. The other operations need not know of deferred creates.
 */
#include <stdbool.h>

struct inode;
struct op;
struct request;

/* Whether the operation has to wait. It is held then (held.h), and the caller has nothing more to do with it. */
bool birth_gate_holds(struct request *r, const struct op *op);

/* Does the same for a close that stores the inode. */
bool birth_gate_holds_close(struct request *r, const struct op *op, struct inode *inode);

#endif
