/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PATH_BELOW_H
#define COMMON_PATH_BELOW_H

/*
 * Decides whether a path lies in the subtree of another path. The functions compare text, so both
 * paths must be normalised in the same way, and only the root "/" may end with a slash.
 */
#include <stdbool.h>
#include <string.h>

/* Returns true if the path is top itself, or is below top. Neither needs a terminating NUL. */
static inline bool path_is_within_len(const char *path, size_t path_len, const char *top,
                                      size_t top_len)
{
    bool is_root = top_len == 1 && top[0] == '/';
    return top_len <= path_len && memcmp(path, top, top_len) == 0 &&
           (is_root || top_len == path_len || path[top_len] == '/');
}

/* Returns true if the path is top itself, or is below top. */
static inline bool path_is_within(const char *path, const char *top)
{
    return path_is_within_len(path, strlen(path), top, strlen(top));
}

#endif
