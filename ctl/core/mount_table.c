/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/mount_table.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "ctl/core/words.h"

/* Returns the mount point, which is the fifth field of a mountinfo line, with its octal escapes
 * decoded. The root is returned as an empty string. The caller frees the result. */
static char *parse_mount_point(const char *line)
{
    for (int i = 0; i < 4; i++) {
        line += strcspn(line, " \n");
        line += *line == ' ';
    }
    char *point = xstrndup(line, strcspn(line, " \n"));
    size_t len = 0;
    for (const char *at = point; *at; at++) {
        if (*at == '\\' && strspn(at + 1, "01234567") >= 3) {
            point[len++] = (char)((at[1] - '0') * 64 + (at[2] - '0') * 8 + (at[3] - '0'));
            at += 3;
        } else {
            point[len++] = *at;
        }
    }
    point[len == 1 ? 0 : len] = '\0';
    return point;
}

static bool concerns(const char *point, const struct buf *paths)
{
    size_t point_len = strlen(point);
    for (size_t at = 0; at < paths->len;) {
        const char *path = (const char *)paths->data + at;
        size_t len = strlen(path);
        bool is_above =
            strncmp(path, point, point_len) == 0 && (len == point_len || path[point_len] == '/');
        if (is_above || (len > 0 && path[len - 1] == '/' && strncmp(path, point, len) == 0)) {
            return true;
        }
        at += len + 1;
    }
    return false;
}

uint64_t mount_table_hash(const char *table, const struct buf *paths)
{
    uint64_t hash = WORDS_HASH_START;
    while (*table) {
        size_t len = strcspn(table, "\n");
        char *point = parse_mount_point(table);
        if (concerns(point, paths)) {
            hash = words_hash(hash, table, len);
        }
        free(point);
        table += len + (table[len] == '\n');
    }
    return hash;
}
