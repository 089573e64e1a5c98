/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/wire_reply.h"

#include <errno.h>
#include <sys/uio.h>

#include "fusefs/core/mount.h"

/* A reply to READ is saved for the next daemon if it has at most this many bytes. Such a small read
 * may have reached the end of the file or moved a cursor, so it cannot simply be repeated. */
enum { READ_BYTES_MAX = 512 };

static struct fuse_attr encode_attr(const struct stat *st)
{
    return (struct fuse_attr){ .ino = st->st_ino,
                               .size = (uint64_t)st->st_size,
                               .blocks = (uint64_t)st->st_blocks,
                               .atime = (uint64_t)st->st_atim.tv_sec,
                               .mtime = (uint64_t)st->st_mtim.tv_sec,
                               .ctime = (uint64_t)st->st_ctim.tv_sec,
                               .atimensec = (uint32_t)st->st_atim.tv_nsec,
                               .mtimensec = (uint32_t)st->st_mtim.tv_nsec,
                               .ctimensec = (uint32_t)st->st_ctim.tv_nsec,
                               .mode = st->st_mode,
                               .nlink = (uint32_t)st->st_nlink,
                               .uid = st->st_uid,
                               .gid = st->st_gid,
                               .blksize = (uint32_t)st->st_blksize };
}

static struct fuse_open_out encode_open(const struct fuse_file_info *fi)
{
    return (struct fuse_open_out){
        .fh = fi->fh,
        .open_flags = (fi->direct_io ? FOPEN_DIRECT_IO : 0) |
                      (fi->keep_cache ? FOPEN_KEEP_CACHE : 0) |
                      (fi->nonseekable ? FOPEN_NONSEEKABLE : 0) | (fi->noflush ? FOPEN_NOFLUSH : 0),
    };
}

static bool set_body(struct wire_reply *out, const void *body, size_t len)
{
    out->body = body;
    out->len = len;
    return true;
}

bool wire_reply_encode(const struct action *m, uint32_t opcode, struct wire_reply *out)
{
    out->error = m->kind == ACTION_REPLY_ERR ? (int)m->number : 0;
    switch (m->kind) {
    case ACTION_REPLY_ERR:
        return set_body(out, NULL, 0);
    case ACTION_REPLY_ENTRY:
    case ACTION_REPLY_CREATE:
        out->room.entry = (struct fuse_entry_out){ .nodeid = m->entry.ino,
                                                   .generation = m->entry.generation,
                                                   .attr = encode_attr(&m->entry.attr) };
        out->room.open = encode_open(&m->file);
        return set_body(out, &out->room,
                        sizeof(out->room.entry) +
                            (m->kind == ACTION_REPLY_CREATE ? sizeof(out->room.open) : 0));
    case ACTION_REPLY_OPEN:
        out->room.open = encode_open(&m->file);
        return set_body(out, &out->room.open, sizeof(out->room.open));
    case ACTION_REPLY_ATTR:
        out->room.attr = (struct fuse_attr_out){ .attr = encode_attr(&m->entry.attr) };
        return opcode == FUSE_SETATTR && set_body(out, &out->room, sizeof(out->room.attr));
    case ACTION_REPLY_WRITE:
        out->room.write = (struct fuse_write_out){ .size = (uint32_t)m->number };
        return set_body(out, &out->room, sizeof(out->room.write));
    case ACTION_REPLY_BYTES:
        /* Replies with directory entries must be saved for the next daemon, because READDIRPLUS
         * increments the lookup count of each entry. */
        return (opcode == FUSE_READDIRPLUS || opcode == FUSE_READDIR ||
                (opcode == FUSE_READ && m->number <= READ_BYTES_MAX)) &&
               set_body(out, m->text, m->number);
    default:
        return false;
    }
}

int wire_reply_send(int fd, uint64_t unique, int error, const void *body, size_t len)
{
    struct fuse_out_header header = { .len = (uint32_t)(sizeof(header) + len),
                                      .error = unique ? -error : error,
                                      .unique = unique };
    const struct iovec parts[] = { { &header, sizeof(header) }, { (void *)body, len } };
    return writev(fd, parts, len > 0 ? 2 : 1) < 0 ? -errno : 0;
}

/* Finds out whether the kernel still has the request, by sending an EAGAIN reply to a
 * FUSE_INTERRUPT for it. The kernel looks up the original request to handle that reply. It returns
 * EINVAL if the request exists but was never interrupted. */
bool wire_reply_is_awaited(int fd, uint64_t unique)
{
    int err = wire_reply_send(fd, unique | 1, EAGAIN, NULL, 0);
    return err == 0 || err == -EINVAL;
}
