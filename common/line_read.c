/* SPDX-License-Identifier: Apache-2.0 */
#include "common/line_read.h"

#include <errno.h>

#include "common/try_alloc.h"

enum { GROWTH_BYTES_MIN = 4096 };

ssize_t line_read(char **line, size_t *cap, size_t len_max, FILE *file)
{
    size_t len = 0;
    int c = 0;
    while (c != '\n' && (c = getc_unlocked(file)) != EOF) {
        if (len == len_max) {
            return -EFBIG;
        }
        if (len + 2 > *cap) {
            size_t larger = len + len / 2 + GROWTH_BYTES_MIN;
            char *grown = try_realloc(*line, larger);
            if (!grown) {
                return -ENOMEM;
            }
            *line = grown;
            *cap = larger;
        }
        (*line)[len++] = (char)c;
    }
    if (len > 0) {
        (*line)[len] = '\0';
    }
    return ferror(file) ? -errno : (ssize_t)len;
}
