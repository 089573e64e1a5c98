/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_SCOPE_H
#define FUSEFS_CACHE_SCOPE_H

/* Decides which znodes the disk cache keeps: the subtrees named by -o cache_paths, and their
 * ancestors. This module performs no I/O. */

enum scope {
    SCOPE_OUTSIDE,
    SCOPE_ANCESTOR, /* an ancestor of a cached subtree; stored without its list of children */
    SCOPE_INSIDE,
};

/* Returns where path lies relative to the subtrees in paths, which is a colon-separated list of
 * absolute paths. "/" selects the whole tree. */
enum scope scope_of(const char *paths, const char *path);

/* Returns the path of the znode's parent, or "" for the root. The caller frees the result. */
char *scope_parent(const char *path);

#endif
