/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/names.h"

#include <fnmatch.h>
#include <limits.h>
#include <string.h>

#include "common/xalloc.h"

static const char random_part[] = "??????";

static bool ends_random(const char *pattern, size_t len)
{
    size_t tail = sizeof(random_part) - 1;
    return len >= tail && memcmp(pattern + len - tail, random_part, tail) == 0;
}

bool names_match(const char *patterns, const char *name, bool is_mkstemp)
{
    bool is_off = strcmp(patterns, "off") == 0;
    for (const char *p = patterns; !is_off && *p;) {
        char pattern[NAME_MAX + 1];
        size_t len = strcspn(p, ":");
        if (len < sizeof(pattern) && (is_mkstemp || !ends_random(p, len))) {
            memcpy(pattern, p, len);
            pattern[len] = '\0';
            if (fnmatch(pattern, name, 0) == 0) {
                return true;
            }
        }
        p += len + (p[len] == ':');
    }
    return false;
}

char *names_origin(const char *name)
{
    size_t len = strlen(name);
    const char *dot = strrchr(name, '.');
    if (fnmatch("?*.~[0-9]*~", name, 0) == 0 && dot[1] == '~') {
        return xstrndup(name, (size_t)(dot - name));
    }
    if (len > 1 && name[len - 1] == '~' && fnmatch(".?*.un~", name, 0) != 0) {
        return xstrndup(name, len - 1);
    }
    if (len > 2 && name[0] == '#' && name[len - 1] == '#') {
        return xstrndup(name + 1, len - 2);
    }
    if (len > 2 && name[0] == '.' && name[1] == '#') {
        return xstrdup(name + 2);
    }
    const char *start = name + (name[0] == '.');
    return dot && dot > start ? xstrndup(start, (size_t)(dot - start)) : NULL;
}
