/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/fusefs.h"

#include <errno.h>
#include <malloc.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <fuse_lowlevel.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/cache/disk_cache.h"
#include "fusefs/cache/mirror.h"
#include "fusefs/core/mount.h"
#include "fusefs/events/event_helper.h"
#include "fusefs/options/options.h"
#include "fusefs/runtime/rescue.h"
#include "fusefs/runtime/serve.h"
#include "fusefs/runtime/session_io.h"
#include "fusefs/runtime/runtime.h"
#include "fusefs/runtime/submounts.h"
#include "client/zkc/zkc.h"
#include "client/security.h"
#include "client/libzookeeper/transport.h"

/* At the end, the ensemble gets this long to take what is in memory only, and then requests that are under way. */
enum { STORE_MS = 5000, DRAIN_MS = 2000, LEASE_POLL_MS = 20 };

/* ---- options --------------------------------------------------------------------------------------------------- */

static void copy_options(struct fusefs_options *to, const struct fusefs_options *from)
{
    fusefs_options_copy(to, from);
    to->daemon_uid = (int)getuid();
    to->uid = from->uid >= 0 ? from->uid : to->daemon_uid;
    to->gid = from->gid >= 0 ? from->gid : (int)getgid();
}

/* ---- FUSE -------------------------------------------------------------------------------------------------------- */

/* The kernel lists selinuxfs whenever SELinux is enabled, also in a container that has not mounted it. */
static bool may_have_selinux(void)
{
    FILE *file = fopen("/proc/filesystems", "re");
    bool is_listed = file == NULL;
    char line[128];
    while (!is_listed && fgets(line, sizeof(line), file)) {
        is_listed = strstr(line, "selinuxfs") != NULL;
    }
    if (file) {
        fclose(file);
    }
    return is_listed;
}

static struct fuse_session *new_session(struct fusefs *fs)
{
    struct fuse_lowlevel_ops ops;
    struct fuse_args args = FUSE_ARGS_INIT(0, NULL);
    kernel_fill_ops(&ops);
    ops.init = negotiate_init;
    fuse_opt_add_arg(&args, "zkfs");
    if (fs->options.mount_options && fs->options.mount_options[0]) {
        char *words = fusefs_options_for_libfuse(&fs->options, may_have_selinux());
        fuse_opt_add_arg(&args, "-o");
        fuse_opt_add_arg(&args, words);
        free(words);
    }
    if (fs->options.debug) {
        fuse_opt_add_arg(&args, "-d");
    }
    struct fuse_session *se = fuse_session_new(&args, &ops, sizeof(ops), fs);
    fuse_opt_free_args(&args);
    return se;
}

/* ---- life -------------------------------------------------------------------------------------------------------- */

static void step(struct fusefs *fs, enum mount_event_kind kind)
{
    runtime_step(fs, &(struct mount_event){ .kind = kind });
}

static struct core *new_core(struct fusefs *fs, const struct fusefs_setup *given)
{
    struct mount_setup setup = { .options = &fs->options,
                                 .new_acl = zkc_new_acl(fs->zkc),
                                 .host = fs->host,
                                 .window = given->window,
                                 .series_min = given->series_min,
                                 .logs_calls = log_is_enabled(LOG_DEBUG),
                                 .is_privileged = geteuid() == 0 };
    if (given->window == 0 && fs->options.cache_dir) {
        setup.window = MOUNT_WINDOW - MIRROR_VISITS_MAX;
    }
    gethostname(fs->host, sizeof(fs->host) - 1);
    /* It is only interrupted beyond 256 bytes. */
    bool has_chance = getrandom(&setup.seed, sizeof(setup.seed), 0) == sizeof(setup.seed) &&
                      getrandom(setup.secret, sizeof(setup.secret), 0) == sizeof(setup.secret);
    zk_assert(has_chance);
    struct journal_header *saved = fs->takeover.journal.header;
    if (saved) { /* inode numbers depend on it */
        setup.seed = saved->seed = fs->takeover.is_inherited ? saved->seed : setup.seed;
    }
    return mount_new(&setup);
}

