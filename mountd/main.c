/* SPDX-License-Identifier: Apache-2.0 */
/*
 * START HERE: zkfs, one process per mount. The command line becomes options (options.h), what can
 * be checked is checked while the caller still looks (mountpoint.h), the process goes into the
 * background (daemonise.h) and lives through the states of mount.h. The file system itself is
 * fusefs/fusefs.h.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#include "common/hosts.h"
#include "common/log.h"
#include "common/missing_syscall.h"
#include "common/version.h"
#include "common/xalloc.h"
#include "mountd/daemonise.h"
#include "mountd/find_program.h"
#include "mountd/guard.h"
#include "mountd/mount.h"
#include "mountd/mountpoint.h"
#include "mountd/options.h"
#include "mountd/path_options.h"
#include "mountd/remount.h"

static int complain(int exit_code, char *error)
{
    fprintf(stderr, "%szkfs: %s\n", log_priority(LOG_ERROR), error);
    free(error);
    return exit_code;
}

/* In the process that will serve the mount. */
static int serve(struct mountd_options *o, const char *mountpoint)
{
    /* With io_uring, libfuse 3.18 would dispatch requests from its own threads, bypassing the takeover's journal. */
    unsetenv("FUSE_URING_ENABLE");
    struct daemonise d;
    int err = daemonise_drop_inherited();
    if (err == 0) {
        err = daemonise_init(&d, o->log_file);
    }
    if (err == 0 && !o->foreground) {
        err = daemonise_start(&d);
        /* Until the mount is ready all lines go to the terminal, where a success is silent. */
        log_set_level(o->log_level == LOG_INFO ? LOG_WARN : o->log_level);
    }
    if (err != 0) {
        char *cause = missing_syscall_explain(SYSCALL_CLOSE_RANGE, -err);
        char *error = xasprintf("cannot start the daemon: %s", cause);
        free(cause);
        return complain(EXIT_SYSTEM, error);
    }
    int exit_code = mount_run(o, mountpoint, &d);
    daemonise_fini(&d);
    return exit_code;
}

/* Finds its absolute name. 0, or -errno with *error set. The caller frees either. */
static int find_mountpoint(const struct mountd_options *o, char **mountpoint, char **error)
{
    *mountpoint = o->takeover ? mountpoint_find_guarded(o->mountpoint) : NULL;
    int err = *mountpoint != NULL ? 0 : mountpoint_check(o->mountpoint, mountpoint, error);
    if (err == -EBUSY && o->takeover) {
        free(*error);
        *error = xasprintf("cannot take over %s: it has no guard of this user in this network "
                           "namespace; its daemon keeps serving; run the takeover where that "
                           "daemon runs, or unmount first",
                           o->mountpoint);
    }
    return err;
}

static void warn_of_hosts(const struct mountd_options *o)
{
    const char *warning = o->is_embedded ? NULL : hosts_warning(o->fs.shown_hosts);
    if (warning != NULL) {
        fprintf(stderr, "%szkfs: warning: %s: %s\n", log_priority(LOG_WARN), o->fs.shown_hosts,
                warning);
    }
}

static int run(struct mountd_options *o, char *const argv[])
{
    log_set_level(o->log_level);
    char *error = NULL;
    path_options_make_absolute(o);
    warn_of_hosts(o);
    if (o->is_remount) {
        return remount(o, argv, &error) == 0 ? EXIT_OK : complain(EXIT_MOUNT_FAILED, error);
    }
    if (security_begin(&o->fs.security, &error) != 0) {
        return complain(EXIT_USAGE, error);
    }
    char *mountpoint;
    int err = find_mountpoint(o, &mountpoint, &error);
    if (err == -EBUSY && !o->foreground && remount_is_renamed_mount(o)) {
        free(error);
        return EXIT_OK;
    }
    if (err != 0) {
        return complain(EXIT_MOUNT_FAILED, error);
    }
    find_program_exclude(mountpoint);
    /* autofs starts a new daemon only once the mount is gone, and never shows the bare directory. */
    if (!o->has_auto_unmount) {
        o->auto_unmount = mountpoint_is_automount(mountpoint, NULL);
    }
    if (mountpoint_check_means(&o->fs, &error) != 0) {
        free(mountpoint);
        return complain(EXIT_USAGE, error);
    }
    /* If zkfs is mounted there, the successor checks the log file. */
    bool checks_log = !o->foreground && !mountpoint_is_zkfs(mountpoint, NULL);
    error = path_options_check(o, mountpoint, checks_log ? START_BACKGROUND : START_FOREGROUND);
    if (error != NULL) {
        free(mountpoint);
        return complain(EXIT_USAGE, error);
    }
    if (o->is_embedded && embedded_check_config(o->embedded_dir, &error) != 0) {
        free(mountpoint);
        return complain(EXIT_MOUNT_FAILED, error);
    }
    if (mountpoint_hides_files(mountpoint)) {
        fprintf(stderr, "%szkfs: %s is not empty; its files are hidden until it is unmounted\n",
                log_priority(LOG_WARN), o->mountpoint);
    }
    int exit_code = o->fake ? EXIT_OK : serve(o, mountpoint);
    free(mountpoint);
    return exit_code;
}

/* A thread of zkc_discovery.h may still wait for a server or a KDC. exit() would free the global state of OpenSSL and
 * Kerberos, and the thread would crash the process when its call continues. */
_Noreturn static void exit_without_destructors(int exit_code)
{
    fflush(stdout);
#ifdef __SANITIZE_ADDRESS__
    __lsan_do_leak_check(); /* otherwise an exit handler */
#endif
    _exit(exit_code);
}

int main(int argc, char *argv[])
{
    struct mountd_options o;
    char *error;
    int exit_code = EXIT_OK;
    if (argc == 1 && strcmp(argv[0], GUARD_PROGRAM) == 0) {
        guard_main();
    }
    log_find_journal();
    if (mountd_options_parse(&o, argc, argv, &error) != 0) {
        exit_code = complain(EXIT_USAGE, error);
    } else if (o.help) {
        mountd_options_help();
    } else if (o.version) {
        printf("zkfs %s\n", ZKFS_VERSION);
    } else if (o.print_config) {
        mountd_options_print(&o);
    } else {
        exit_code = run(&o, argv);
    }
    mountd_options_fini(&o);
    exit_without_destructors(exit_code);
}
