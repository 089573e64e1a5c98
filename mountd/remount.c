/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/remount.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/missing_syscall.h"
#include "common/shell_quote.h"
#include "common/syscalls.h"
#include "common/xalloc.h"
#include "fusefs/fusefs.h"
#include "fusefs/options/layout.h"
#include "mountd/holder.h"
#include "mountd/mountpoint.h"
#include "mountd/options.h"

/* Clears the read-only flag of the whole file system. `mount -i -o remount,ro` sets that flag,
 * rather than only the flag of this mount. Returns 0 or -errno. */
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

static struct mount_attr attr_of(bool is_read_only, bool is_noexec)
{
    struct mount_attr attr = { 0 };
    *(is_noexec ? &attr.attr_set : &attr.attr_clr) |= MOUNT_ATTR_NOEXEC;
    *(is_read_only ? &attr.attr_set : &attr.attr_clr) |= MOUNT_ATTR_RDONLY;
    return attr;
}

static bool wants_noexec(const struct fusefs_options *o)
{
    const char *last = NULL;
    for (const char *at = o->mount_options; (at = strstr(at, "exec")) != NULL; at++) {
        if (at[4] == ',' || at[4] == '\0') {
            last = at;
        }
    }
    return has_word(o->mount_options, "noexec") && last != NULL && last[-1] == 'o';
}

const char *remount_find_lifted(const struct fusefs_options *o, const char *shown)
{
    if (o->ro && !has_word(shown, "ro")) {
        return "ro";
    }
    return wants_noexec(o) && !has_word(shown, "noexec") ? "noexec" : NULL;
}

/* Applies the ro and noexec settings of the options to the mount. Returns 0 or -errno. */
static int change(const struct fusefs_options *o, const char *mountpoint)
{
    char *shown = remount_find_in_table("/proc/self/mounts", mountpoint);
    if (shown == NULL) {
        return -ENOENT;
    }
    struct mount_attr before = attr_of(has_word(shown, "ro"), has_word(shown, "noexec"));
    struct mount_attr attr = attr_of(o->ro, wants_noexec(o));
    free(shown);
    int err = o->ro ? 0 : make_file_system_writable(mountpoint);
    if (err == 0 && sys_mount_setattr(AT_FDCWD, mountpoint, 0, &attr) != 0) {
        err = -errno;
    }
    /* A daemon that was started with -o ro refuses writes by itself, so notify it that the mount is
     * now writable. */
    if (err == 0 && !o->ro && setxattr(mountpoint, FUSEFS_WRITABLE_ATTRIBUTE, "", 0, 0) != 0) {
        err = -errno;
        sys_mount_setattr(AT_FDCWD, mountpoint, 0, &before);
    }
    return err;
}

/* ---- the other options ----------------------------------------------------------------------- */

/* The returned text omits the options that matter only at startup, such as mount_timeout=. */
char *remount_print_settings(const struct mountd_options *o)
{
    static const char *const levels[] = { "error", "warn", "info", "debug", "trace" };
    struct buf text = BUF_EMPTY;
    fusefs_options_print(&o->fs, &text);
    fusefs_options_print_layout(&o->fs, &text);
    buf_printf(&text, "embedded=%s\n", o->embedded_dir != NULL ? o->embedded_dir : "");
    buf_printf(&text, "embedded_port=%d\n", o->ports.client);
    buf_printf(&text, "embedded_admin_port=%d\n", o->ports.admin);
    buf_printf(&text, "auto_unmount=%s\n",
               o->has_auto_unmount && o->auto_unmount ? "true" : "false");
    buf_printf(&text, "takeover_timeout=%dms\n", o->takeover_timeout_ms);
    buf_printf(&text, "pid_file=%s\n", o->pid_file != NULL ? o->pid_file : "");
    buf_printf(&text, "log_file=%s\n", o->log_file != NULL ? o->log_file : "");
    buf_printf(&text, "log_level=%s\n", levels[o->log_level]);
    return buf_take_str(&text);
}

/* Returns true if a command-line argument contains the named option, whether alone, with a value,
 * or negated with no_. */
static bool is_given(char *const argv[], const char *name)
{
    size_t len = strlen(name);
    for (; *argv != NULL; argv++) {
        const char *at = *argv + (strncmp(*argv, "-o", 2) == 0 ? 2 : 0);
        for (; *at != '\0'; at += *at == ',') {
            at += strncmp(at, "no_", 3) == 0 ? 3 : 0;
            if (strncmp(at, name, len) == 0 && strchr("=,", at[len]) != NULL) {
                return true;
            }
            at += strcspn(at, ",");
        }
    }
    return false;
}

