/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/remount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/syscalls.h"
#include "common/xalloc.h"
#include "fusefs/fusefs.h"
#include "mountd/mountpoint.h"
#include "mountd/options.h"

/* `mount -i -o remount,ro` makes the whole file system read-only, not this mount alone. 0 or -errno. */
static int make_file_system_writable(const char *mountpoint)
{
    int fd = sys_fspick(AT_FDCWD, mountpoint, FSPICK_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    bool is_done = sys_fsconfig(fd, FSCONFIG_SET_FLAG, "rw") == 0 &&
                   sys_fsconfig(fd, FSCONFIG_CMD_RECONFIGURE, NULL) == 0;
    int err = is_done ? 0 : -errno;
    close(fd);
    return err;
}

static bool has_word(const char *list, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = strstr(list, word); at != NULL; at = strstr(at + 1, word)) {
        if ((at == list || at[-1] == ',') && (at[len] == ',' || at[len] == '\0')) {
            return true;
        }
    }
    return false;
}

/* 0 or -errno. */
static int change(const struct fusefs_options *o, const char *mountpoint)
{
    struct mount_attr attr = { 0 };
    *(has_word(o->mount_options, "noexec") ? &attr.attr_set : &attr.attr_clr) |= MOUNT_ATTR_NOEXEC;
    *(o->ro ? &attr.attr_set : &attr.attr_clr) |= MOUNT_ATTR_RDONLY;
    int err = o->ro ? 0 : make_file_system_writable(mountpoint);
    if (err == 0 && sys_mount_setattr(AT_FDCWD, mountpoint, 0, &attr) != 0) {
        err = -errno;
    }
    /* The daemon refuses changes too if it was started with -o ro. */
    bool is_refused =
        err == 0 && !o->ro && setxattr(mountpoint, FUSEFS_WRITABLE_ATTRIBUTE, "", 0, 0) != 0;
    return is_refused ? -errno : err;
}

int remount(const struct mountd_options *o, char **error)
{
    char *mountpoint = realpath(o->mountpoint, NULL);
    int err = mountpoint == NULL ? -errno : 0;
    if (err == 0 && !mountpoint_is_zkfs(mountpoint, NULL)) {
        *error = xasprintf("%s: nothing to remount, no zkfs is mounted here", o->mountpoint);
        err = -EINVAL;
    } else if (err == 0) {
        err = change(&o->fs, mountpoint);
    }
    if (err == -EBUSY) {
        *error = xasprintf("%s: busy, files are open for writing; see `fuser -vm %s`",
                           o->mountpoint, o->mountpoint);
    } else if (err != 0 && *error == NULL) {
        *error = xasprintf("%s: cannot be remounted: %s", o->mountpoint, strerror(-err));
    }
    free(mountpoint);
    return err;
}
