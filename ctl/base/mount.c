/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/unfinished_mark.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/program.h"

enum { REOPENS_MAX = 10 };

/* Returns 0 if the file has a znode with data. The attributes are listed first, because reading an
 * attribute of a new file would create its znode, and other hosts would see an empty file. */
static int check_stored(int fd)
{
    char length[16] = "";
    ssize_t len = flistxattr(fd, NULL, 0);
    if (len == 0) {
        return -ENOENT;
    }
    if (len < 0 || fgetxattr(fd, "user.zk.dataLength", length, sizeof(length) - 1) < 0) {
        /* A file that was replaced still has its last stored contents. */
        return errno == ESTALE ? 0 : -errno;
    }
    return strcmp(length, "0") == 0 ? -ENODATA : 0;
}

int mount_open_stored(const char *path, int flags)
{
    for (int reopens = 0; reopens < REOPENS_MAX; reopens++) {
        struct stat st;
        char byte;
        int fd = open(path, flags | O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd < 0) {
            return -errno;
        }
        int err = check_stored(fd);
        if (err == -ENOENT || err == -ENODATA) {
            /* When a file is stored in ZooKeeper, the mount raises an event only if the file was
             * read before. */
            (void)!pread(fd, &byte, 1, 0);
            err = check_stored(fd);
        }
        if (!err) {
            return fd;
        }
        bool is_unlinked = err == -ENOENT && fstat(fd, &st) == 0 && st.st_nlink == 0;
        close(fd);
        /* Retry only after an unlink, since another file may now have the name. */
        if (!is_unlinked) {
            return err;
        }
    }
    return -ESTALE;
}

int mount_check_finished(const char *path)
{
    enum { VERSION, CZXID, MZXID, OWNER, LENGTH, FIELDS };
    /* The length comes last, so that it reveals a save during these reads. */
    static const char *const names[FIELDS] = { "version", "czxid", "mzxid", "ephemeralOwner",
                                               "dataLength" };
    int64_t stat[FIELDS] = { 0 };
    for (int i = 0; i < FIELDS; i++) {
        int err = mount_read_number(path, names[i], &stat[i]);
        if (err || stat[VERSION] < UNFINISHED_VERSION || stat[VERSION] > UNFINISHED_VERSION + 1) {
            return err;
        }
    }
    bool is_marked = !stat[OWNER] && unfinished_mark_is(stat[VERSION], stat[CZXID], stat[MZXID]);
    return is_marked || stat[LENGTH] > 0 ? -CTL_EUNFINISHED : 0;
}

int mount_check(const char *path)
{
    struct stat st;
    struct statfs fs;
    int err = stat(path, &st) == 0 && statfs(path, &fs) == 0 ? 0 : -errno;
    if (!err && fs.f_type != FUSE_SUPER_MAGIC) {
        return -EMEDIUMTYPE;
    }
    /* For a file, check its directory instead. Reading an attribute of a new file would create an
     * empty znode, and an editor's temporary file has no attributes. */
    bool is_file = !err && !S_ISDIR(st.st_mode);
    if (is_file || err == -ENOENT || err == -ENOTDIR) {
        char *real = realpath(path, NULL);
        char *parent = files_parent(real ? real : path);
        if (strcmp(parent, path) != 0) {
            err = mount_check(parent);
        }
        free(parent);
        free(real);
        if (!is_file || err != -EMEDIUMTYPE) {
            return err;
        }
    } else if (err) {
        return err;
    }
    bool is_foreign =
        getxattr(path, "user.zk.kind", NULL, 0) < 0 && (errno == ENODATA || errno == EOPNOTSUPP);
    return is_foreign ? -EMEDIUMTYPE : 0;
}

bool mount_is_read_only(const char *path)
{
    struct statvfs fs;
    if (statvfs(path, &fs) == 0) {
        return (fs.f_flag & ST_RDONLY) != 0;
    }
    bool is_missing = errno == ENOENT;
    char *parent = files_parent(path);
    bool is_read_only = is_missing && strcmp(parent, path) != 0 && mount_is_read_only(parent);
    free(parent);
    return is_read_only;
}

/* The directory or lock file that was created last. Only this one can deny access to the mount,
 * because nothing could have been created below a directory that denies access. */
static char last_made[PATH_MAX];
static bool is_last_made_a_file;

static void note_made(const char *path, bool is_file)
{
    snprintf(last_made, sizeof(last_made), "%s", path);
    is_last_made_a_file = is_file;
}

static bool is_last_made_unused(void)
{
    struct stat st;
    /* A directory that the mount may not read can show as a file. */
    return is_last_made_a_file ? stat(last_made, &st) == 0 && st.st_size == 0
                               : files_is_unreadable(last_made);
}

