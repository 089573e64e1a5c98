/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CLAIM_BARRIER_H
#define FUSEFS_CORE_OPS_CLAIM_BARRIER_H

/*
 * Ensures that after a claim, which is a successful mkdir or exclusive create, no call by name
 * writes to, creates in or follows a znode whose delete event arrived before that claim.
 *
 * The server sends the watch events of all earlier changes before it replies to the create. But the
 * mount believes a deletion only after it has reread the znode, and the kernel keeps the name even
 * longer. A call that reaches such a znode therefore waits for a read of it. If the znode is gone,
 * the call fails with ESTALE, which makes the kernel look up the path again.
 *
 * A bind mount, a working directory or an O_PATH descriptor leads to the old inode again. So if the
 * mount would otherwise serve a call on a deleted file, it refuses each thread only once.
 *
 * During an outage, a call that only reads is served from the cache as usual. A call that changes
 * something waits for a server, because its change would be lost.
 */
#include <stdbool.h>

struct inode;
struct op;
struct request;

/* Returns true if the operation has been deferred (deferred_op.h) or refused. The caller must then
 * not continue with it. */
bool claim_barrier_defers(struct request *r, const struct op *op);

/* Records a stat or a read-only open of a dead inode. Returns true if it is the thread's first such
 * call, and may have come by name although the znode was deleted before a claim. */
bool claim_barrier_note_reader(const struct request *r, const struct inode *inode);

/* Records that the caller's path walk has failed with ESTALE at a link of this name. The kernel
 * repeats a walk only once, so the repeated walk must get a target even if the link has changed
 * again. */
void claim_barrier_note_refused(const struct request *r, const char *name);

/* Removes the record of claim_barrier_note_refused, and returns true if the caller is repeating
 * that walk. */
bool claim_barrier_end_walk(const struct request *r, const char *name);

#endif
