/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/path_check.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/xalloc.h"

/* What stands for bytes that are not UTF-8, and is refused itself. */
enum { REPLACEMENT = 0xfffd };

/* The character at *at, which moves behind it. */
static uint32_t next_char(const char **at)
{
    const uint8_t *s = (const uint8_t *)*at;
    int more = s[0] < 0x80   ? 0
               : s[0] < 0xc2 ? -1
               : s[0] < 0xe0 ? 1
               : s[0] < 0xf0 ? 2
               : s[0] < 0xf5 ? 3
                             : -1;
    uint32_t c = more <= 0 ? s[0] : s[0] & (0x3fU >> more);
    *at += 1;
    for (int i = 1; i <= more; i++) {
        if ((s[i] & 0xc0) != 0x80) {
            return REPLACEMENT;
        }
        c = c << 6 | (s[i] & 0x3f);
        *at += 1;
    }
    return more < 0 ? REPLACEMENT : c;
}

/* Also what Java writes as two surrogates. */
static bool is_refused(uint32_t c)
{
    return c <= 0x1f || (c >= 0x7f && c <= 0x9f) || (c >= 0xd800 && c <= 0xf8ff) || c >= 0xfff0;
}

/* Is the name that begins at start and ends before end "." or ".."? */
static bool is_relative(const char *start, const char *end)
{
    return (end - start == 1 && start[0] == '.') ||
           (end - start == 2 && strncmp(start, "..", 2) == 0);
}

/* index counts characters as Java does, from the slash at 0; only what is refused takes two there. */
static const char *find_fault(const char *path, int *index)
{
    const char *name = path + 1;
    const char *at = name;
    for (*index = 1;; ++*index) {
        const char *here = at;
        if ((*here == '/' || !*here) && is_relative(name, here)) {
            --*index;
            return "relative paths not allowed";
        }
        if (!*here) {
            return NULL;
        }
        if (*here == '/' && here == name) {
            return "empty node name specified";
        }
        if (is_refused(next_char(&at))) {
            return "invalid character";
        }
        if (*here == '/') {
            name = at;
        }
    }
}

char *path_check(const char *path)
{
    size_t len = strlen(path);
    if (len == 0) {
        return xstrdup("Path length must be > 0");
    }
    if (path[0] != '/') {
        return xstrdup("Path must start with / character");
    }
    if (len > 1 && path[len - 1] == '/') {
        return xstrdup("Path must not end with / character");
    }
    int index;
    const char *fault = len > 1 ? find_fault(path, &index) : NULL;
    return fault ? xasprintf("Invalid path string \"%s\" caused by %s @%d", path, fault, index)
                 : NULL;
}
