/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/posix_acl.h"
#include "ctl/base/program.h"

enum { REMOVE_DEPTH_MAX = 128 };

/* A copy with more entries is synced as a whole. That also waits for what other programs have
 * written to the file system, so it does not pay for a small copy. */
enum { SYNCED_SINGLY_MAX = 100 };

static mode_t requested_mode(const struct copy_access *access, const struct content_entry *e)
{
    mode_t mode = (mode_t)access->mode;
    return S_ISDIR(e->mode) ? mode | (mode & 0444) >> 2 | S_IRWXU : mode;
}

static int set_owner(int fd, uid_t user, gid_t group, const struct copy_access *access)
{
    if (access->user != (uid_t)-1) {
        user = access->user;
    }
    if (access->group != (gid_t)-1) {
        group = access->group;
    }
    if (fchown(fd, user, group) == 0) {
        return 0;
    }
    /* EINVAL means that the id is not mapped in this user namespace. */
    return errno == EPERM || errno == EINVAL ? -CTL_EOWNER : -errno;
}

/* Copies the POSIX ACL and the SELinux label. The group bits of a file with an ACL are its mask,
 * which also limits named users and groups. So if *mode lacks some of `mask`, the function takes
 * them from the owning group's entry instead, and puts them back into *mode. */
static int copy_attributes(int fd, const char *like, mode_t mask, mode_t *mode)
{
    static const char *const attributes[] = { POSIX_ACL_ATTRIBUTE, "security.selinux" };
    char value[XATTR_SIZE_MAX];
    fremovexattr(fd, attributes[0]); /* remove any ACL that was inherited from the directory */
    for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]); i++) {
        ssize_t len = getxattr(like, attributes[i], value, sizeof(value));
        if (len > 0 && i == 0 && (mask & ~*mode)) {
            (void)posix_acl_limit_group(value, (size_t)len, *mode);
            *mode |= mask;
        }
        if (len > 0 && fsetxattr(fd, attributes[i], value, (size_t)len, 0) != 0 &&
            errno != EOPNOTSUPP) {
            return -errno;
        }
    }
    return 0;
}

/*
 * Returns the mode for an entry that replaces the file `like`. The old mode is kept, but in a
 * directory tree, other users and the default group lose the permissions that the source does not
 * allow.
 *
 * A group that the user has chosen keeps its permissions. A group inherited from a set-gid
 * directory is exempt from the restriction only if the source is group-readable and the old file is
 * not world-readable.
 */
static mode_t kept_mode(const struct content_entry *e, const struct stat *like, gid_t inherited)
{
    mode_t mode = like->st_mode & 07777;
    bool has_default_group =
        like->st_gid == getegid() ||
        (like->st_gid == inherited && ((mode & S_IROTH) || !(e->mode & S_IRGRP)));
    if (e->path[0] || S_ISDIR(e->mode)) {
        mode &= e->allowed | ~(mode_t)(has_default_group ? S_IRWXG | S_IRWXO : S_IRWXO);
    }
    return S_ISDIR(e->mode) ? mode | S_IRWXU : mode;
}

/* Returns the mode for an entry that does not replace an existing file. If that mode gives the
 * group permissions that other users lack, the function also changes the file's group to the
 * source's group. However, the file keeps a group inherited from a set-gid directory if the source
 * allows those permissions to other users too. */
static mode_t first_mode(int fd, const struct content_entry *e, gid_t inherited)
{
    mode_t mask = umask(0);
    umask(mask);
    mode_t mode = (e->allowed & ~mask) | (S_ISDIR(e->mode) ? S_IRWXU : S_IRUSR);
    mode_t of_group_only = mode & S_IRWXG & ~(mode << 3);
    bool keeps_group = inherited != getegid() && !(of_group_only & ~(e->allowed << 3));
    if (of_group_only && !keeps_group && fchown(fd, (uid_t)-1, e->group) != 0) {
        mode &= ~of_group_only;
    }
    return mode;
}

