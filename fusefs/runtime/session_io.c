/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/session_io.h"

#include <errno.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/log.h"
#include "common/text_file.h"
#include "fusefs/runtime/runtime.h"

/* FUSE_DIRECT_IO_ALLOW_MMAP of Linux 6.6, as a bit of flags2. */
enum { INIT2_DIRECT_IO_ALLOW_MMAP = 1 << 4 };
/* FUSE_REQUEST_TIMEOUT of Linux 6.15, and the offset of request_timeout in struct fuse_init_out. */
enum { INIT2_REQUEST_TIMEOUT = 1 << 10, INIT_REQUEST_TIMEOUT_OFFSET = 40 };

void session_io_note_init(struct fusefs *fs, const struct fuse_buf *buf)
{
    const struct fuse_in_header *header = buf->mem;
    const struct fuse_init_in *init = (const void *)(header + 1);
    if (buf->size >= sizeof(*header) + sizeof(*init) && header->opcode == FUSE_INIT) {
        fs->can_map_direct_files =
            (init->flags & FUSE_INIT_EXT) && (init->flags2 & INIT2_DIRECT_IO_ALLOW_MMAP);
    }
}

int session_io_receive(struct fusefs *fs, struct fuse_buf *buf)
{
    ssize_t got = 0;
    do {
        got = read(fuse_session_fd(fs->se), buf->mem, SESSION_REQUEST_BYTES_MAX);
    } while (got < 0 && errno == ENOENT); /* the request was given up meanwhile */
    /* The second one if a request was on its way just then. */
    if (got < 0 && (errno == ENODEV || errno == ECONNABORTED)) {
        atomic_store(&fs->is_detached, true);
        fuse_session_exit(fs->se);
        return 0;
    }
    buf->size = got > 0 ? (size_t)got : 0;
    session_io_note_init(fs, buf);
    return got < 0 ? -errno : (int)got;
}

/* The kernel aborts the mount once a program has waited this long for a lock. A daemon cannot turn
 * the limit off, but it can ask for the longest. Without the sysctl, that would introduce one. */
static void lengthen_request_timeout(struct fuse_init_out *answer)
{
    char text[32];
    const uint16_t seconds = UINT16_MAX;
    if (text_file_read("/proc/sys/fs/fuse/default_request_timeout", text, sizeof(text)) > 0 &&
        text[0] != '0') {
        answer->flags |= FUSE_INIT_EXT;
        answer->flags2 |= INIT2_REQUEST_TIMEOUT;
        memcpy((char *)answer + INIT_REQUEST_TIMEOUT_OFFSET, &seconds, sizeof(seconds));
    }
}

/* Asks for what libfuse does not know of. iov: the whole answer, header and body; an error has no body. */
static void add_wishes(const struct fusefs *fs, const struct iovec *iov, int count)
{
    if (count == 2 && iov[1].iov_len >= offsetof(struct fuse_init_out, max_background)) {
        struct fuse_init_out *answer = iov[1].iov_base;
        answer->flags |= FUSE_PARALLEL_DIROPS | FUSE_HANDLE_KILLPRIV_V2;
        if (negotiate_maps_direct_files(fs) && iov[1].iov_len >= sizeof(*answer)) {
            answer->flags |= FUSE_INIT_EXT;
            answer->flags2 |= INIT2_DIRECT_IO_ALLOW_MMAP;
        }
        if (iov[1].iov_len >= sizeof(*answer)) {
            lengthen_request_timeout(answer);
        }
    }
}

static ssize_t write_device(int fd, struct iovec *iov, int count, void *userdata)
{
    struct fusefs *fs = userdata;
    /* The kernel sends nothing else, and nobody notifies it, before it has the answer to INIT. */
    if (!atomic_exchange(&fs->init_answered, true)) {
        add_wishes(fs, iov, count);
    }
    return writev(fd, iov, count);
}

static ssize_t read_nothing(int fd, void *buf, size_t len, void *userdata)
{
    (void)fd;
    (void)buf;
    (void)len;
    (void)userdata;
    errno = ENOSYS; /* session_io_receive reads */
    return -1;
}

void session_io_attach(struct fuse_session *se)
{
    if (fuse_version() >= FUSE_MAKE_VERSION(3, 17)) {
        return; /* it tells the kernel by itself, and may refuse what follows */
    }
    static const struct fuse_custom_io io = { .writev = write_device, .read = read_nothing };
    if (fuse_session_custom_io(se, &io, fuse_session_fd(se)) < 0) {
        log_debug("fuse", "names in one directory are looked up one at a time");
    }
}
