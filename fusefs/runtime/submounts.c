/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/submounts.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "common/buf.h"
#include "common/path_below.h"
#include "common/process.h"
#include "common/xalloc.h"
#include "fusefs/events/mount_ref.h"

/* The first fields of a line of mountinfo. The paths keep the kernel's escapes. */
enum field { ID, PARENT, DEVICE, ROOT, POINT, OPTIONS, FIELD_COUNT };

struct line {
    char *fields[FIELD_COUNT];
    bool is_fuse;
};

/* Splits the table in place, and appends a struct line to `lines` for each of its lines. */
static void split_table(char *table, struct buf *lines)
{
    for (char *text = strsep(&table, "\n"); text; text = strsep(&table, "\n")) {
        struct line line = { .is_fuse = strstr(text, " - fuse") != NULL };
        for (int i = 0; i < FIELD_COUNT; i++) {
            line.fields[i] = strsep(&text, " ");
        }
        if (line.fields[OPTIONS]) {
            /* The kernel adds this suffix once the root of a bind mount has lost its dentry. */
            char *suffix = strstr(line.fields[ROOT], "//deleted");
            if (suffix) {
                *suffix = '\0';
            }
            buf_append(lines, &line, sizeof(line));
        }
    }
}

/* Returns the path as mountinfo would show it. The caller frees the result. */
static char *escape(const char *path)
{
    struct buf text = BUF_EMPTY;
    for (; *path; path++) {
        if (strchr(" \t\n\\", *path)) {
            buf_printf(&text, "\\%03o", (unsigned)*path);
        } else {
            buf_append(&text, path, 1);
        }
    }
    return buf_take_str(&text);
}

/* Returns the part of `path` below `top`, which is empty or begins with a slash. */
static const char *part_below(const char *path, const char *top)
{
    if (strcmp(path, top) == 0) {
        return "";
    }
    return strcmp(top, "/") == 0 ? path : path + strlen(top);
}

/* Returns true if `child` is mounted on an entry below `dir`, which the mount `parent` contains. */
static bool covers_entry(const struct line *child, const struct line *parent, const char *dir)
{
    if (strcmp(child->fields[PARENT], parent->fields[ID]) != 0 ||
        !path_is_within(child->fields[POINT], parent->fields[POINT])) {
        return false;
    }
    const char *covered = part_below(child->fields[POINT], parent->fields[POINT]);
    const char *top = part_below(dir, parent->fields[ROOT]);
    return strncmp(covered, top, strlen(top)) == 0 && covered[strlen(top)] == '/';
}

enum submounts submounts_find(char *table, dev_t device, const char *dir)
{
    struct buf split = BUF_EMPTY;
    split_table(table, &split);
    const struct line *lines = (const void *)split.data;
    size_t count = split.len / sizeof(*lines);
    char *number = xasprintf("%u:%u", major(device), minor(device));
    char *shown = escape(dir);
    bool is_reachable = false;
    bool is_covered = false;
    for (size_t i = 0; i < count; i++) {
        char *const *fields = lines[i].fields;
        if (!lines[i].is_fuse || strcmp(fields[DEVICE], number) != 0 ||
            strncmp(fields[OPTIONS], "rw", 2) != 0 || !path_is_within(shown, fields[ROOT])) {
            continue;
        }
        is_reachable = true;
        for (size_t k = 0; k < count && !is_covered; k++) {
            is_covered = covers_entry(&lines[k], &lines[i], shown);
        }
    }
    free(shown);
    free(number);
    buf_fini(&split);
    return is_covered ? SUBMOUNTS_SOME : is_reachable ? SUBMOUNTS_NONE : SUBMOUNTS_UNKNOWN;
}

enum submounts submounts_look(pid_t thread, dev_t device, const char *dir)
{
    char *table = process_read_whole(thread, "mountinfo");
    enum submounts found = table ? submounts_find(table, device, dir) : SUBMOUNTS_UNKNOWN;
    free(table);
    return found;
}

dev_t submounts_device_at(const char *mountpoint)
{
    dev_t device = 0;
    return mount_ref_device_at(mountpoint, &device) == 0 ? device : 0;
}
