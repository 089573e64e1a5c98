/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/volume.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/xalloc.h"

static const char marker_name[] = "incomplete";

char *volume_aside_path(const struct fsops *fs, const char *dir, const char *suffix)
{
    return xasprintf("%s%s.%s", dir, fs->is_volume(fs->ctx, dir) ? "/version-2" : "", suffix);
}

struct file_names {
    const char *dir;
    struct buf names; /* the file names, each terminated by a NUL byte */
};

static void add_file(void *arg, const char *name)
{
    struct file_names *files = arg;
    struct stat st;
    char *path = fs_join(files->dir, name);
    bool is_dir = lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
    if (!is_dir && strcmp(name, marker_name) != 0) {
        buf_append(&files->names, name, strlen(name) + 1);
    }
    free(path);
}

bool volume_has_files(const char *dir)
{
    struct file_names files = { dir, BUF_EMPTY };
    bool has_files =
        fsops_posix.list_dir(NULL, dir, add_file, &files) != 0 || buf_readable(&files.names) > 0;
    buf_fini(&files.names);
    return has_files;
}

static int move_files(const char *from_dir, const char *to_dir)
{
    struct file_names files = { from_dir, BUF_EMPTY };
    int rc = fsops_posix.list_dir(NULL, from_dir, add_file, &files);
    while (rc == 0 && buf_readable(&files.names) > 0) {
        const char *name = (const char *)buf_head(&files.names);
        char *from = fs_join(from_dir, name);
        char *to = fs_join(to_dir, name);
        rc = fsops_posix.rename(NULL, from, to);
        free(from);
        free(to);
        buf_consume(&files.names, strlen(name) + 1);
    }
    buf_fini(&files.names);
    rc = rc != 0 ? rc : fsops_posix.fsync_dir(NULL, to_dir);
    return rc != 0 ? rc : fsops_posix.fsync_dir(NULL, from_dir);
}

int volume_replace(const char *dir, const char *new_dir, const char *old_dir)
{
    char *marker = fs_join(dir, marker_name);
    int rc = fs_replace_file(&fsops_posix, dir, marker_name, "", 0);
    rc = rc != 0 ? rc : move_files(dir, old_dir);
    rc = rc != 0 ? rc : move_files(new_dir, dir);
    rc = rc != 0 ? rc : fsops_posix.unlink(NULL, marker);
    free(marker);
    return rc != 0 ? rc : fsops_posix.fsync_dir(NULL, dir);
}

bool volume_is_incomplete(const struct fsops *fs, const char *dir)
{
    if (!fs->is_volume(fs->ctx, dir)) {
        return false;
    }
    char *marker = fs_join(dir, marker_name);
    int fd = fs->open(fs->ctx, marker, FS_READ);
    free(marker);
    if (fd >= 0) {
        fs->close(fs->ctx, fd);
    }
    return fd >= 0 || fd == -EACCES;
}