static int set_permissions(int fd, const struct content_entry *e, const char *like,
                           const struct copy_access *access)
{
    struct stat st;
    mode_t mode;
    int err;
    struct stat created;
    if (fstat(fd, &created) != 0) {
        return -errno;
    }
    if (stat(like, &st) == 0 && S_ISDIR(st.st_mode) == S_ISDIR(e->mode)) {
        mode = access->mode >= 0 ? requested_mode(access, e) : kept_mode(e, &st, created.st_gid);
        mode |= S_ISDIR(e->mode) ? st.st_mode & S_ISGID : 0;
        err = set_owner(fd, st.st_uid, st.st_gid, access);
        if (!err) {
            err = copy_attributes(fd, like, access->mode < 0 ? st.st_mode & S_IRWXG : 0, &mode);
        }
    } else {
        mode = access->mode >= 0 ? requested_mode(access, e) : first_mode(fd, e, created.st_gid);
        err = set_owner(fd, (uid_t)-1, (gid_t)-1, access);
    }
    if (fstat(fd, &st) == 0 && st.st_gid == created.st_gid) {
        /* Keep an inherited set-gid bit, so that the directory passes the volume's group on to its
         * files. */
        mode |= created.st_mode & S_ISGID;
    }
    return !err && fchmod(fd, mode) != 0 ? -errno : err;
}

static int write_entry(const struct content_entry *e, const char *path, const char *like,
                       const struct copy_access *access, bool syncs)
{
    int fd = -1;
    if (!S_ISDIR(e->mode)) {
        fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    } else if (mkdir(path, 0700) == 0) {
        fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (fd < 0) {
        return -errno;
    }
    int err = files_write(fd, buf_head(&e->bytes), buf_readable(&e->bytes));
    if (!err && like) {
        err = set_permissions(fd, e, like, access);
    }
    if (!err && syncs && fsync(fd) != 0) {
        err = -errno;
    }
    return close(fd) != 0 && !err ? -errno : err;
}

static int write_entries(const struct content *c, size_t first, const char *path, const char *like,
                         const struct copy_access *access, bool syncs)
{
    int err = 0;
    for (size_t i = first; i < c->count && !err; i++) {
        char *to = xasprintf("%s%s", path, c->entries[i].path);
        char *counterpart = like ? xasprintf("%s%s", like, c->entries[i].path) : NULL;
        err = write_entry(&c->entries[i], to, counterpart, access, syncs);
        free(counterpart);
        free(to);
    }
    return err;
}

int copy_write(const struct content *c, const char *path, const char *like,
               const struct copy_access *access)
{
    if (c->count <= SYNCED_SINGLY_MAX) {
        return write_entries(c, 0, path, like, access, true);
    }
    /* syncfs reports only the write errors that occur after its descriptor was opened. */
    int err = write_entry(&c->entries[0], path, like, access, false);
    int top = err ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    err = err ? err : write_entries(c, 1, path, like, access, false);
    if (!err && (syncfs(top) != 0 || fsync(top) != 0)) {
        /* The error may be another program's, and a sandbox may forbid syncfs. */
        err = copy_remove(path);
        err = err ? err : write_entries(c, 0, path, like, access, true);
    }
    files_close(top);
    return err;
}

int copy_write_private(const struct content *c, const char *path)
{
    return write_entries(c, 0, path, NULL, NULL, false);
}

bool copy_has_access(const struct content *c, const char *path, const struct copy_access *access)
{
    bool has = true;
    for (size_t i = 0; i < c->count && has; i++) {
        struct stat st;
        char *file = xasprintf("%s%s", path, c->entries[i].path);
        has = stat(file, &st) == 0 &&
              (access->mode < 0 || (st.st_mode & 0777) == requested_mode(access, &c->entries[i])) &&
              (access->user == (uid_t)-1 || st.st_uid == access->user) &&
              (access->group == (gid_t)-1 || st.st_gid == access->group);
        free(file);
    }
    return has;
}

static int remove_at(int parent, const char *name, int depth)
{
    if (unlinkat(parent, name, 0) == 0 || errno == ENOENT) {
        return 0;
    }
    if (errno != EISDIR) {
        return -errno;
    }
    if (unlinkat(parent, name, AT_REMOVEDIR) == 0) {
        return 0;
    }
    /* A mount point fails with EBUSY, so the function never descends into one. */
    if (errno != ENOTEMPTY || depth == REMOVE_DEPTH_MAX) {
        return -errno;
    }
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (!dir) {
        int err = -errno;
        files_close(fd);
        return err;
    }
    int err = 0;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) {
            int result = remove_at(fd, e->d_name, depth + 1);
            err = result ? result : err;
        }
    }
    closedir(dir);
    return !err && unlinkat(parent, name, AT_REMOVEDIR) != 0 ? -errno : err;
}

int copy_remove(const char *path)
{
    return remove_at(AT_FDCWD, path, 0);
}