static int attach(struct fusefs *fs, const char *place, const char *mountpoint)
{
    fs->se = new_session(fs);
    if (!fs->se) {
        return -EINVAL;
    }
    if (fuse_session_mount(fs->se, place) != 0) {
        fuse_session_destroy(fs->se);
        fs->se = NULL;
        return -EIO;
    }
    fs->mountpoint = xstrdup(mountpoint);
    session_io_attach(fs->se);
    return 0;
}

/* libfuse takes this name for a file system that is mounted already. */
static int inherit(struct fusefs *fs, const struct fusefs_setup *setup)
{
    char device[32];
    snprintf(device, sizeof(device), "/dev/fd/%d", setup->device_fd);
    fs->is_notifier_held = true; /* until the event helper is attached */
    int err = attach(fs, device, setup->mountpoint);
    return err ? err : takeover_load(fs);
}

static int start_threads(struct fusefs *fs, const struct fusefs_setup *setup)
{
    struct identity identity;
    transport_get_identity(&fs->options.security, &identity);
    runtime_step(fs, &(struct mount_event){ .kind = MOUNT_ON_START, .identity = &identity });
    int err = fs->takeover.is_inherited ? inherit(fs, setup) : 0;
    if (err) {
        return err;
    }
    err = notifier_start(fs);
    err = err ? err : disk_cache_start(fs->cache);
    err = err ? err : zkc_start(fs->zkc);
    if (err) {
        log_error("fusefs", "cannot start the notifier thread or the session: %s", strerror(-err));
    }
    return err;
}

static int start_helper(struct fusefs *fs)
{
    int err = fs->stop_fd < 0 ? -errno : 0;
    if (err == 0 && !fs->helper) {
        err = event_helper_start(&fs->helper);
    }
    if (err) {
        log_error("fusefs", "cannot start the event helper: %s", strerror(-err));
    } else {
        takeover_set_helper(fs, event_helper_pid(fs->helper));
    }
    return err;
}

static int new_disk_cache(struct fusefs *fs, const char *mountpoint)
{
    const struct fusefs_options *o = &fs->options;
    return ensemble_new_cache(
        fs, &(struct disk_cache_options){ .dir = o->cache_dir,
                                          .paths = o->cache_paths,
                                          .max_bytes = o->cache_max,
                                          .recheck_time_ms = o->recheck_time_ms,
                                          .tree_watch = o->tree_watch,
                                          .is_successor = fs->takeover.is_inherited,
                                          .mountpoint = mountpoint,
                                          .hosts = o->hosts,
                                          .security = &o->security });
}

int fusefs_start_helper(struct event_helper **out)
{
    return event_helper_start(out);
}

pid_t fusefs_helper_pid(const struct event_helper *helper)
{
    return event_helper_pid(helper);
}

void fusefs_stop_helper(struct event_helper *take)
{
    event_helper_stop(take);
}

int fusefs_new(const struct fusefs_options *options, const struct fusefs_setup *setup,
               struct fusefs **out)
{
    struct fusefs *fs = xcalloc(1, sizeof(*fs));
    copy_options(&fs->options, options);
    fs->is_embedded = setup->is_embedded;
    fs->requested_page_cache = options->page_cache;
    pthread_mutex_init(&fs->lock, NULL);
    clock_cond_init(&fs->notifier_wake);
    clock_cond_init(&fs->settled_wake);
    list_init(&fs->zk_requests);
    worker_pool_init(&fs->pool);
    sem_init(&fs->receiving, 0, 1);
    fs->zkc_options = connect_options_of(&fs->options);
    const struct zkc_callbacks callbacks = ensemble_callbacks(fs);
    fs->zkc = zkc_new(&fs->zkc_options, &callbacks);
    fs->on_unmount = setup->on_unmount;
    fs->on_failure = setup->on_failure;
    fs->callback_arg = setup->arg;
    fs->helper = setup->helper;
    int err = takeover_init(fs, setup);
    /* The core allocates under one lock, on any thread. More arenas would only fragment, and grow page by page. */
    mallopt(M_ARENA_MAX, 1);
    fs->core = new_core(fs, setup);

