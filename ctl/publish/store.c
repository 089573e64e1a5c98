/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/store.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/say.h"
#include "ctl/base/program.h"
#include "ctl/publish/file_access.h"

int store_read(const char *path, struct file_value *out)
{
    struct stat st;
    file_value_clear(out);
    if (lstat(path, &st) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    if (!S_ISREG(st.st_mode)) {
        return S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
    }
    int fd = files_open_stored(path, O_NOFOLLOW);
    if (fd == -ENOENT || fd == -ENODATA) {
        out->exists = fd == -ENODATA;
        return 0;
    }
    int err = fd < 0 ? fd : files_read(fd, &out->bytes, STORE_BYTES_MAX);
    files_close(fd);
    out->exists = !err;
    return err;
}

/* A mount without -o posix ignores or refuses the mode. */
static int apply_umask(int fd)
{
    mode_t mask = umask(0);
    umask(mask);
    return fchmod(fd, 0666 & ~mask) == 0 || errno == EPERM ? 0 : -errno;
}

/* Tests the mount with an empty file of the caller's, which is left with mode 0600. A mount without
 * -o posix may show any other mode by its umask=, but it never shows a file as executable. */
static int check_modes_are_stored(int fd)
{
    struct stat st;
    if (fchmod(fd, S_IRWXU) != 0 || fstat(fd, &st) != 0) {
        return errno == EPERM ? -CTL_ENOMODES : -errno;
    }
    if ((st.st_mode & 0777) != S_IRWXU) {
        return -CTL_ENOMODES;
    }
    return fchmod(fd, S_IRUSR | S_IWUSR) == 0 ? 0 : -errno;
}

static int file_access_set_new(int fd, const struct store_access *access)
{
    if (access->mode < 0) {
        return access->before ? file_access_set_as_before(fd, access->before) : apply_umask(fd);
    }
    int err = check_modes_are_stored(fd);
    if (err) {
        return err;
    }
    if (!access->before) {
        return fchmod(fd, (mode_t)access->mode) == 0 ? 0 : -errno;
    }
    struct protection wanted = *access->before;
    wanted.mode = (mode_t)access->mode;
    return file_access_set_as_before(fd, &wanted);
}

static int fill_temporary(int fd, const struct buf *bytes, const struct store_access *access)
{
    int err = file_access_set_new(fd, access);
    return err ? err : files_write(fd, buf_head(bytes), buf_readable(bytes));
}

/* Returns a template for mkostemp, which the caller frees. */
static char *name_temporary(const char *path)
{
    const char *name = files_base_name(path);
    bool has_room = strlen(name) + strlen("..XXXXXX") <= NAME_MAX;
    return xasprintf("%.*s.%s.XXXXXX", (int)(name - path), path, has_room ? name : "zkfsctl");
}

bool store_ignores_modes(const char *path)
{
    char *temporary = name_temporary(path);
    int fd = mkostemp(temporary, O_CLOEXEC);
    bool ignores = fd >= 0 && check_modes_are_stored(fd) == -CTL_ENOMODES;
    if (fd >= 0) {
        unlink(temporary);
        close(fd);
    }
    free(temporary);
    return ignores;
}

/* If this host has removed, renamed or replaced the file, fsync succeeds and stores nothing at the path. */
static bool is_at_path(int fd, const char *path)
{
    struct stat opened;
    struct stat named;
    return fstat(fd, &opened) == 0 && opened.st_nlink > 0 && lstat(path, &named) == 0 &&
           opened.st_ino == named.st_ino;
}

/* A file with a scratch name has no znode until fsync, and an editor's swap file has none even then. */
static int store_renamed(int fd, const char *path)
{
    if (fsync(fd) != 0) {
        return -errno;
    }
    if (listxattr(path, NULL, 0) != 0) {
        return 0;
    }
    if (!is_at_path(fd, path)) {
        return -EIO;
    }
    unlink(path);
    return -EINVAL;
}

/* With O_EXCL the mount would create the znode empty, and followers could install that. The close comes last, so that
 * a watcher on this host gets IN_CLOSE_WRITE for the new name. */
static int create_by_rename(const char *path, const struct buf *bytes,
                            const struct store_access *access)
{
    char *temporary = name_temporary(path);
    int fd = mkostemp(temporary, O_CLOEXEC);
    int err = fd < 0 ? -errno : fill_temporary(fd, bytes, access);
    if (!err && renameat2(AT_FDCWD, temporary, AT_FDCWD, path, RENAME_NOREPLACE) != 0) {
        err = -errno;
    }
    if (!err) {
        err = store_renamed(fd, path);
    } else if (fd >= 0) {
        unlink(temporary);
    }
    files_close(fd);
    free(temporary);
    return err;
}

/* For the file of dir_data=, which has its directory's znode, and for a value that fits a setData but no create. */
static int create_in_place(const char *path, const struct buf *bytes,
                           const struct store_access *access)
{
    mode_t mode = access->before ? access->before->mode & 0777 : 0666;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, access->mode < 0 ? mode : 0600);
    if (fd < 0) {
        return -errno;
    }
    int err = access->mode < 0 ? 0 : file_access_set_new(fd, access);
    if (err) {
        unlink(path);
    } else {
        err = files_write_and_sync(fd, bytes);
    }
    files_close(fd);
    return err;
}

