/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/lost_dir.h"

#include <dirent.h>
#include <libgen.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/xalloc.h"
#include "server/config/key_guess.h"

static bool has_data(const char *dir)
{
    char *path = xasprintf("%s/version-2", dir);
    bool has = access(path, F_OK) == 0;
    free(path);
    return has;
}

static const char *next_digit(const char *text)
{
    return text + strcspn(text, "0123456789");
}

/* Returns true if both names contain the same digits. Names such as zk1 and zk2 belong to two
 * different servers, and are not misspellings of each other. */
static bool have_equal_numbers(const char *a, const char *b)
{
    for (a = next_digit(a), b = next_digit(b); *a && *a == *b;
         a = next_digit(a + 1), b = next_digit(b + 1)) {
    }
    return *a == *b;
}

static char *find_like(const char *parent, const char *name)
{
    char *found = NULL;
    DIR *dir = opendir(parent);
    for (struct dirent *e = dir ? readdir(dir) : NULL; e && !found; e = readdir(dir)) {
        if (e->d_name[0] != '.' && have_equal_numbers(name, e->d_name) &&
            key_is_like(name, e->d_name)) {
            char *path = xasprintf("%s/%s", strcmp(parent, "/") == 0 ? "" : parent, e->d_name);
            if (has_data(path)) {
                found = path;
            } else {
                free(path);
            }
        }
    }
    if (dir) {
        closedir(dir);
    }
    return found;
}

/* Returns the path that Apache's server would have used for data_dir, if that directory contains
 * data, and NULL otherwise. Java reads each byte of zoo.cfg as a Latin-1 character, and encodes
 * file names in UTF-8. In the POSIX locale, Java instead replaces each non-ASCII character with a
 * question mark. */
static char *find_as_java(const char *data_dir)
{
    struct buf names[2] = { BUF_EMPTY, BUF_EMPTY };
    for (const char *p = data_dir; *p; p++) {
        uint8_t byte = (uint8_t)*p;
        const uint8_t utf8[] = { 0xc0 | byte >> 6, 0x80 | (byte & 0x3f) };
        bool is_ascii = byte < 0x80;
        buf_append(&names[0], is_ascii ? &byte : utf8, is_ascii ? 1 : 2);
        buf_append(&names[1], is_ascii ? p : "?", 1);
    }
    char *found = NULL;
    for (int i = 0; i < 2; i++) {
        char *name = buf_take_str(&names[i]);
        if (!found && has_data(name)) {
            found = name;
        } else {
            free(name);
        }
    }
    return found;
}

char *lost_dir_find(const char *data_dir)
{
    if (access(data_dir, F_OK) == 0) {
        return NULL;
    }
    char *as_java = find_as_java(data_dir);
    if (as_java) {
        return as_java;
    }
    char *for_parent = xstrdup(data_dir);
    char *for_name = xstrdup(data_dir);
    char *found = find_like(dirname(for_parent), basename(for_name));
    free(for_name);
    free(for_parent);
    return found;
}
