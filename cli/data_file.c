/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/data_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/buf.h"

enum { READ_BYTES = 1 << 16 };

static bool complain(const char *name, const char *why)
{
    fprintf(stderr, "%s: %s\n", name, why);
    return false;
}

static bool read_all(FILE *file, const char *name, struct buf *data)
{
    size_t got;
    do {
        if (data->len == data->cap && !buf_try_reserve(data, data->len / 2 + READ_BYTES)) {
            return complain(name, "too large for the available memory");
        }
        got = fread(data->data + data->len, 1, data->cap - data->len, file);
        data->len += got;
        if (data->len > DATA_BYTES_MAX) {
            return complain(name, "too large for a znode");
        }
    } while (got > 0);
    return !ferror(file) || complain(name, strerror(errno));
}

bool data_file_read(const char *name, char **data, int *len)
{
    bool is_stdin = strcmp(name, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(name, "re");
    if (!file) {
        return complain(name, strerror(errno));
    }
    struct buf all = BUF_EMPTY;
    bool ok = read_all(file, name, &all);
    if (!is_stdin) {
        fclose(file);
    }
    if (!ok) {
        buf_fini(&all);
        return false;
    }
    *len = (int)all.len;
    *data = buf_take_str(&all);
    return true;
}

bool data_file_write(const char *name, const char *data, int len)
{
    bool is_stdout = strcmp(name, "-") == 0;
    FILE *file = is_stdout ? stdout : fopen(name, "we");
    if (!file) {
        return complain(name, strerror(errno));
    }
    size_t size = len > 0 ? (size_t)len : 0;
    bool ok = fwrite(data, 1, size, file) == size && fflush(file) == 0;
    int error = errno;
    bool is_closed = is_stdout || fclose(file) == 0;
    if (ok && !is_closed) {
        ok = false;
        error = errno;
    }
    return ok || complain(name, strerror(error));
}
