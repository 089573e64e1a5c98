/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_SCOPE_H
#define FUSEFS_CACHE_SCOPE_H

/* Which znodes the disk cache keeps: the subtrees of -o cache_paths, and their ancestors. Pure. */

enum scope {
    SCOPE_OUTSIDE,
    SCOPE_ANCESTOR, /* kept without its listing */
    SCOPE_INSIDE,
};

/* paths: absolute paths separated by colons; "/" is the whole tree. */
enum scope scope_of(const char *paths, const char *path);

/* Returns the parent's path, which the caller frees; "" for the root. */
char *scope_parent(const char *path);

#endif