int store_create(const char *path, const struct buf *bytes, const struct store_access *access)
{
    char *parent = files_parent(path);
    int err = files_make_directory(parent);
    if (!err) {
        err = create_by_rename(path, bytes, access);
    }
    if (err == -EXDEV) { /* the mount has found that a plain copy exposes nothing */
        err = create_in_place(path, bytes, access);
    }
    free(parent);
    return err == -EEXIST ? -ESTALE : err;
}

/* Root passes access, and an open raises events. So only a file whose mode shows a denial is opened. */
bool store_is_denied(const char *path)
{
    struct stat st;
    if (access(path, W_OK) == 0 && stat(path, &st) == 0 && (st.st_mode & S_IWUSR)) {
        return false;
    }
    int fd = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool is_denied = fd < 0 && errno == EACCES;
    files_close(fd);
    return is_denied;
}

/* The mount stores what a killed writer has written. So one request must cover all old bytes, and the kernel sends 1 MB in one
 * request only from a page-aligned buffer. */
static int write_padded(int fd, const struct buf *bytes, size_t old_len)
{
    size_t len = buf_readable(bytes);
    size_t padded_len = len > old_len ? len : old_len;
    void *padded = NULL;
    xalloc_check(posix_memalign(&padded, (size_t)sysconf(_SC_PAGESIZE), padded_len + 1) == 0);
    memset(padded, FILE_VALUE_PADDING, padded_len);
    if (len > 0) {
        memcpy(padded, buf_head(bytes), len);
    }
    int err = lseek(fd, 0, SEEK_SET) == 0 ? files_write(fd, padded, padded_len) : -errno;
    free(padded);
    return err;
}

/* Without O_TRUNC, the mount's setData is conditional on the version that the descriptor has read. */
static int overwrite(int fd, const struct buf *bytes, size_t old_len)
{
    int err = write_padded(fd, bytes, old_len);
    if (err) {
        return err;
    }
    if (buf_readable(bytes) < old_len && ftruncate(fd, (off_t)buf_readable(bytes)) != 0) {
        return -errno;
    }
    return fsync(fd) == 0 ? 0 : -errno;
}

int store_replace(const char *path, const struct file_value *expected, const struct buf *bytes)
{
    struct buf found = BUF_EMPTY;
    int fd = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int err = fd < 0 ? -errno : files_read(fd, &found, STORE_BYTES_MAX);
    if (!err && !file_value_has_bytes(expected, &found)) {
        err = -ESTALE;
    }
    if (!err) {
        sigset_t all;
        sigset_t before;
        sigfillset(&all);
        sigprocmask(SIG_BLOCK, &all, &before);
        err = overwrite(fd, bytes, buf_readable(&found));
        sigprocmask(SIG_SETMASK, &before, NULL);
    }
    if (!err && !is_at_path(fd, path)) {
        err = -EIO;
    }
    files_close(fd);
    buf_fini(&found);
    return err == -ENOENT ? -ESTALE : err;
}

bool store_is_outage(int err)
{
    switch (-err) {
    case EIO:
    case EINTR:
    case ETIMEDOUT:
    case EHOSTDOWN:
    case ESHUTDOWN:
    case ENOTCONN:
    case ECONNABORTED:
    case EMEDIUMTYPE:
        return true;
    default:
        return false;
    }
}

int store_report(const char *verb, const char *path, int err)
{
    err = files_name_outage(path, err);
    if (err && err != -ESTALE) {
        say_cannot(verb, path, err);
    }
    return err;
}
