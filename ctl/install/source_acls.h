/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_SOURCE_ACLS_H
#define CTL_INSTALL_SOURCE_ACLS_H

/*
 * Finds out which entries of a source every ZooKeeper client may read.
 *
 * No watch reports a new ACL, so the ACLs are read for each version, at one request each. The
 * exception is an entry whose ACL was private and whose installed copy is private too: an install
 * never widens a mode, so no ACL could change the result. An ACL that was public is read even if
 * the copy is private, because that also updates the mount's disk cache, from which the next boot
 * may install the source.
 */
#include <stddef.h>

struct content;

/* The sorted paths of the entries whose ACL was private at the last check. A zeroed struct has
 * none. */
struct source_acls {
    char **paths;
    size_t count;
};

/* Returns an array with a result for each entry of c, which the caller frees. A result is 0 if
 * every client may read the znode, -EACCES if not, or the error that prevented reading the ACL.
 * `installed` is the path of the copy that c is to replace. */
int *source_acls_check(struct source_acls *acls, const struct content *c, const char *installed);
/* Frees the paths, so that the next check reads every ACL. */
void source_acls_forget(struct source_acls *acls);

#endif
