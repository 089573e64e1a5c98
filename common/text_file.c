/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "common/byte_order_mark.h"

ssize_t text_file_read_fd(int fd, char *text, size_t size)
{
    size_t len = 0;
    ssize_t got;
    while ((got = read(fd, text + len, size - len)) > 0) {
        len += (size_t)got;
    }
    if (got < 0 || len == size) {
        return got < 0 ? -errno : -EFBIG;
    }
    if (memchr(text, '\0', len)) {
        return -EILSEQ;
    }
    size_t mark_len = byte_order_mark_len(text, len);
    text[len] = '\0';
    memmove(text, text + mark_len, len - mark_len + 1);
    return (ssize_t)(len - mark_len);
}

ssize_t text_file_read(const char *path, char *text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0) {
        return -errno;
    }
    ssize_t len = text_file_read_fd(fd, text, size);
    close(fd);
    return len;
}

const char *text_file_error(ssize_t err)
{
    return err == -EILSEQ ? TEXT_FILE_NUL_FAULT : strerror((int)-err);
}
