/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_DIR_UPDATE_H
#define CTL_CORE_DIR_UPDATE_H

/* Writes the list for .zk/update (docs/reference/update.md) that turns one version of a directory
 * into another. Pure. */
#include <sys/types.h>

#include "ctl/core/dir_value.h"

/* The user who creates the new entries. */
struct dir_creator {
    uid_t user;
    gid_t group;
};

/* An entry with this user gets the owner and the group of any new file of its creator. */
#define DIR_UPDATE_NO_USER ((uid_t)-1)

struct dir_update {
    /* The stored version, which may be missing. The list fails if an entry has another mzxid. */
    const struct dir_value *from;
    /* The new version, which may be missing. An entry that from lacks is created with its
     * protection. Only root can choose an owner; for other users, the list narrows the mode of an
     * entry that does not get the right group. */
    const struct dir_value *to;
    /* The directory's name, if the list is for its parent. NULL: the list is for the directory
     * itself, and both versions exist. */
    const char *name;
    struct dir_creator creator;
    struct protection parent; /* the mode and group of that parent, if there is a name */
};

/* Appends the list. No path may contain a newline. */
void dir_update_format(const struct dir_update *u, struct buf *out);
/* Estimates the size of the request that turns one version into the other, generously. top_len is
 * the length of the directory's path in the ensemble. */
size_t dir_update_estimate_bytes(const struct dir_value *from, const struct dir_value *to,
                                 size_t top_len);

#endif
