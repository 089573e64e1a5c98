/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/served.h"

#include <errno.h>
#include <stdlib.h>

static int open_and_close(const struct fsops *fs, const char *data_dir, enum fs_mode mode)
{
    char *path = fs_join(data_dir, SERVED_NAME);
    int fd = fs->open(fs->ctx, path, mode);
    free(path);
    return fd < 0 ? fd : fs->close(fs->ctx, fd);
}

int served_exists(const struct fsops *fs, const char *data_dir)
{
    int rc = open_and_close(fs, data_dir, FS_READ);
    if (rc == 0 || rc == -EACCES) {
        return 1;
    }
    return rc == -ENOENT ? 0 : rc;
}

int served_record(const struct fsops *fs, const char *data_dir)
{
    int rc = open_and_close(fs, data_dir, FS_CREATE_NEW);
    if (rc == -EEXIST || rc == -EROFS || rc == -EACCES || rc == -EPERM) {
        return 0;
    }
    return rc != 0 ? rc : fs->fsync_dir(fs->ctx, data_dir);
}

int served_forget(const struct fsops *fs, const char *data_dir)
{
    int rc = served_exists(fs, data_dir);
    if (rc != 1) {
        return rc;
    }
    char *path = fs_join(data_dir, SERVED_NAME);
    rc = fs->unlink(fs->ctx, path);
    free(path);
    return rc != 0 ? rc : fs->fsync_dir(fs->ctx, data_dir);
}
