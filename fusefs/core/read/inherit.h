/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_INHERIT_H
#define FUSEFS_CORE_READ_INHERIT_H

/*
 * Derives the ACL that a directory passes on to its new znodes, on a mount without acl=. It is the
 * directory's own ACL, with these changes:
 *
 *  - An entry that may create may also delete, or a second host could join a lock queue and never
 *    leave it.
 *  - If the mount would lack a permission on its own znode, its login gets all permissions. If it
 *    has no login, the entries that let it create get them.
 *  - An entry with a hidden password hash cannot be copied. It is left out if it is the mount's
 *    own, or if every client may read and create in the directory. Otherwise nothing is passed on,
 *    because the new znode would lock that client out.
 *
 * step/new_acl.h looks the result up, and ops/create_acl.c keeps it current.
 */
#include <stdbool.h>

struct ACL_vector;
struct core;
struct inheritance;
struct inode;

/* Returns what a directory with this ACL passes on; free it with inheritance_free. `shown` is NULL
 * if the mount may not read the ACL. Without memory, the ACL counts as hidden. */
const struct inheritance *inherit_derive(const struct core *core, const struct ACL_vector *shown);

/* Records the ACL of a znode that may be a directory. `shown` is as for inherit_derive. */
void inherit_learn(struct core *core, struct inode *dir, const struct ACL_vector *shown);
/* Records the ACL of the directory that lock_dir= names, or of its nearest ancestor that exists.
 * Neither needs to have an inode. */
void inherit_learn_lock_dir(struct core *core, const struct ACL_vector *shown);

/* Returns true if a create in the directory must first read its ACL, since no watch reports a new
 * one. Only a mount without a login trusts an open ACL, because a directory that has been closed
 * since then refuses its create. */
bool inherit_must_read(const struct core *core, const struct inode *dir);
/* Returns true if the directory is known to pass nothing on. */
bool inherit_is_hidden(const struct inode *dir);

#endif
