/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/new_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/xalloc.h"

enum { PENDING_BYTES_MAX = 1 << 20 };

char *path_dir(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash) {
        return xstrdup(".");
    }
    return slash == path ? xstrdup("/") : xstrndup(path, (size_t)(slash - path));
}

static void fini(struct new_file *f)
{
    buf_fini(&f->pending);
    free(f->path);
    free(f->tmp_path);
}

int new_file_open_like(const struct fsops *fs, const char *path, int like_fd, struct new_file *f)
{
    if (access(path, F_OK) == 0) {
        return -EEXIST;
    }
    *f = (struct new_file){
        .fs = fs, .path = xstrdup(path), .tmp_path = xasprintf("%s.tmp", path), .pending = BUF_EMPTY
    };
    fs->unlink(fs->ctx, f->tmp_path); /* an interrupted command may have left it */
    f->fd = like_fd >= 0 ? fs->create_like(fs->ctx, f->tmp_path, like_fd)
                         : fs->open(fs->ctx, f->tmp_path, FS_CREATE);
    if (f->fd < 0) {
        int err = f->fd;
        fini(f);
        return err;
    }
    return 0;
}

int new_file_open(const struct fsops *fs, const char *path, struct new_file *f)
{
    return new_file_open_like(fs, path, -1, f);
}

static int flush(struct new_file *f)
{
    size_t len = buf_readable(&f->pending);
    int err = fs_write_full(f->fs, f->fd, buf_head(&f->pending), len, f->offset);
    f->offset += (int64_t)len;
    buf_reset(&f->pending);
    return err;
}

int new_file_write(struct new_file *f, const void *data, size_t len)
{
    buf_append(&f->pending, data, len);
    return buf_readable(&f->pending) >= PENDING_BYTES_MAX ? flush(f) : 0;
}

int new_file_commit(struct new_file *f)
{
    char *dir = path_dir(f->path);
    int err = flush(f);
    err = err != 0 ? err : f->fs->fdatasync(f->fs->ctx, f->fd);
    f->fs->close(f->fs->ctx, f->fd);
    err = err != 0 ? err : f->fs->rename(f->fs->ctx, f->tmp_path, f->path);
    if (err != 0) {
        f->fs->unlink(f->fs->ctx, f->tmp_path);
    } else {
        err = f->fs->fsync_dir(f->fs->ctx, dir);
    }
    free(dir);
    fini(f);
    return err;
}

void new_file_abort(struct new_file *f)
{
    f->fs->close(f->fs->ctx, f->fd);
    f->fs->unlink(f->fs->ctx, f->tmp_path);
    fini(f);
}
