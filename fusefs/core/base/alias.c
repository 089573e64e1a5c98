/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/alias.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/buf.h"
#include "common/htable.h"

enum { PREFIX_BYTES_MAX = 220, HASH_DIGITS = 32 };

static const char separator[] = "\xef\xbf\xbd";

/* Writes the alias of the name to out, and returns the alias's length. len must exceed NAME_MAX. */
static size_t print_alias(const char *name, size_t len, char out[ALIAS_SIZE])
{
    int prefix = PREFIX_BYTES_MAX;
    while (prefix > 1 && ((unsigned char)name[prefix] & 0xc0) == 0x80) {
        prefix--; /* do not split a UTF-8 sequence */
    }
    return (size_t)snprintf(out, ALIAS_SIZE, "%.*s%s%016" PRIx64 "%016" PRIx64, prefix, name,
                            separator, hash_bytes(name, len, 1), hash_bytes(name, len, 2));
}

const char *alias_show(const char *name, int name_max, char buffer[ALIAS_SIZE])
{
    size_t len = strlen(name);
    if (len <= (size_t)name_max) {
        return name;
    }
    print_alias(name, len, buffer);
    return buffer;
}

char *alias_show_path(const char *path, int name_max)
{
    struct buf shown = BUF_EMPTY;
    char alias[ALIAS_SIZE];
    while (*path) {
        size_t len = *path == '/' ? 1 : strcspn(path, "/");
        if (len > (size_t)name_max) {
            buf_append(&shown, alias, print_alias(path, len, alias));
        } else {
            buf_append(&shown, path, len);
        }
        path += len;
    }
    return buf_take_str(&shown);
}

size_t alias_prefix_len(const char *name)
{
    const char *at = strstr(name, separator);
    return at && strlen(at) == strlen(separator) + HASH_DIGITS ? (size_t)(at - name) : 0;
}
