/* SPDX-License-Identifier: Apache-2.0 */
#include "common/log_file.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

/* Returns the TEXT part of a log line of the form `TIME ERROR MODULE TEXT`, or NULL for any other
 * line. */
static const char *error_text(const char *line)
{
    static const char level[] = " ERROR ";
    const char *at = line + strcspn(line, " ");
    if (strncmp(at, level, strlen(level)) != 0) {
        return NULL;
    }
    at += strlen(level);
    at += strcspn(at, " ");
    return *at == ' ' ? at + 1 : NULL;
}

char *log_file_last_error(const char *path, off_t from)
{
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t cap = 0;
    char *found = NULL;
    bool is_readable = file != NULL && fseeko(file, from, SEEK_SET) == 0;
    while (is_readable && getline(&line, &cap, file) >= 0) {
        line[strcspn(line, "\n")] = '\0';
        const char *text = error_text(line);
        if (text != NULL) {
            free(found);
            found = xstrdup(text);
        }
    }
    free(line);
    if (file != NULL) {
        fclose(file);
    }
    return found;
}
