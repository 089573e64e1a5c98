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

/* Returns true if acl_first_set may be tried. The file must be empty, never written and not open.
 * The new ACL must deny this mount write access. Also, the limit on in-memory files must allow one
 * more file. */
bool acl_first_may_apply(const struct core *core, const struct inode *inode,
                         const struct ACL_vector *acl);

/* Deletes the file's znode, and keeps the file in memory with this ACL. Returns false, and does
 * nothing, unless the calling process, `maker`, is listed in the option `replacers=` and may have
 * created the file. started_ms is the result of PROC_QUERY_REPLACER. The caller frees the ACL in
 * either case. */
bool acl_first_set(struct request *r, struct inode *inode, struct ACL_vector *acl, pid_t maker,
                   int64_t started_ms);

#endif
