/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/mountpoint.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/mountinfo.h"
#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "fusefs/options/options.h"
#include "mountd/find_program.h"
#include "mountd/holder.h"

/* Of the mounts on one path, the last on which no other is mounted. A propagated mount can be later than the one that covers it. */
static const struct mountinfo_entry *find_topmost(const struct mountinfo_entry *entries,
                                                  size_t count)
{
    for (size_t i = count; i-- > 0;) {
        bool is_covered = false;
        for (size_t j = 0; j < i; j++) {
            is_covered = is_covered || entries[j].parent_id == entries[i].id;
        }
        if (!is_covered) {
            return &entries[i];
        }
    }
    return NULL;
}

/* The type of the topmost mount on an absolute path, for the caller to free. NULL: none is seen. Unless only_type is NULL,
 * mounts of other types are ignored. */
static char *mounted_type(const char *path, const char *mountinfo, const char *only_type)
{
    FILE *file = fopen(mountinfo != NULL ? mountinfo : "/proc/self/mountinfo", "re");
    if (file == NULL) {
        return NULL; /* cannot tell; the mount itself will */
    }
    char *text = NULL;
    size_t cap = 0;
    struct mountinfo table;
    mountinfo_init(&table, getdelim(&text, &cap, '\0', file) > 0 ? text : "");
    struct mountinfo_entry *entries = NULL;
    size_t count = 0;
    for (struct mountinfo_entry mount; mountinfo_next(&table, &mount);) {
        if (strcmp(mount.point, path) == 0 && (!only_type || strcmp(mount.type, only_type) == 0)) {
            entries = xrealloc(entries, (count + 1) * sizeof(*entries));
            entries[count++] = mount;
        }
    }
    const struct mountinfo_entry *topmost = find_topmost(entries, count);
    char *found = topmost != NULL ? xstrdup(topmost->type) : NULL;
    free(entries);
    mountinfo_fini(&table);
    free(text);
    fclose(file);
    return found;
}

bool mountpoint_is_zkfs(const char *path, const char *mountinfo)
{
    char *type = mounted_type(path, mountinfo, NULL);
    bool is_zkfs = type != NULL && strcmp(type, "fuse.zkfs") == 0;
    free(type);
    return is_zkfs;
}

bool mountpoint_is_automount(const char *path, const char *mountinfo)
{
    char *type = mounted_type(path, mountinfo, "autofs");
    bool is_found = type != NULL;
    free(type);
    return is_found;
}

/* Like realpath, but takes each missing component for a directory that is going to be created. */
static char *resolve_missing(const char *path)
{
    char *resolved = realpath(path, NULL);
    const char *slash = strrchr(path, '/');
    if (resolved != NULL || slash == NULL || slash == path) {
        return resolved != NULL ? resolved : xstrdup(path);
    }
    char *parent = xstrndup(path, (size_t)(slash - path));
    char *base = resolve_missing(parent);
    char *last = strrchr(base, '/');
    if (strcmp(slash, "/..") == 0 && last != NULL) {
        *last = '\0';
    }
    bool is_name = strcmp(slash, "/..") != 0 && strcmp(slash, "/.") != 0 && slash[1] != '\0';
    char *joined = xasprintf("%s%s", strcmp(base, "/") == 0 ? "" : base, is_name ? slash : "");
    resolved = realpath(joined, NULL);
    free(base);
    free(parent);
    if (resolved == NULL) {
        return joined;
    }
    free(joined);
    return resolved;
}

bool mountpoint_covers(const char *mountpoint, const char *path)
{
    char *name = resolve_missing(path);
    size_t len = strlen(mountpoint);
    bool covers = strncmp(name, mountpoint, len) == 0 && (name[len] == '/' || name[len] == '\0');
    free(name);
    return covers;
}

