/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/data_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "common/buf.h"
#include "common/redact.h"
#include "common/xalloc.h"

enum { READ_BYTES = 1 << 16 };

bool data_fits_memory(size_t len, size_t token_count)
{
    /* An import holds a value in five buffers, each of which may have doubled. */
    enum { COPIES = 10, TOKEN_BYTES = 256, UNCHECKED_BYTES = 1 << 20 };
    uint64_t bytes = (uint64_t)len * COPIES + (uint64_t)token_count * TOKEN_BYTES;
    if (bytes <= UNCHECKED_BYTES) {
        return true;
    }
    if (bytes > SIZE_MAX / 2) {
        return false;
    }
    void *room =
        mmap(NULL, (size_t)bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (room == MAP_FAILED) {
        return false;
    }
    munmap(room, (size_t)bytes);
    return true;
}

const char *data_line_error(int err)
{
    if (err == -EFBIG) {
        return "the line is too long: the limit is 256 MiB";
    }
    if (err == -ENOMEM) {
        return "Cannot allocate memory for a line of this length";
    }
    return strerror(-err);
}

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
    if (ferror(file)) {
        return complain(name, strerror(errno));
    }
    return data_fits_memory(data->len, 0) || complain(name, "too large for the available memory");
}

bool data_file_read(const char *name, char **data, int *len)
{
    bool is_stdin = strcmp(name, "-") == 0;
    FILE *file = is_stdin ? stdin : fopen(name, "re");
    if (!file) {
        const char *cause = strerror(errno);
        char *shown = redact_path(name);
        complain(shown, cause);
        free(shown);
        return false;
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

/* A new file is private, because the value may be a secret. */
static FILE *open_private(const char *name)
{
    int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    xalloc_check(fd < 0 || file);
    return file;
}

bool data_file_write(const char *name, const char *data, int len)
{
    bool is_stdout = strcmp(name, "-") == 0;
    FILE *file = is_stdout ? stdout : open_private(name);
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
