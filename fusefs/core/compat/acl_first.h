/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_ACL_FIRST_H
#define FUSEFS_CORE_COMPAT_ACL_FIRST_H

/*
 * tar makes a file, gives it its attributes, and only then opens it to write. On a local disk no attribute keeps it out;
 * here the ACL of a read-only znode would. So a file that such a program has just made, and closes to itself, goes back
 * into memory (memfile.h): its znode is deleted, and made again with the first bytes and the ACL in one create.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct ACL_vector;
struct core;
struct inode;
struct request;

/* Whether the file has never been written, and the ACL would forbid writing it. */
bool acl_first_may_apply(const struct core *core, const struct inode *inode,
                         const struct ACL_vector *acl);

/* Sets the ACL in that way if the calling process, maker, is a replacer that may have created the file. started_ms is the result
 * of PROC_QUERY_REPLACER. False: nothing has been done. The caller frees the ACL in either case. */
bool acl_first_set(struct request *r, struct inode *inode, struct ACL_vector *acl, pid_t maker,
                   int64_t started_ms);

#endif
