/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_FUSEFS_H
#define FUSEFS_FUSEFS_H

/*
 * The file system as a library. It shows a ZooKeeper tree as directories and files
 * (docs/mount/control-files.md) and turns changes made elsewhere into inotify events (docs/mount/semantics.md). It
 * speaks to any ZooKeeper 3.4+ through libzookeeper. It is not a program: the process around it,
 * daemonising, the pid file and the embedded server are mountd's. What it does is decided in
 * core/mount.h, and carried out by runtime/runtime.h.
 *
 * Life, all calls from one thread unless said otherwise:
 *
 *      fusefs_new -> [fusefs_connect] -> fusefs_mount -> fusefs_serve (blocks) -> fusefs_free
 *
 * A mount that is taken over goes from fusefs_new to fusefs_serve.
 *
 * fusefs_new forks the event helper, so it must run before the process has threads or holds /dev/fuse,
 * and after it has become a daemon.
 */
#include <stdbool.h>
#include <sys/types.h>

struct event_helper;
struct fusefs;
struct fusefs_options;

struct fusefs_setup {
    const char *
        ensemble; /* HOSTS[/CHROOT], or another name of the tree that is the same for a successor */
    bool is_embedded; /* the daemon runs a server of its own */
    /* To take a mount over: its /dev/fuse and its state, which fusefs_new takes, and its path. Else the descriptors are -1. */
    int device_fd;
    int state_fd;
    const char *mountpoint;
    const char *settings; /* the options as `name=value` lines, see fusefs_read_settings; may be NULL */
    struct event_helper *helper; /* from fusefs_start_helper, which fusefs_new takes; NULL: it starts one */
    unsigned window; /* background requests in flight, for the simulator; 0: the default */
    unsigned series_min; /* see mount_setup; likewise */
    /* Called when serving has ended, so that other processes close /dev/fuse. is_mounted: the kernel has not ended the mount.
     * One that was taken over is left dead for this function to remove. May be NULL. */
    void (*on_unmount)(void *arg, bool is_mounted);
    /* Called if a mount that was taken over cannot be served. If it returns, the session is closed and the mount ends. May be NULL. */
    void (*on_failure)(void *arg, int err);
    void *arg;
};

/* ---- before a takeover: none of these affects the mount or its daemon ---- */

/* Returns why a mount with this state cannot be taken over, for the caller to free; NULL if it can. shown: its flags in the
 * mount table, which a remount may have changed; may be NULL. */
char *fusefs_check_state(int state_fd, const struct fusefs_options *options, const char *ensemble,
                         const char *shown);
/* The same for what only -o takeover checks: an unfit cache_dir, and options that conflict with held locks or stored modes.
 * Its time grows with the state. */
char *fusefs_check_change(int state_fd, const struct fusefs_options *options);
/* The same for the flags of a remount, which may change ro and noexec only. Unless is_complete, a flag that is not given stays. */
char *fusefs_check_remount(int state_fd, const struct fusefs_options *options, bool is_complete);
/* Returns the process id of the running daemon, which is the parent of its event helper; 0 if that is unknown. */
pid_t fusefs_find_daemon(int state_fd);
/* Returns the daemon's fusefs_setup.settings, for the caller to free; NULL if it has saved none. */
char *fusefs_read_settings(int state_fd);
/* Whether the daemon itself refuses changes: it has the option ro, and no remount has lifted that. */
bool fusefs_is_read_only(int state_fd);

/* How a successor differs from the daemon that has saved a state. */
enum fusefs_difference {
    FUSEFS_NO_STATE,      /* none was saved, so no daemon can continue the mount */
    FUSEFS_SAME_OPTIONS,  /* or the state cannot be read */
    FUSEFS_OTHER_OPTIONS, /* with the same login and acl= */
    FUSEFS_OTHER_ACCESS,  /* another login or acl=, which only a server can check */
};
enum fusefs_difference fusefs_compare_options(int state_fd, const struct fusefs_options *options);

/* As fusefs_connect, in a temporary session that may use the members which the daemon has learned. stop_fd ends the wait when it
 * is readable. *trouble is as from fusefs_describe_trouble. -EPERM: *trouble says what the login or acl= would break. */
int fusefs_try_connection(const struct fusefs_options *options, int state_fd, int timeout_ms,
                          int stop_fd, char **trouble);
/* Forks the event helper ahead of fusefs_new. 0 or -errno. */
int fusefs_start_helper(struct event_helper **out);
pid_t fusefs_helper_pid(const struct event_helper *helper);
void fusefs_stop_helper(struct event_helper *take);

/* ---- the mount ---- */

/* Takes a copy of what it needs of the options. Starts the event helper and the ZooKeeper client; does
 * not wait for the connection. 0 or -errno. */
int fusefs_new(const struct fusefs_options *options, const struct fusefs_setup *setup,
               struct fusefs **out);

/* Waits until the ensemble has given a session and the root znode (the chroot) was seen, so that a
 * mount at boot neither shows an empty place nor fails because the servers start a little later.
 * 0; -ETIMEDOUT when no server answered within timeout_ms; -ENOENT when the chroot does not exist;
 * -EACCES when the ensemble refused the identity; -EINTR when fusefs_stop was called meanwhile. */
int fusefs_connect(struct fusefs *fs, int timeout_ms);
/* Asks the server whether every client may read the root and delete its children. */
bool fusefs_is_root_open(struct fusefs *fs, int timeout_ms);
/* Serves the copy in cache_dir until a server answers. Waits until it is verified; false if there is no usable one. */
bool fusefs_use_disk_cache(struct fusefs *fs);
/* What is wrong with each server, for people to read; "" if nothing is known. The caller frees. */
char *fusefs_describe_trouble(struct fusefs *fs);

/* Opens /dev/fuse and mounts; the mount does not answer before fusefs_serve runs. 0 or -errno, with one
 * line in the log that says why. */
int fusefs_mount(struct fusefs *fs, const char *mountpoint);

/* Serves until the file system is unmounted or fusefs_stop is called. When the root directory answers a
 * stat made through the mount, calls on_ready(arg) once, from another thread. 0 or -errno. */
int fusefs_serve(struct fusefs *fs, void (*on_ready)(void *arg), void *arg);

/* Ends fusefs_serve soon. Any thread, and safe in a signal handler. */
void fusefs_stop(struct fusefs *fs);

/* What a successor needs, both borrowed: /dev/fuse once it is mounted, and the state, which is -1 if none is kept. */
int fusefs_device_fd(const struct fusefs *fs);
int fusefs_state_fd(const struct fusefs *fs);
/* Waits a moment for writes in flight, and stops the file system for good. The process must _exit next, which leaves mount and
 * session to a successor. Any thread. */
void fusefs_leave(struct fusefs *fs);

/* Unmounts if still mounted, closes the ZooKeeper session, ends the event helper. NULL is fine. */
void fusefs_free(struct fusefs *fs);

#endif