int mount_undo_if_denied(const char *path, int err)
{
    size_t len = strlen(last_made);
    if ((err == -EACCES || err == -ENOTDIR) && len > 0 && strncmp(path, last_made, len) == 0 &&
        (path[len] == '/' || path[len] == '\0')) {
        if (rmdir(last_made) != 0 && errno == ENOTDIR && is_last_made_unused()) {
            unlink(last_made);
        }
        last_made[0] = '\0';
    }
    return err;
}

bool mount_proves_child(int64_t child_changes, int64_t acl_changes)
{
    return (uint32_t)child_changes > 2 * acl_changes;
}

/* Returns 0 if the path is an idle parent, -ENOTDIR if it is not, or another -errno if only a
 * server could tell and none has answered. A znode that has had children counts as a parent unless
 * it stores a mode. */
static int check_idle_parent(const char *path)
{
    struct stat st;
    int64_t child_changes = 0;
    int64_t acl_changes = 0;
    int64_t has_mode = 0;
    /* A file that has no znode yet lists no attributes. */
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || listxattr(path, NULL, 0) <= 0 ||
        mount_read_number(path, "cversion", &child_changes) != 0 ||
        mount_read_number(path, "aversion", &acl_changes) != 0 ||
        !mount_proves_child(child_changes, acl_changes)) {
        return -ENOTDIR;
    }
    int err = mount_read_number(path, "hasMode", &has_mode);
    return has_mode || mount_is_permanent(err) ? -ENOTDIR : err;
}

bool mount_is_idle_parent(const char *path)
{
    return check_idle_parent(path) == 0;
}

int mount_convert_idle_parent(const char *path)
{
    static const char kind[] = "directory";
    struct stat st;
    int err = check_idle_parent(path);
    if (!err) {
        err = setxattr(path, "user.zk.kind", kind, strlen(kind), 0) == 0 ? 0 : -errno;
    }
    if (err && stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
        return 0; /* another client has already made it a directory */
    }
    return mount_is_permanent(err) ? -ENOTDIR : err;
}

int mount_check_no_file_lock(const char *path)
{
    char *real = realpath(path, NULL);
    const char *whole = real ? real : path;
    const char *name = files_base_name(whole);
    char *queue = xasprintf("%.*s.zklock.%s", (int)(name - whole), whole, name);
    int64_t entries = 0;
    int err = mount_read_number(queue, "numChildren", &entries);
    free(queue);
    free(real);
    if (err == -ENOENT || mount_is_permanent(err)) {
        return 0;
    }
    return entries > 0 ? -CTL_ELOCKED : err;
}

static int make_unless_file(const char *path, bool uses_umask);

/* A locked file is not converted into a directory, because flock of that directory on another host
 * would not wait for the holder of the file's lock. */
static int make_or_convert(const char *path, bool uses_umask)
{
    int err = make_unless_file(path, uses_umask);
    if (err != -ENOTDIR) {
        return err;
    }
    err = check_idle_parent(path);
    if (!err) {
        err = mount_check_no_file_lock(path);
    }
    /* After -ENOTDIR, the conversion notices if another client has just made the directory. */
    return err && err != -ENOTDIR ? err : mount_convert_idle_parent(path);
}

static int make_unless_file(const char *path, bool uses_umask)
{
    struct stat st;
    int err = mount_check(path);
    if (err) {
        return err;
    }
    if (stat(path, &st) == 0) {
        return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
    }
    if (errno != ENOENT && errno != ENOTDIR) {
        return -errno;
    }
    char *parent = files_parent(path);
    err = make_or_convert(parent, uses_umask);
    free(parent);
    if (err) {
        return err;
    }
    if (uses_umask) {
        err = mkdir(path, 0777) == 0 ? 0 : -errno;
    } else {
        err = files_make_shared_directory(path);
    }
    if (err) {
        return err == -EEXIST ? 0 : mount_undo_if_denied(path, err);
    }
    note_made(path, false);
    return 0;
}

int mount_make_lock_file(const char *path)
{
    char *parent = files_parent(path);
    int err = mount_make_directory(parent);
    ssize_t lock_dir_len = err ? 0 : getxattr(parent, "user.zk.lockDir", NULL, 0);
    if (lock_dir_len < 0 && errno != ENODATA && errno != EACCES) {
        err = -errno;
    }
    free(parent);
    if (err || lock_dir_len != 0) {
        return err;
    }
    int fd = files_create_shared(path, O_RDONLY | O_EXCL);
    if (fd < 0) {
        return fd == -EEXIST || fd == -EISDIR ? 0 : fd;
    }
    close(fd);
    note_made(path, true);
    return 0;
}

int mount_make_directory(const char *path)
{
    return make_or_convert(path, false);
}

int mount_make_data_directory(const char *path)
{
    return make_or_convert(path, true);
}

int mount_make_directory_unless_file(const char *path)
{
    return make_unless_file(path, false);
}

const char *mount_control_name(void)
{
    const char *name = getenv("ZKFS_CONTROL_NAME");
    return name && name[0] ? name : ".zk";
}

