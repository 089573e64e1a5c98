/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_DIR_UPDATE_H
#define CTL_CORE_DIR_UPDATE_H

/* Builds the list of operations that turns one version of a directory into another. The caller
 * writes the list to .zk/update, which applies it as one transaction (docs/mount/control-files.md).
 * This module does no I/O. */
#include <sys/types.h>

#include "ctl/core/dir_value.h"

/* The user who creates the new entries. */
struct dir_creator {
    uid_t user;
    gid_t group;
    bool may_set_owners;
};

/* If this value is an entry's user, the list sets no owner, so the entry gets the same owner and
 * group as any other file that the creator makes. */
#define DIR_UPDATE_NO_USER ((uid_t)-1)

struct dir_update {
    /* The stored version, which may be a missing directory. The update fails if a znode no longer
     * has the mzxid that is recorded here. */
    const struct dir_value *from;
    /* The new version, which may be a missing directory. An entry that is not in `from` is created
     * with the mode, owner and ACL that it has here, except that a directory always gets all
     * permissions for its owner. Only root can choose an owner. For other users, the mode is
     * restricted if the entry does not get the right group. */
    const struct dir_value *to;
    /* The directory's name, if the update is sent to the parent directory. It is NULL if the update
     * is sent to the directory itself, and then both versions must exist. */
    const char *name;
    struct dir_creator creator;
    struct protection parent; /* the parent directory's mode and group, if name is set */
};

/* Appends the list of operations to out, in the format of .zk/update. No path may contain a
 * newline. */
void dir_update_format(const struct dir_update *u, struct buf *out);
/* Returns a generous estimate of the size of the ZooKeeper request that turns the version `from`
 * into the version `to`. top_len is the length of the directory's znode path. */
size_t dir_update_estimate_bytes(const struct dir_value *from, const struct dir_value *to,
                                 size_t top_len);

#endif
