/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_NEW_ACL_H
#define FUSEFS_CORE_STEP_NEW_ACL_H

/*
 * Looks up the ACL of a new znode. That is acl= if the mount has the option, and otherwise what the
 * znode inherits from its directory, as read/inherit.h has last read it. A znode whose parent has
 * no inode, such as an entry of a lock queue, inherits from the nearest directory that has one.
 */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

struct core;

/* What a directory passes on to its new znodes. */
struct inheritance {
    struct ACL_vector grants; /* the directory's own, as the server has shown them */
    struct ACL_vector acl;    /* empty if the server hides grants that a new znode would need */
    bool lacks_memory;        /* `acl` is empty for that reason */
};

/* Stands for the open ACL, so that most directories need no allocation. */
extern const struct inheritance inheritance_open;

/* Frees the inheritance, which may be NULL or inheritance_open. */
void inheritance_free(const struct inheritance *take);

/* Returns the ACL for a new znode at this path, or NULL if the directory's ACL is hidden. The
 * result is valid until the next reply is handled. */
const struct ACL_vector *new_acl_find(const struct core *core, const char *path);
/* Works like new_acl_find, but never returns NULL. It serves comparisons and sizes. */
const struct ACL_vector *new_acl_usual(const struct core *core, const char *path);

#endif
