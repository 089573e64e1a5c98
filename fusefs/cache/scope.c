/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/scope.h"

#include <stdbool.h>
#include <string.h>

#include "common/xalloc.h"

static bool contains(const char *top, size_t top_len, const char *path, size_t path_len)
{
    return top_len <= path_len && memcmp(top, path, top_len) == 0 &&
           (top_len == 1 || top_len == path_len || path[top_len] == '/');
}

enum scope scope_of(const char *paths, const char *path)
{
    enum scope scope = SCOPE_OUTSIDE;
    size_t path_len = strlen(path);
    for (const char *top = paths; *top;) {
        size_t len = strcspn(top, ":");
        if (contains(top, len, path, path_len)) {
            return SCOPE_INSIDE;
        }
        if (contains(path, path_len, top, len)) {
            scope = SCOPE_ANCESTOR;
        }
        top += len + (top[len] == ':');
    }
    return scope;
}

char *scope_parent(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash || !slash[1]) {
        return xstrdup("");
    }
    return xstrndup(path, slash == path ? 1 : (size_t)(slash - path));
}
