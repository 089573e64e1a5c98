/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/session_io.h"

#include <errno.h>
#include <fuse_lowlevel.h>
#include <linux/fuse.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/log.h"
#include "fusefs/runtime/runtime.h"

/* FUSE_DIRECT_IO_ALLOW_MMAP of Linux 6.6, as a bit of flags2. */
enum { INIT2_DIRECT_IO_ALLOW_MMAP = 1 << 4 };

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