    fs->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    err = err ? err : start_helper(fs);
    err = err ? err : new_disk_cache(fs, setup->mountpoint);
    err = err ? err : start_threads(fs, setup);
    if (err) {
        takeover_note_failure(fs, err);
        fusefs_free(fs);
        return err;
    }
    *out = fs;
    return 0;
}

int fusefs_mount(struct fusefs *fs, const char *mountpoint)
{
    return attach(fs, mountpoint, mountpoint);
}

int fusefs_device_fd(const struct fusefs *fs)
{
    return fuse_session_fd(fs->se);
}

struct ready {
    struct fusefs *fs;
    void (*on_ready)(void *arg);
    void *arg;
    int error;      /* why it never came to that; 0 or -errno */
    bool has_ended; /* its thread; by the lock */
};

/* Asks for the root until the kernel has taken its mode over: before that nobody may enter it, if the kernel checks. It takes
 * no answer over if it has been told of a change since it asked. 0 or -1. */
static int show_root(const char *mountpoint)
{
    struct stat shown;
    struct statx taken;
    int rc;
    int tries = 100;
    do {
        rc = stat(mountpoint, &shown);
    } while (rc == 0 && shown.st_mode & ACCESSPERMS && --tries > 0 &&
             statx(AT_FDCWD, mountpoint, AT_STATX_DONT_SYNC, STATX_MODE, &taken) == 0 &&
             !(taken.stx_mode & ACCESSPERMS));
    return rc;
}

/* The mount answers once the root directory is armed: from then on nothing is missed. Without a
 * connection that takes a while, and who has not waited for one (fusefs_connect) does not want to. */
static void wait_ready(struct ready *ready)
{
    struct fusefs *fs = ready->fs;
    struct mount_event mounted = { .kind = MOUNT_ON_MOUNTED };
    runtime_step(fs, &mounted);
    /* The kernel has the root of an inherited mount, and a successor that waits in it for itself could not be killed. */
    bool has_tree = mounted.state.is_connected || mounted.state.is_cached;
    if (has_tree && !fs->takeover.is_inherited && show_root(fs->mountpoint) != 0) {
        if (!atomic_load(&fs->stopping)) {
            log_error("fusefs", "cannot access the new mount at %s: %s", fs->mountpoint,
                      strerror(errno));
            ready->error = -errno;
            fusefs_stop(fs);
        }
        return;
    }
    atomic_store(&fs->device, submounts_device_at(fs->mountpoint));
    int err = event_helper_attach(fs->helper, fs->mountpoint);
    if (err) {
        log_warn("fusefs", "no inotify events: the event helper cannot reach the mount at %s: %s",
                 fs->mountpoint, strerror(-err));
    }
    if (ready->on_ready) {
        ready->on_ready(ready->arg);
    }
    notifier_release(fs); /* a notifier can outlast a crash, which only an armed guard handles */
    negotiate_log(fs);
    step(fs, MOUNT_ON_READY);
}

static void wait_until_settled(struct fusefs *fs)
{
    const struct timespec until = clock_deadline(STORE_MS);
    int err = 0;
    pthread_mutex_lock(&fs->lock);
    while (!fs->is_settled && err == 0) {
        err = pthread_cond_timedwait(&fs->settled_wake, &fs->lock, &until);
    }
    pthread_mutex_unlock(&fs->lock);
}

/* No lease is given after MOUNT_ON_STOP, so this takes at most a session timeout. */
static void wait_for_leases(struct fusefs *fs)
{
    pthread_mutex_lock(&fs->lock);
    while (mount_has_lease(fs->core, clock_now_ms())) {
        const struct timespec until = clock_deadline(LEASE_POLL_MS);
        pthread_cond_timedwait(&fs->settled_wake, &fs->lock, &until);
    }
    pthread_mutex_unlock(&fs->lock);
}

/* Everybody is answered who waits for the ensemble, and the notifier ends: it may wait for requests of the mount, and must not
 * write to a descriptor that unmounting has closed. */
