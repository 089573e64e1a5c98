/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/data_dirs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/owner.h"
#include "common/xalloc.h"
#include "server/commands/process.h"
#include "server/store/fsops.h"
#include "server/store/volume.h"
#include "server/commands/new_file.h"

static bool complain(const char *operation, const char *path, int err)
{
    fprintf(stderr, "cannot %s %s: %s\n", operation, path, strerror(err));
    return false;
}

/* ---- claiming -------------------------------------------------------------------------------- */

static bool is_same_dir(const char *one, const char *other)
{
    struct stat a;
    struct stat b;
    return strcmp(one, other) == 0 || (stat(one, &a) == 0 && stat(other, &b) == 0 &&
                                       a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

/* Before anything is locked: our own lock would be taken for a server's. */
static bool is_idle(const struct config *cfg)
{
    pid_t pid = process_find(cfg);
    if (pid > 0) {
        fprintf(stderr, "%s is in use by process %d: stop that server first\n", cfg->data_dir,
                (int)pid);
    } else if (process_answers(cfg)) {
        fprintf(stderr,
                "a server answers at the client port of this configuration: stop it first\n");
    } else {
        return true;
    }
    return false;
}

static bool lock(struct data_dir *dir)
{
    dir->lock_fd = fsops_posix.lock_dir(NULL, dir->path);
    dir->is_volume = fsops_posix.is_volume(NULL, dir->path);
    dir->is_blank = dir->lock_fd < 0 || (dir->is_volume && !volume_has_files(dir->path));
    if (dir->lock_fd >= 0 || (dir->lock_fd == -ENOENT && !dir->is_volume)) {
        return true;
    }
    if (dir->lock_fd == -EBUSY) {
        fprintf(stderr, "%s is in use by another server or tool\n", dir->path);
    } else if (dir->lock_fd == -ENOENT) {
        fprintf(stderr, "%s is a dangling symbolic link; mount or create its target\n", dir->path);
    } else {
        complain("lock", dir->path, -dir->lock_fd);
    }
    return false;
}

bool data_dirs_claim(const struct config *cfg, struct data_dirs *d)
{
    *d = (struct data_dirs){ .count = is_same_dir(cfg->data_dir, cfg->log_dir) ? 1 : 2 };
    d->dirs[0] =
        (struct data_dir){ .path = xasprintf("%s/version-2", cfg->data_dir), .lock_fd = -1 };
    d->dirs[1] =
        (struct data_dir){ .path = xasprintf("%s/version-2", cfg->log_dir), .lock_fd = -1 };
    bool ok = is_idle(cfg);
    for (size_t i = 0; i < d->count && ok; i++) {
        ok = lock(&d->dirs[i]);
    }
    if (!ok) {
        data_dirs_release(d);
    }
    return ok;
}

/* ---- new content ----------------------------------------------------------------------------- */

/* Who was kept out of the old one stays out of the new one. */
static int take_over_mode(const char *path, int old_fd)
{
    struct stat old;
    return fstat(old_fd, &old) < 0 || chmod(path, old.st_mode & 07777) < 0 ? -errno : 0;
}

static void remove_entry(void *arg, const char *name)
{
    char *path = fs_join(arg, name);
    unlink(path);
    free(path);
}

void data_dirs_release(struct data_dirs *d)
{
    for (size_t i = 0; i < 2; i++) {
        struct data_dir *dir = &d->dirs[i];
        if (dir->new_path) {
            fsops_posix.list_dir(NULL, dir->new_path, remove_entry, dir->new_path);
            rmdir(dir->new_path);
        }
        if (dir->lock_fd >= 0) {
            close(dir->lock_fd);
        }
        free(dir->new_path);
        free(dir->path);
    }
    *d = (struct data_dirs){ 0 };
}

/* Makes a new directory version-2.KIND-TIME with the owner and mode of dir. NULL: it has said why not. */
static char *make_aside(const struct data_dir *dir, const char *kind, time_t now)
{
    char suffix[48];
    struct tm tm;
    size_t len = (size_t)snprintf(suffix, sizeof(suffix), "%s-", kind);
    strftime(suffix + len, sizeof(suffix) - len, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
    char *stem = volume_aside_path(&fsops_posix, dir->path, suffix);
    char *parent = path_dir(stem);
    char *path = xstrdup(stem);
    int err = fs_make_dirs(&fsops_posix, parent);
    err = err != 0 ? err : fsops_posix.mkdir(NULL, path);
    for (int i = 2; err == -EEXIST; i++) { /* the second one of this second */
        free(path);
        path = xasprintf("%s-%d", stem, i);
        err = fsops_posix.mkdir(NULL, path);
    }
    if (err == 0) {
        err = owner_copy(path, dir->lock_fd >= 0 ? dir->path : parent);
        err = err == 0 && dir->lock_fd >= 0 ? take_over_mode(path, dir->lock_fd) : err;
        if (err != 0) {
            rmdir(path);
        }
    }
    if (err != 0) {
        complain("create", path, -err);
        free(path);
        path = NULL;
    }
    free(parent);
    free(stem);
    return path;
}

bool data_dirs_prepare(struct data_dirs *d)
{
    time_t now = time(NULL);
    for (size_t i = 0; i < d->count; i++) {
        struct data_dir *dir = &d->dirs[i];
        dir->new_path = make_aside(dir, dir->is_volume ? "new" : "before", now);
        if (!dir->new_path) {
            return false;
        }
    }
    return true;
}

/* NFS cannot exchange two names, nor can ZFS before 2.2: there is nothing at path for a moment. 0 or -errno. */
static int exchange_in_steps(const char *new_path, const char *path)
{
    char *between = xasprintf("%s.new", path);
    int err = 0;
    if (rename(new_path, between) < 0) {
        err = -errno;
    } else if (rename(path, new_path) < 0) {
        err = -errno;
        rename(between, new_path);
    } else if (rename(between, path) < 0) {
        err = -errno;
        rename(new_path, path);
        rename(between, new_path);
    }
    free(between);
    return err;
}

/* 0 or -errno. */
static int put_in_place(struct data_dir *dir)
{
    unsigned flags = dir->lock_fd >= 0 ? RENAME_EXCHANGE : 0;
    char *parent = path_dir(dir->path);
    int err = fsops_posix.fsync_dir(NULL, dir->new_path);
    if (err == 0 && renameat2(AT_FDCWD, dir->new_path, AT_FDCWD, dir->path, flags) < 0) {
        err = errno == EINVAL && flags != 0 ? exchange_in_steps(dir->new_path, dir->path) : -errno;
    }
    err = err != 0 ? err : fsops_posix.fsync_dir(NULL, parent);
    free(parent);
    return err;
}

static bool exchange_dir(struct data_dir *dir)
{
    int err = put_in_place(dir);
    if (err != 0) {
        return complain("replace", dir->path, -err);
    }
    if (dir->lock_fd >= 0) {
        printf("What was in %s is in %s now\n", dir->path, dir->new_path);
    }
    free(dir->new_path);
    dir->new_path = NULL;
    return true;
}

/* data_dirs_release removes new_path, which is empty afterwards. */
static bool replace_files(const struct data_dir *dir)
{
    char *old_path = make_aside(dir, "before", time(NULL));
    if (!old_path) {
        return false;
    }
    int err = volume_replace(dir->path, dir->new_path, old_path);
    bool has_old_files = rmdir(old_path) < 0;
    if (err != 0) {
        fprintf(stderr, "cannot replace the files of %s: %s\n", dir->path, strerror(-err));
    }
    if (has_old_files) {
        printf("%s in %s is in %s now\n", err == 0 ? "What was" : "Part of what was", dir->path,
               old_path);
    }
    free(old_path);
    return err == 0;
}

bool data_dirs_replace(struct data_dirs *d)
{
    for (size_t i = 0; i < d->count; i++) {
        struct data_dir *dir = &d->dirs[i];
        if (!(dir->is_volume ? replace_files(dir) : exchange_dir(dir))) {
            return false;
        }
    }
    return true;
}
