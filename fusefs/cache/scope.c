/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/scope.h"

#include <stdbool.h>
#include <string.h>

#include "common/path_below.h"
#include "common/xalloc.h"

enum scope scope_of(const char *paths, const char *path)
{
    enum scope scope = SCOPE_OUTSIDE;
    size_t path_len = strlen(path);
    for (const char *top = paths; *top;) {
        size_t len = strcspn(top, ":");
        if (path_is_within_len(path, path_len, top, len)) {
            return SCOPE_INSIDE;
        }
        if (path_is_within_len(top, len, path, path_len)) {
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