int mount_open_control(const char *dir, const char *kind, const char *name, int flags)
{
    char *path = xasprintf("%s/%s/%s/%s", dir, mount_control_name(), kind ? kind : ".", name);
    int fd = open(path, flags | O_CLOEXEC, 0666);
    if (fd < 0) {
        fd = -errno;
    }
    free(path);
    if (fd == -ENOENT && access(dir, F_OK) == 0) {
        path = xasprintf("%s/%s", dir, mount_control_name());
        if (access(path, F_OK) != 0 && mount_check(dir) == 0) {
            fd = -ENOPKG;
        }
        free(path);
    }
    return fd;
}

int mount_create_znode(const char *dir, const char *kind, const char *name, const struct buf *bytes)
{
    mode_t mask = files_adopt_mode(dir);
    int fd = mount_create_data_znode(dir, kind, name, bytes);
    umask(mask);
    return fd;
}

int mount_create_data_znode(const char *dir, const char *kind, const char *name,
                            const struct buf *bytes)
{
    int fd = mount_open_control(dir, kind, name, O_RDWR | O_CREAT);
    int err = fd < 0 ? fd : files_write(fd, buf_head(bytes), buf_readable(bytes));
    if (err) {
        files_close(fd);
        return err;
    }
    return fd;
}

bool mount_holds_znode(int fd, const char *dir)
{
    struct stat held;
    struct stat st;
    char byte;
    return fd >= 0 && read(fd, &byte, 1) >= 0 && fstat(fd, &held) == 0 && stat(dir, &st) == 0 &&
           held.st_dev == st.st_dev;
}

int mount_read_number(const char *path, const char *name, int64_t *out)
{
    char attribute[64];
    char text[32] = "";
    snprintf(attribute, sizeof(attribute), "user.zk.%s", name);
    if (getxattr(path, attribute, text, sizeof(text) - 1) < 0) {
        return -errno;
    }
    *out = (int64_t)strtoull(text, NULL, 0);
    return 0;
}

static int read_root_file(const char *dir, const char *name, struct buf *out)
{
    char *at = realpath(dir, NULL);
    int err = at ? -ENOENT : -errno;
    while (at && (err == -ENOENT || err == -ENOTDIR) && mount_check(at) != -EMEDIUMTYPE) {
        char *path = xasprintf("%s/%s/%s", at, mount_control_name(), name);
        err = files_read_path(path, out);
        free(path);
        char *parent = strcmp(at, "/") == 0 ? NULL : files_parent(at);
        free(at);
        at = parent;
    }
    free(at);
    return err == -ENOTDIR ? -ENOENT : err;
}

int mount_read_session(const char *dir, struct buf *out)
{
    return read_root_file(dir, "session", out);
}

int mount_read_stats(const char *dir, struct buf *out)
{
    return read_root_file(dir, "stats", out);
}

/* The mount never serves the ACL from its memory cache. EACCES also proves that a reply arrived. */
int mount_ask_server(const char *dir)
{
    return getxattr(dir, "user.zk.acl", NULL, 0) >= 0 || errno == EACCES ? 0 : -errno;
}

/* Returns 0 if the mount is connected, -EHOSTDOWN if it is not, -ENOENT if its state is unknown, or
 * another -errno. */
static int check_session(const char *dir)
{
    struct buf session = BUF_EMPTY;
    int err = mount_read_session(dir, &session);
    char *text = buf_take_str(&session);
    if (!err && !strstr(text, "\nstate connected\n")) {
        err = -EHOSTDOWN;
    }
    free(text);
    return err;
}

int mount_reach_server(const char *dir)
{
    int err = check_session(dir);
    err = !err || err == -ENOENT ? mount_ask_server(dir) : err;
    return err ? err : mount_check_session(dir); /* the reply may have come from the disk cache */
}

int mount_reach_leader(const char *dir)
{
    int err = mount_reach_server(dir);
    if (err || getxattr(dir, "user.zk.sync", NULL, 0) >= 0) {
        return err;
    }
    return errno == EROFS ? -EHOSTDOWN : -errno;
}

int mount_check_session(const char *dir)
{
    return check_session(dir) == -EHOSTDOWN ? -EHOSTDOWN : 0;
}

int mount_name_outage(const char *path, int err)
{
    return err == -EROFS && !mount_is_read_only(path) ? -EHOSTDOWN : err;
}

bool mount_is_permanent(int err)
{
    switch (-err) {
    case EACCES:
    case EPERM:
    case EINVAL:
    case EILSEQ:
    case ENAMETOOLONG:
    case ENOTDIR:
    case ELOOP:
    case EFBIG:
    case CTL_EDEPTH:
    case CTL_ESIZE:
    case CTL_EPARENT:
    case CTL_ELOCKFILE:
    case ENOLCK:
    case ENOPKG:
        return true;
    default:
        return false;
    }
}

bool mount_is_outage(int err)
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
