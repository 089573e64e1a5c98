/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_DIR_VALUE_H
#define CTL_CORE_DIR_VALUE_H

/*
 * The contents of a directory that is published as one version. Pure.
 *
 * The publisher's state machine compares and copies values of the type file_value. So a directory
 * is encoded as such a value, and two encodings are equal if the names and the bytes are equal.
 * The encoding exists only in memory.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "ctl/core/file_value.h"
#include "ctl/core/protection.h"

struct dir_entry {
    char *path; /* "" for the top, and otherwise "/a/b" */
    bool is_directory;
    struct buf bytes;
    int64_t mzxid;                /* as read from a mount; 0: unknown */
    struct protection protection; /* its acl is NULL if it is unread, or the mount's default */
};

/* All zero is a missing directory. Once the entries are sorted by path, the top is the first, and
 * each directory precedes its entries. */
struct dir_value {
    struct dir_entry *entries;
    size_t count;
};

void dir_value_clear(struct dir_value *d);
/* Appends an entry, and returns it. Invalidates pointers to other entries. */
struct dir_entry *dir_value_add(struct dir_value *d, const char *path, bool is_directory);
void dir_value_sort(struct dir_value *d);

/* The following functions need sorted entries. */

/* Returns the entry that has the path and the type of the given entry, or NULL. */
struct dir_entry *dir_value_find(const struct dir_value *d, const struct dir_entry *like);
/* Returns the directory that contains the given entry's path, or NULL. */
struct dir_entry *dir_value_find_parent(const struct dir_value *d, const struct dir_entry *child);
bool dir_entry_has_same_bytes(const struct dir_entry *a, const struct dir_entry *b);

/* Replaces out by the encoding. An empty directory has no bytes, like a missing base. No encoding
 * is another encoding with padding, because no entry begins with a newline. */
void dir_value_encode(const struct dir_value *d, struct file_value *out);
/* Replaces out by the names and bytes in a result of dir_value_encode. */
void dir_value_decode(const struct file_value *encoded, struct dir_value *out);

#endif