static void wind_down(void *arg)
{
    struct fusefs *fs = arg;
    if (atomic_exchange(&fs->stopping, true)) {
        return;
    }
    if (fs->helper) {
        event_helper_detach(fs->helper);
    }
    if (atomic_load(&fs->is_detached)) {
        step(fs, MOUNT_ON_DETACHED);
    }
    step(fs, MOUNT_ON_STOP);
    wait_until_settled(fs);
    wait_for_leases(fs);
    if (!atomic_exchange(&fs->takeover.is_cache_stopped, true)) {
        disk_cache_stop(fs->cache, DRAIN_MS);
    }
    zkc_drain(fs->zkc, DRAIN_MS);
    zkc_stop(fs->zkc);
    notifier_stop(fs);
    step(fs, MOUNT_ON_CLOSED);
}

/* What still waits for us gets an error from the kernel. */
static void unmount(struct fusefs *fs)
{
    if (fs->takeover.is_inherited) {
        int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
        dup3(null_fd, fuse_session_fd(fs->se), O_CLOEXEC); /* libfuse closes it only at its end */
        close(null_fd);
    }
    if (fs->on_unmount) {
        fs->on_unmount(fs->callback_arg, !atomic_load(&fs->is_detached));
    }
    fuse_session_unmount(fs->se);
}

static void *ready_main(void *arg)
{
    struct ready *ready = arg;
    struct fusefs *fs = ready->fs;
    wait_ready(ready);
    pthread_mutex_lock(&fs->lock);
    ready->has_ended = true;
    pthread_cond_broadcast(&fs->settled_wake);
    pthread_mutex_unlock(&fs->lock);
    return NULL;
}

/* The thread is detached, because a daemon that is taken over exits without returning from fusefs_serve. Returns an errno. */
static int start_ready_thread(struct ready *ready)
{
    pthread_t thread;
    pthread_attr_t attr;
    pthread_attr_init(&attr);
    pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    int err = pthread_create(&thread, &attr, ready_main, ready);
    pthread_attr_destroy(&attr);
    return err;
}

int fusefs_serve(struct fusefs *fs, void (*on_ready)(void *arg), void *arg)
{
    struct ready ready = { fs, on_ready, arg, 0, false };
    if (fs->takeover.is_inherited) {
        takeover_replay(fs);
    }
    int err = start_ready_thread(&ready);
    if (err) {
        takeover_note_failure(fs, -err);
        wind_down(fs);
        unmount(fs);
        return -err;
    }
    err = serve_requests(fs, fs->stop_fd, wind_down, fs);
    unmount(fs);
    pthread_mutex_lock(&fs->lock);
    while (!ready.has_ended) {
        pthread_cond_wait(&fs->settled_wake, &fs->lock);
    }
    pthread_mutex_unlock(&fs->lock);
    return err ? err : ready.error;
}

void fusefs_stop(struct fusefs *fs)
{
    uint64_t one = 1;
    ssize_t written = write(fs->stop_fd, &one, sizeof(one));
    (void)written; /* it can only be full, and then it is readable already */
}

void fusefs_free(struct fusefs *fs)
{
    if (!fs) {
        return;
    }
    wind_down(fs);
    if (fs->se) {
        fuse_session_unmount(fs->se);
    }
    event_helper_stop(fs->helper);
    step(fs, MOUNT_ON_UNMOUNTED);
    if (fs->se) {
        fuse_session_destroy(fs->se);
    }
    rescue_files(fs->core);
    mount_free(fs->core);
    disk_cache_free(fs->cache);
    zkc_free(fs->zkc);
    takeover_fini(fs);
    fusefs_options_fini(&fs->options);
    pthread_cond_destroy(&fs->settled_wake);
    pthread_cond_destroy(&fs->notifier_wake);
    pthread_mutex_destroy(&fs->lock);
    if (fs->stop_fd >= 0) {
        close(fs->stop_fd);
    }
    free(fs->mountpoint);
    free(fs);
}
