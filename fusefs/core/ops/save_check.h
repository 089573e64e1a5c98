/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_SAVE_CHECK_H
#define FUSEFS_CORE_OPS_SAVE_CHECK_H

/*
 * A file is stored at its close, whose result shells and some tools ignore. So the mount asks a
 * server once for each open file whether the file can be stored, and fails the open or the first
 * write if it cannot. That catches a silent server, a changed ACL and a hard quota.
 *
 * The question is a getACL, which is sent together with the reads of read/quota.h. A sync precedes
 * it, because a follower that has lost its leader still serves reads for a while. A rewrite or a
 * new file reuses a very recent answer for the same znode, unless a quota can apply. An append
 * always asks, because a lost line would go unnoticed. A later write asks again only if it outgrows
 * the quota's room, and an outage does not fail it.
 *
 * Only a server knows whether it enforces a quota, whether an address in an ACL matches, or whether
 * it accepts the ACL of a new file. If the answer depends on that, the change is tried in a multi
 * that cannot succeed.
 *
 * The functions named save_check_defers_ return true if the operation has failed, or if it will be
 * restarted when the answer has arrived.
 */
#include <stdbool.h>
#include <stddef.h>

struct handle;
struct inode;
struct op;
struct request;

/* Checks an open of the znode for writing. */
bool save_check_defers_open(struct request *r, const struct op *op, struct inode *node);
/* Checks a create in dir whose znode would be created later. If the directory's ACL forbids it, the
 * operation continues, because the name may exist. */
bool save_check_defers_create(struct request *r, const struct op *op, struct inode *dir);
/* Checks a write or a truncation through the handle, after which the file has `size` bytes. */
bool save_check_defers_change(struct request *r, const struct op *op, struct handle *h,
                              size_t size);
/* Spares a new handle the check of its first write, because its open has been checked, or has
 * created the znode. */
void save_check_note_open(const struct request *r, struct handle *h);

#endif
