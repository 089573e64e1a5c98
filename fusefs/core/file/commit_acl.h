/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_COMMIT_ACL_H
#define FUSEFS_CORE_FILE_COMMIT_ACL_H

/*
 * Setting a znode's ACL. The current one is read first: an ACL that is there already (cp -a copies it along
 * with the file) costs no change, and a lost connection is settled by reading again. The last writer wins.
 * The znode keeps its metadata, unless the mount lacks the option posix and the new ACL has some.
 */
#include <stdbool.h>
#include <stddef.h>

struct ACL_vector;
struct core;
struct inode;
struct request;
struct zkc_result;

/* Gives the inode's znode the ACL, which it takes over. With announces, watchers of the inode in this kernel are told, as of
 * anybody's change; without, the caller's system call tells them. done gets 0 or an errno, in a later step. The caller holds the
 * inode until then. requester: see zk_request.h; it must pass access_check_owner. */
void commit_acl(struct core *core, struct inode *inode, struct ACL_vector *take_acl, bool announces,
                struct request *requester, void (*done)(void *arg, int err), void *arg);

/* Makes the new ACL from a getACL reply, and replaces *out by it. Returns 0 or an errno. */
typedef int (*commit_acl_edit_fn)(void *arg, const struct zkc_result *now, struct ACL_vector *out);
/* Like commit_acl without announces, for an ACL that depends on the present one. edit is called again after a conflict. */
void commit_acl_edit(struct core *core, struct inode *inode, commit_acl_edit_fn edit,
                     struct request *requester, void (*done)(void *arg, int err), void *arg);

/* Parses an ACL that a user has given for the path. Returns 0, ENOMEM, or EINVAL after logging why. */
int commit_acl_parse(struct core *core, const char *path, const char *text, size_t len,
                     struct ACL_vector *out);

/* Logs that an ACL with masked digests is not set, which would lock those users out. Returns the errno. */
int commit_acl_refuse_masked(struct core *core, const char *path);

#endif