enum table_field { TABLE_SOURCE, TABLE_OPTIONS };

static char *find_field(const char *table, const char *mountpoint, enum table_field field)
{
    FILE *file = setmntent(table, "re");
    char *found = NULL;
    for (const struct mntent *e; file != NULL && (e = getmntent(file)) != NULL;) {
        size_t len = strlen(mountpoint);
        if (strncmp(e->mnt_dir, mountpoint, len) == 0 &&
            e->mnt_dir[len + strspn(e->mnt_dir + len, "/")] == '\0') {
            free(found);
            found = xstrdup(field == TABLE_SOURCE ? e->mnt_fsname : e->mnt_opts);
        }
    }
    if (file != NULL) {
        endmntent(file);
    }
    return found;
}

char *remount_find_in_table(const char *table, const char *mountpoint)
{
    return find_field(table, mountpoint, TABLE_OPTIONS);
}

/* Returns the value of the named setting in a text of `name=value` lines, or NULL if it is absent.
 * The caller must free the value. */
static char *find_value(const char *settings, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = settings; *at != '\0'; at += *at == '\n') {
        size_t line_len = strcspn(at, "\n");
        if (strncmp(at, name, len) == 0 && at[len] == '=') {
            return xstrndup(at + len + 1, line_len - len - 1);
        }
        at += line_len;
    }
    return NULL;
}

struct comparison {
    char *const *argv;
    /* True if mount(8) took the options from the kernel's mount table. That table shows only a few
     * options, and it shows the servers with which the mount was first made. */
    bool is_from_table;
    bool is_complete; /* an option that is not given counts as a request for its default */
    char *running;    /* the running daemon's settings, or NULL if they are unknown */
    char *defaults;
};

/* Compares the value that the remount requests for one option with the running daemon's value.
 * Returns an error message if the values differ, or if the daemon's value is unknown and the
 * request is not for the default. Otherwise returns NULL. It also returns NULL for an option that
 * is skipped, and for hosts if the daemon's value is unknown. */
static char *compare_option(const struct comparison *c, const char *name, const char *wanted)
{
    bool is_hosts = strcmp(name, "hosts") == 0;
    bool counts = is_hosts ? !c->is_from_table : c->is_complete || is_given(c->argv, name);
    /* Skip an option that was not requested. Also skip the kernel's mount flags, which
     * compare_flags checks. */
    if (!counts || has_word("ro,allow_other,default_permissions", name)) {
        return NULL;
    }
    char *obstacle = NULL;
    char *now = c->running != NULL ? find_value(c->running, name) : NULL;
    char *fallback = find_value(c->defaults, name);
    if (now != NULL && strcmp(now, wanted) != 0) {
        obstacle = xasprintf("%s=%s cannot change to %s=%s", name, now, name, wanted);
    } else if (now == NULL && !is_hosts && (fallback == NULL || strcmp(fallback, wanted) != 0)) {
        obstacle = xasprintf("its daemon does not tell whether it has %s=%s", name, wanted);
    }
    free(fallback);
    free(now);
    return obstacle;
}

static char *compare_options(const struct comparison *c, const struct mountd_options *o)
{
    char *wanted = remount_print_settings(o);
    char *obstacle = NULL;
    char *rest = NULL;
    for (char *line = strtok_r(wanted, "\n", &rest); line != NULL && obstacle == NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        char *value = strchr(line, '=');
        if (value != NULL) {
            *value = '\0';
            obstacle = compare_option(c, line, value + 1);
        }
    }
    free(wanted);
    return obstacle;
}

static char *print_defaults(void)
{
    struct mountd_options o;
    char *error = NULL;
    char *argv[] = { (char[]){ "zkfs" }, (char[]){ "localhost" }, (char[]){ "/" }, NULL };
    mountd_options_parse(&o, 3, argv, &error);
    char *settings = remount_print_settings(&o);
    mountd_options_fini(&o);
    free(error);
    return settings;
}

/* Returns an error message if the remount would change a kernel mount flag that cannot change, or
 * else NULL. The function checks the mount table as well as the daemon's saved state, because the
 * saved state of another user's mount is not accessible. */
static char *compare_flags(const struct comparison *c, const struct mountd_options *o,
                           const char *mountpoint, int state_fd)
{
    char *shown = remount_find_in_table("/proc/self/mounts", mountpoint);
    bool adds_users = o->fs.allow_other && shown != NULL && !has_word(shown, "allow_other");
    free(shown);
    if (adds_users) {
        return xstrdup("allow_other cannot be added");
    }
    return state_fd >= 0 ? fusefs_check_remount(state_fd, &o->fs, c->is_complete) : NULL;
}

