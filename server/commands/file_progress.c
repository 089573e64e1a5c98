/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/file_progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

enum { MIB = 1 << 20 };

static int open_file(void *ctx, const char *path, enum fs_mode mode)
{
    struct file_progress *p = ctx;
    int fd = fsops_posix.open(NULL, path, mode);
    const char *slash = strrchr(path, '/');
    free(p->name);
    p->name = xstrdup(slash ? slash + 1 : path);
    p->size = 0;
    if (fd >= 0 && fsops_posix.size(NULL, fd, &p->size) < 0) {
        p->size = 0;
    }
    return fd;
}

static void show(struct file_progress *p, int64_t done)
{
    if (p->size > 0) {
        progress_show(&p->line, "%s: %" PRId64 " %%", p->name, done * 100 / p->size);
    } else {
        progress_show(&p->line, "%s: %" PRId64 " MiB", p->name, done / MIB);
    }
}

static ssize_t read_file(void *ctx, int fd, void *dst, size_t len, int64_t offset)
{
    ssize_t got = fsops_posix.pread(NULL, fd, dst, len, offset);
    show(ctx, offset + (got > 0 ? got : 0));
    return got;
}

static ssize_t write_file(void *ctx, int fd, const void *src, size_t len, int64_t offset)
{
    ssize_t put = fsops_posix.pwrite(NULL, fd, src, len, offset);
    show(ctx, offset + (put > 0 ? put : 0));
    return put;
}

void file_progress_init(struct file_progress *p)
{
    *p = (struct file_progress){ .fs = fsops_posix };
    p->fs.ctx = p;
    p->fs.open = open_file;
    p->fs.pread = read_file;
    p->fs.pwrite = write_file;
    progress_begin(&p->line);
}

void file_progress_fini(struct file_progress *p)
{
    progress_end(&p->line);
    free(p->name);
    p->name = NULL;
}
