/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_SOURCE_ACLS_H
#define CTL_INSTALL_SOURCE_ACLS_H

/*
 * Finds out which entries of a source every ZooKeeper client may read. Each ACL costs a request, so
 * the results for a large directory are kept from one version to the next.
 *
 * An ACL is read again if the mount shows a new mzxid or ACL version for its znode, and so are the
 * ACLs of the directories above that znode. New bytes are therefore always judged by current ACLs.
 * No watch reports a new ACL, so for an unchanged entry it counts once the mount has noticed it.
 */
#include <stddef.h>

struct content;

/* A zeroed struct knows no ACL. */
struct source_acls {
    struct source_acl *known; /* sorted by path */
    size_t count;
};

/* Returns an array with a result for each entry of c, which the caller frees. A result is 0 if
 * every client may read the znode, -EACCES if not, or the error that prevented reading the ACL. */
int *source_acls_check(struct source_acls *acls, const struct content *c);
/* Frees the results, so that the next check reads every ACL. */
void source_acls_forget(struct source_acls *acls);

#endif