/* Returns the reason why a daemon with these settings must stay read-only, or NULL if it may become
 * writable. The caller must free the text. */
static char *check_writable(const char *settings)
{
    if (settings == NULL || strstr(settings, "\nposix=true\n") == NULL) {
        return NULL;
    }
    char *layout = find_value(settings, "layout");
    char *conflict = layout_find_posix_conflict(layout);
    free(layout);
    return conflict;
}

/* Returns a message that describes a requested change which a remount cannot make, or NULL if there
 * is none. The caller must free the message. */
static char *find_other_change(const struct mountd_options *o, char *const argv[],
                               const char *mountpoint)
{
    struct holder_fds fds;
    holder_connect(mountpoint, &fds);
    int state_fd = fds.fd[HOLDER_STATE];
    char *in_fstab = remount_find_in_table(_PATH_MNTTAB, mountpoint);
    struct comparison c = { .argv = argv,
                            .is_from_table = is_given(argv, "user_id"),
                            .running = state_fd >= 0 ? fusefs_read_settings(state_fd) : NULL,
                            .defaults = print_defaults() };
    c.is_complete = in_fstab != NULL && !c.is_from_table;
    char *obstacle = compare_flags(&c, o, mountpoint, state_fd);
    if (obstacle != NULL) {
        char *flags = obstacle;
        obstacle = xasprintf("%s; unmount it, and mount it again", flags);
        free(flags);
    } else if ((obstacle = compare_options(&c, o)) != NULL) {
        char *option = obstacle;
        obstacle = xasprintf("%s; a remount changes only ro, rw, exec and noexec, so mount with "
                             "`-o takeover` instead",
                             option);
        free(option);
    } else if (!o->fs.ro) {
        obstacle = check_writable(c.running);
    }
    holder_close(&fds);
    free(c.defaults);
    free(c.running);
    free(in_fstab);
    return obstacle;
}

bool remount_is_renamed_mount(const struct mountd_options *o)
{
    char *mountpoint = mountpoint_find_guarded(o->mountpoint);
    if (mountpoint == NULL) {
        return false;
    }
    struct holder_fds fds;
    holder_connect(mountpoint, &fds);
    int state_fd = fds.fd[HOLDER_STATE];
    char *source = find_field("/proc/self/mounts", mountpoint, TABLE_SOURCE);
    char *shown = remount_find_in_table("/proc/self/mounts", mountpoint);
    const struct comparison c = { .is_complete = true,
                                  .running = state_fd >= 0 ? fusefs_read_settings(state_fd) : NULL,
                                  .defaults = print_defaults() };
    char *other = NULL;
    bool is_same = o->source != NULL && source != NULL && strcmp(source, o->source) != 0 &&
                   c.running != NULL && shown != NULL &&
                   remount_find_lifted(&o->fs, shown) == NULL &&
                   (other = compare_flags(&c, o, mountpoint, state_fd)) == NULL &&
                   (other = compare_options(&c, o)) == NULL;
    holder_close(&fds);
    free(other);
    free(c.defaults);
    free(c.running);
    free(shown);
    free(source);
    free(mountpoint);
    return is_same;
}

int remount(const struct mountd_options *o, char *const argv[], char **error)
{
    char *mountpoint = realpath(o->mountpoint, NULL);
    int err = mountpoint == NULL ? -errno : 0;
    if (err == 0 && !mountpoint_is_zkfs(mountpoint, NULL)) {
        *error = xasprintf("%s: nothing to remount, no zkfs is mounted here", o->mountpoint);
        err = -EINVAL;
    } else if (err == 0) {
        char *obstacle = find_other_change(o, argv, mountpoint);
        if (obstacle != NULL) {
            *error = xasprintf("%s: cannot be remounted: %s", o->mountpoint, obstacle);
        }
        err = obstacle != NULL ? -EINVAL : change(&o->fs, mountpoint);
        free(obstacle);
    }
    if (err == -EBUSY) {
        char *quoted = shell_quote(o->mountpoint);
        *error = xasprintf("%s: busy, files are open for writing; see `fuser -vm %s`",
                           o->mountpoint, quoted);
        free(quoted);
    } else if (err != 0 && *error == NULL) {
        char *cause = missing_syscall_explain(SYSCALL_MOUNT_SETATTR, -err);
        *error = xasprintf("%s: cannot be remounted: %s", o->mountpoint, cause);
        free(cause);
    }
    free(mountpoint);
    return err;
}
