/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_DIR_STORE_H
#define CTL_PUBLISH_DIR_STORE_H

/* Reads whole directories, and changes them by one transaction through .zk/update. */
#include "ctl/core/dir_update.h"

enum dir_store_scope {
    DIR_STORE_NAMES, /* the names, modes and owners of whatever the directory has */
    DIR_STORE_VALUE, /* also the bytes and mzxids; refuses entries that cannot be published */
};

/* Replaces out by a local directory, or by the stored entries of a directory on a mount. A missing
 * directory is no error. Returns -ESTALE if another writer has changed the directory during the
 * read. After a failure, *culprit is the path that has caused it, and the caller frees it. */
int dir_store_read(const char *path, enum dir_store_scope scope, struct dir_value *out,
                   char **culprit);
/* Reads the protection of these entries of the directory, unless they have an ACL already. The
 * reads overlap, since each takes a round trip. An entry may be listed more than once. */
int dir_store_read_acls(const char *path, struct dir_entry **entries, size_t count);

/* Reads the size limit of one request from a directory on a mount. Returns -CTL_ENOUPDATE if the
 * mount's daemon has no transactions. */
int dir_store_read_limit(const char *path, size_t *bytes_max);
/* Turns one version of the directory into another, either of which may be missing. Returns -ESTALE
 * if the stored version is not the expected one. */
int dir_store_update(const char *path, const struct dir_value *from, const struct dir_value *to);
/* Removes a directory with all its entries. */
int dir_store_remove(const char *path);

#endif
