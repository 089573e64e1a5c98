/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/names.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

static const char random_part[] = "??????";

static bool ends_random(const char *pattern, size_t len)
{
    size_t tail = sizeof(random_part) - 1;
    return len >= tail && memcmp(pattern + len - tail, random_part, tail) == 0;
}

bool names_match(const char *list, const char *name, bool is_mkstemp)
{
    bool is_off = strcmp(list, "off") == 0;
    for (const char *p = list; !is_off && *p;) {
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

bool names_is_session_file(const char *name)
{
    return names_match(".*.sw?:.*.swpx:.#*:#*#", name, false);
}

bool names_is_vim_probe(const char *name)
{
    return strcmp(name, "4913") == 0;
}

bool names_is_private_to_creator(const char *name)
{
    return names_match("*~:.goutputstream-*", name, false) || names_is_git_lock(name);
}

bool names_is_git_lock(const char *name)
{
    return names_match("config.lock:.gitconfig.lock", name, false);
}

bool names_may_be_backup(const char *name, const char *original)
{
    return strstr(name, original) != NULL;
}

bool names_may_be_claim(const char *name)
{
    return names_match("*.tmp", name, false);
}

bool names_may_be_random(const char *name)
{
    return names_match("*??????.tmp", name, false);
}

bool names_may_be_random_number(const char *name)
{
    return names_match("*[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9].tmp", name,
                       false);
}

bool names_is_edited_copy(const char *name)
{
    return names_match("sed??????:XX??????", name, true);
}

bool names_is_in_place_argument(const char *argument)
{
    return names_match("-i.tmp:-[!-]*i.tmp:--in-place=.tmp", argument, false);
}

static char *first_origin(const char *name)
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

char *names_origin(const char *name, int index)
{
    char *origin = index < 2 ? first_origin(name) : NULL;
    if (origin && index == 1) {
        /* vim and rsync add no second dot to a name that begins with one. */
        char *dotted = name[0] == '.' && origin[0] != '.' ? xasprintf(".%s", origin) : NULL;
        free(origin);
        origin = dotted;
    }
    return origin;
}

char *names_locked_path(const char *path)
{
    return fnmatch("?*.lock", path, 0) == 0 ? xstrndup(path, strlen(path) - strlen(".lock")) : NULL;
}

bool names_needs_new_inode(const char *path)
{
    return fnmatch("*/reftable/tables.list", path, 0) == 0;
}