bool mountpoint_has_file(const char *mountpoint, int dir_fd, const char *path)
{
    struct statx mount;
    struct statx file;
    const int flags = AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT | AT_EMPTY_PATH;
    return statx(AT_FDCWD, mountpoint, flags, 0, &mount) == 0 &&
           statx(dir_fd, path, flags, 0, &file) == 0 && file.stx_dev_major == mount.stx_dev_major &&
           file.stx_dev_minor == mount.stx_dev_minor;
}

bool mountpoint_hides_files(const char *path)
{
    char *type = mounted_type(path, NULL, NULL);
    DIR *dir = type == NULL ? opendir(path) : NULL;
    int names = 0;
    while (dir != NULL && names < 3 && readdir(dir) != NULL) {
        names++; /* . and .. are two */
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(type);
    return names > 2;
}

/* ---- dead mounts ---------------------------------------------------------------------------- */

static bool is_disconnected(int err)
{
    return err == -ENOTCONN || err == -ECONNABORTED;
}

/* Sends a request to the daemon, because the kernel answers a plain stat from its cache. 0 or -errno. */
static int probe_daemon(int dir_fd, const char *path)
{
    struct statx stx;
    int flags = AT_STATX_FORCE_SYNC | AT_EMPTY_PATH;
    return statx(dir_fd, path, flags, STATX_TYPE, &stx) == 0 ? 0 : -errno;
}

static int unmount_by_fusermount(const char *path)
{
    char *program = find_program("fusermount3");
    if (program == NULL) {
        return -EPERM;
    }
    char *place = xstrdup(path);
    char *const argv[] = { program, (char[]){ "-uzq" }, (char[]){ "--" }, place, NULL };
    pid_t pid;
    int status = 0;
    int err = -posix_spawn(&pid, program, NULL, NULL, argv, environ);
    if (err == 0 && (waitpid(pid, &status, 0) != pid || status != 0)) {
        err = -EPERM;
    }
    free(place);
    free(program);
    return err;
}

/* Returns 1 if the topmost mount was dead and is gone, 0 if it is alive, or -errno. */
static int clear_topmost(const char *path)
{
    int fd = open(path, O_PATH | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    int result = 0;
    if (is_disconnected(probe_daemon(fd, ""))) {
        /* By descriptor, so that a mount that has replaced it meanwhile stays. */
        char *link = xasprintf("/proc/self/fd/%d", fd);
        int err = umount2(link, MNT_DETACH) == 0 ? 0 : -errno;
        free(link);
        if (err == -EPERM) {
            err = unmount_by_fusermount(path);
        }
        result = err == 0 ? 1 : err;
    }
    close(fd);
    return result;
}

int mountpoint_clear_dead(const char *path)
{
    int count = 0;
    while (mountpoint_is_zkfs(path, NULL)) {
        int result = clear_topmost(path);
        if (result <= 0) {
            /* The guard of the dead daemon may have unmounted it first. */
            return result < 0 && mountpoint_is_zkfs(path, NULL) ? result : count;
        }
        count++;
    }
    return count;
}

/* ---- the place ------------------------------------------------------------------------------ */

static int check_error(const char *path, int err, char **error)
{
    char *quoted = shell_quote(path);
    if (is_disconnected(err)) {
        *error = xasprintf("%s: a dead mount is still here, its daemon has gone; remove it with "
                           "`fusermount3 -uz %s` or `umount -l %s`",
                           path, quoted, quoted);
    } else if (err == -ENOENT) {
        *error = xasprintf("%s: no such directory; make it with `mkdir -p %s`", path, quoted);
    } else {
        *error = xasprintf("%s: %s", path, strerror(-err));
    }
    free(quoted);
    return err;
}

/* realpath(3) without trailing slashes, for which it would enter the directory. */
static char *resolve(const char *path)
{
    size_t len = strlen(path);
    while (len > 1 && path[len - 1] == '/') {
        len--;
    }
    char *trimmed = xstrndup(path, len);
    char *absolute = realpath(trimmed, NULL);
    free(trimmed);
    return absolute;
}

char *mountpoint_find_guarded(const char *path)
{
    char *absolute = resolve(path);
    struct holder_fds fds = HOLDER_NO_FDS;
    if (absolute != NULL && holder_connect(absolute, &fds) == HOLDER_NONE) {
        free(absolute);
        absolute = NULL;
    }
    holder_close(&fds);
    return absolute;
}

static int check_mounted(const char *path, const char *absolute, char **error)
{
    enum holder_message guarded = holder_probe(absolute);
    if (guarded == HOLDER_VACANT) {
        return 0;
    }
    int err = guarded == HOLDER_SERVED ? 0 : probe_daemon(AT_FDCWD, path);
    if (err == 0) {
        char *quoted = shell_quote(path);
        *error =
            xasprintf("%s: already mounted; unmount it with `fusermount3 -u %s`", path, quoted);
        free(quoted);
        return -EBUSY;
    }
    return is_disconnected(err) ? 0 : check_error(path, err, error);
}

static int check_directory(const char *path, char **error)
{
    /* stat(2), unlike open and opendir, does not trigger an automount at the end of the path. */
    struct stat st;
    if (stat(path, &st) != 0) {
        return check_error(path, -errno, error);
    }
    if (!S_ISDIR(st.st_mode)) {
        *error = xasprintf("%s: not a directory", path);
        return -ENOTDIR;
    }
    if (geteuid() != 0 && access(path, W_OK) != 0) { /* fusermount3's condition */
        *error = xasprintf(
            "%s: you may not write there; mount on a directory of your own, or as root", path);
        return -EACCES;
    }
    return 0;
}

int mountpoint_check(const char *path, char **resolved, char **error)
{
    char *absolute = resolve(path);
    if (absolute == NULL) {
        return check_error(path, -errno, error);
    }
    int err = mountpoint_is_zkfs(absolute, NULL) ? check_mounted(path, absolute, error)
                                                 : check_directory(path, error);
    if (err != 0) {
        free(absolute);
        return err;
    }
    *resolved = absolute;
    return 0;
}

/* ---- the means ------------------------------------------------------------------------------ */

bool fuse_conf_allows_other(const char *name)
{
    FILE *file = fopen(name, "re");
    if (file == NULL) {
        return false;
    }
    char *line = NULL;
    size_t cap = 0;
    bool is_allowed = false;
    while (!is_allowed && getline(&line, &cap, file) >= 0) {
        char *word = line + strspn(line, " \t");
        word[strcspn(word, "# \t\r\n")] = '\0';
        is_allowed = strcmp(word, "user_allow_other") == 0;
    }
    free(line);
    fclose(file);
    return is_allowed;
}

bool mountpoint_has_fusermount(void)
{
    char *program = find_program("fusermount3");
    free(program);
    return program != NULL;
}

int mountpoint_check_means(const struct fusefs_options *o, char **error)
{
    if (access("/dev/fuse", F_OK) != 0) {
        *error =
            xstrdup("/dev/fuse is missing; load the kernel module with `modprobe fuse`, or in a "
                    "container pass the device in");
        return -ENODEV;
    }
    if (geteuid() == 0) {
        return 0;
    }
    if (access("/dev/fuse", R_OK | W_OK) != 0) {
        *error = xasprintf("/dev/fuse: %s; mount as root", strerror(errno));
        return -EACCES;
    }
    if (!mountpoint_has_fusermount()) {
        *error = xstrdup("fusermount3 is missing, which mounts for ordinary users; install the "
                         "package fuse3, or mount as root");
        return -ENOENT;
    }
    if (o->allow_other && !fuse_conf_allows_other("/etc/fuse.conf")) {
        *error = xstrdup("allow_other: only root may, unless /etc/fuse.conf has the line "
                         "user_allow_other; leave the option out, or have root add the line");
        return -EPERM;
    }
    return 0;
}
