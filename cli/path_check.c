/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/path_check.h"

#include "common/proto/path.h"
#include "common/xalloc.h"

char *path_check(const char *path)
{
    int32_t index;
    const char *cause = "invalid character";
    switch (path_find_fault(slice_of_str(path), &index)) {
    case PATH_VALID:
        return NULL;
    case PATH_EMPTY:
        return xstrdup("Path length must be > 0");
    case PATH_NOT_ABSOLUTE:
        return xstrdup("Path must start with / character");
    case PATH_TRAILING_SLASH:
        return xstrdup("Path must not end with / character");
    case PATH_EMPTY_NAME:
        cause = "empty node name specified";
        break;
    case PATH_RELATIVE_NAME:
        cause = "relative paths not allowed";
        break;
    case PATH_NOT_UTF8:
    case PATH_BAD_CHARACTER:
        break;
    }
    return xasprintf("Invalid path string \"%s\" caused by %s @%d", path, cause, (int)index);
}
