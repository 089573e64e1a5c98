/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_ACL_FIRST_H
#define FUSEFS_CORE_COMPAT_ACL_FIRST_H

/*
 * Supports programs that set a file's ACL before they write its contents. tar creates a file, sets
 * its attributes, and only then opens it for writing. That works on a local disk, but here the ACL
 * of a read-only znode would deny the write.
 *
 * So when such a program sets an ACL that denies writing on a file that it has just created, the
 * mount turns the file back into an in-memory file (memfile.h). It deletes the znode, and later
 * creates it again with the first data and the ACL in a single request.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct ACL_vector;
struct core;
struct inode;
struct request;

/* Returns true if the file has never been written and is not open, the ACL would deny this mount
 * write access, and there is room for another in-memory file. */
bool acl_first_may_apply(const struct core *core, const struct inode *inode,
                         const struct ACL_vector *acl);

/* Deletes the file's znode, and keeps the file in memory with this ACL. This happens only if the
 * option replacers names the calling process, `maker`, and that process may have created the file.
 * started_ms is the result of PROC_QUERY_REPLACER. Returns false if nothing was done. The caller
 * frees the ACL in either case. */
bool acl_first_set(struct request *r, struct inode *inode, struct ACL_vector *acl, pid_t maker,
                   int64_t started_ms);

#endif
