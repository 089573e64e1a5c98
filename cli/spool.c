/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spool.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/unnamed_file.h"

enum { MEMORY_BYTES = 4 << 20 };

const char *spool_directory(void)
{
    const char *dir = getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

static int move_to_file(struct spool *s)
{
    if (!s->file) {
        int fd = unnamed_file_open(spool_directory());
        if (fd < 0) {
            return fd;
        }
        s->file = fdopen(fd, "w+");
        if (!s->file) {
            close(fd);
            return -ENOMEM;
        }
    }
    if (fwrite(s->memory.data, 1, s->memory.len, s->file) != s->memory.len ||
        fflush(s->file) != 0) {
        return -errno;
    }
    buf_reset(&s->memory);
    return 0;
}

int spool_write(struct spool *s, const struct buf *message)
{
    int32_t len = (int32_t)message->len;
    buf_append(&s->memory, &len, sizeof(len));
    buf_append(&s->memory, message->data, message->len);
    return s->memory.len > MEMORY_BYTES ? move_to_file(s) : 0;
}

int spool_rewind(struct spool *s)
{
    int err = s->file ? move_to_file(s) : 0;
    return err == 0 && s->file && fseek(s->file, 0, SEEK_SET) != 0 ? -errno : err;
}

/* Consumes and returns the next len bytes of the spool. Returns NULL at the end, or on an error. */
static const uint8_t *take(struct spool *s, size_t len)
{
    if (s->file) {
        uint8_t *bytes = buf_reserve(&s->memory, len);
        return fread(bytes, 1, len, s->file) == len ? bytes : NULL;
    }
    if (buf_readable(&s->memory) < len) {
        return NULL;
    }
    s->memory.head += len;
    return buf_head(&s->memory) - len;
}

int spool_read(struct spool *s, struct slice *message)
{
    const uint8_t *header = take(s, sizeof(message->len));
    if (!header) {
        *message = SLICE_NULL;
        return s->file && ferror(s->file) ? -EIO : 0;
    }
    memcpy(&message->len, header, sizeof(message->len));
    message->data = take(s, slice_size(*message));
    return message->data ? 0 : -EIO;
}

void spool_fini(struct spool *s)
{
    if (s->file) {
        fclose(s->file);
    }
    buf_fini(&s->memory);
}
