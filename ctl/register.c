/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `zkfsctl register`, which registers a service instance while its command is running
 * and healthy.
 *
 * A child process, the lister, runs the health checks and keeps the instance's znode alive. The
 * parent does not access the mount once the command runs, so it can stop the command even while the
 * mount's daemon is frozen.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/monitor.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/core/words.h"
#include "ctl/ctl.h"
#include "ctl/supervise/command.h"
#include "ctl/supervise/script.h"

enum { UNLIST_WAIT_MS = 2000, FIRST_TRY_WAIT_MS = 2000, FIRST_TRY_POLL_MS = 5 };

/* The progress of the child process's first attempt to register the instance. The value is in
 * memory that the parent and the child share. */
enum first_try { FIRST_TRY_PENDING, FIRST_TRY_NAME_TAKEN, FIRST_TRY_DONE };
static volatile enum first_try *first_try;

/* ---- the child that registers the instance --------------------------------------------------- */

static void say_name_taken(const char *dir, const char *name)
{
    say("cannot register in %s: another instance has the name %s; use --name", dir, name);
}

/* If another instance has the name, tells a user at a terminal that the registration will wait. The
 * mount waits for such a name in case its owner is a session that is about to expire. */
static void note_wait(const char *dir, const char *path)
{
    if (mount_check_session(dir) == 0 && access(path, F_OK) == 0) {
        say_waiting("waiting for the name %s in %s, which another instance has",
                    files_base_name(path), dir);
        if (*first_try == FIRST_TRY_PENDING) {
            *first_try = FIRST_TRY_NAME_TAKEN;
        }
    }
}

/* Registers the instance. Returns the descriptor that keeps its znode alive, or -errno. */
static int list_instance(const struct ctl_options *o, const char *name)
{
    struct buf line = BUF_EMPTY;
    buf_printf(&line, "%s\n", o->operands[1]);
    int err = mount_make_directory(o->path);
    char *path = xasprintf("%s/%s", o->path, name);
    if (!err) {
        note_wait(o->path, path);
    }
    int fd = err ? err : mount_create_znode(o->path, "service", name, &line);
    buf_fini(&line);
    if (fd == -EEXIST) {
        say_name_taken(o->path, name);
    } else if (fd < 0) {
        say_cannot("register in", o->path, mount_undo_if_denied(o->path, fd));
    } else if (fgetxattr(fd, "user.zk.path", NULL, 0) < 0 && errno == ENODATA) {
        say("%s will be listed in %s when a server answers", name, o->path);
    } else {
        say("listed %s in %s", name, o->path);
        if (files_is_unreadable(path)) {
            say_cannot("read", path, -CTL_EOWNACL);
        }
    }
    free(path);
    return fd;
}

/* Closes the descriptor that keeps the instance's znode alive, and waits for the delete. The mount
 * reads the znode before it deletes it, and replies arrive in order, so two round trips suffice. */
static void unlist_instance(const char *dir, const char *name, int entry)
{
    char *path = xasprintf("%s/%s", dir, name);
    int64_t listed = 0;
    int64_t left = 0;
    int err = mount_holds_znode(entry, dir) ? mount_read_number(path, "czxid", &listed) : -ESTALE;
    close(entry);
    if (mount_reach_server(dir) == 0 && !err && mount_reach_server(dir) == 0 &&
        mount_read_number(path, "czxid", &left) == 0 && left == listed) {
        say("cannot remove %s from %s until its ACL allows the mount to delete", name, dir);
    }
    free(path);
}

/* Runs the health check, and returns true if it succeeded. *failures counts the consecutive failed
 * checks. */
static bool check_health(const struct ctl_options *o, bool is_listed, int64_t *failures)
{
    const struct script_job job = { .kind = COMMAND_HEALTH,
                                    .role = "health check",
                                    .script = o->health,
                                    .timeout_ms = o->timeout_ms };
    char *failure = o->health ? script_run(&job, NULL) : NULL;
    *failures = failure ? *failures + 1 : 0;
    if (failure && !signals_stop()) {
        if (is_listed && *failures < o->failures) {
            say("still listed after failure %d of %d: %s", (int)*failures, (int)o->failures,
                failure);
        } else if (is_listed || *failures == 1) {
            say("not listed: %s", failure);
        }
    }
    free(failure);
    return *failures == 0;
}

/* Waits until the next health check is due. Without --health, waits until the instance's znode may
 * have been lost. */
static void await_change(const struct ctl_options *o, struct monitor *m, const char *name,
                         int entry)
{
    monitor_begin(m);
    bool is_watched = monitor_add(m, o->path, name) == 0;
    monitor_end(m);
    if (o->health || !is_watched || entry < 0) {
        signals_sleep(signals_after(o->interval_ms));
    } else if (mount_holds_znode(entry, o->path) && !signals_stop()) {
        monitor_wait(m, entry, CTL_NEVER);
    }
}

static bool is_refusal(const char *dir, int err)
{
    return mount_is_permanent(err) || err == -EEXIST || mount_name_outage(dir, err) == -EROFS;
}

static int keep_listed(const struct ctl_options *o, const char *name)
{
    struct monitor monitor;
    int entry = -1;
    bool was_listed = false;
    int64_t failures = 0;
    (void)monitor_init(&monitor); /* if inotify is unavailable, the instance's znode is polled */
    while (!signals_stop()) {
        bool is_healthy = check_health(o, entry >= 0, &failures);
        /* The instance is registered only after a successful health check, even if its znode was
         * merely lost. */
        bool must_change =
            is_healthy ? !mount_holds_znode(entry, o->path) : failures >= o->failures;
        if (!signals_stop() && must_change) {
            if (entry >= 0) {
                unlist_instance(o->path, name, entry);
            }
            entry = is_healthy ? list_instance(o, name) : -EAGAIN;
            if (is_refusal(o->path, entry) && !was_listed && !signals_stop()) {
                return CTL_EXIT_UNAVAILABLE;
            }
            was_listed = was_listed || entry >= 0;
        }
        *first_try = FIRST_TRY_DONE;
        await_change(o, &monitor, name, entry);
    }
    if (entry >= 0) {
        unlist_instance(o->path, name, entry);
    }
    return 0;
}

/* ---- the command ----------------------------------------------------------------------------- */

static void stop_lister(struct child *lister)
{
    if (lister->status == CHILD_RUNNING) {
        kill(lister->pid, SIGTERM);
    }
    if (!child_wait(lister, signals_after(UNLIST_WAIT_MS))) {
        say("the mount does not confirm the removal of the instance");
        child_signal(lister, SIGKILL);
    }
    child_release(lister);
}

/* Waits briefly for the first attempt to register. A short command could otherwise exit before
 * zkfsctl learns that the registration was refused. */
static void await_first_try(struct child *lister)
{
    int64_t deadline_ms = signals_after(FIRST_TRY_WAIT_MS);
    while (*first_try != FIRST_TRY_DONE && !signals_stop() && clock_boot_ms() < deadline_ms &&
           !child_wait(lister, signals_after(FIRST_TRY_POLL_MS))) {
    }
}

/* Forwards signals to the command, which may be NULL, until it exits or the deadline passes. The
 * first signal that requests an exit is withheld. If `lister` is not NULL, the function also
 * returns when that child exits or such a signal arrives. */
static void attend(struct command *command, const struct child *lister, int64_t deadline_ms)
{
    static bool has_withheld_stop;
    for (;;) {
        for (int number; (number = signals_take()) != 0;) {
            if (!has_withheld_stop && number == signals_stop()) {
                has_withheld_stop = true;
            } else if (command) {
                command_signal(command, number);
            }
        }
        child_reap();
        bool has_exited =
            command && (command->child.status != CHILD_RUNNING || !command_step(command));
        bool is_unlisting = lister && (signals_stop() || lister->status != CHILD_RUNNING);
        if (has_exited || is_unlisting || clock_boot_ms() >= deadline_ms) {
            return;
        }
        if (command) {
            command_poll(command, NULL, 0, deadline_ms);
        } else {
            signals_poll(NULL, 0, deadline_ms);
        }
    }
}

static int run(const struct ctl_options *o, const char *name)
{
    struct command started = { 0 };
    struct command *command = o->command ? &started : NULL;
    struct child lister;
    const struct command_job job = { .kind = COMMAND_SERVER,
                                     .name = "the command",
                                     .argv = o->command,
                                     .fds = { -1, -1, -1 },
                                     .timeout_ms = CTL_NEVER };
    first_try =
        mmap(NULL, sizeof(*first_try), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (first_try == MAP_FAILED) {
        return say_cannot("start", "a process", -errno);
    }
    int err = command ? command_start(command, &job) : 0;
    int forked = err ? err : child_fork(&lister, false);
    if (forked < 0) {
        return say_cannot("start", "a process", forked);
    }
    if (forked == 0) {
        signals_init(false);
        _exit(keep_listed(o, name));
    }
    attend(command, &lister, CTL_NEVER);
    await_first_try(&lister);
    bool has_failed = lister.status > 0;
    if (!has_failed && *first_try == FIRST_TRY_NAME_TAKEN && !signals_stop() && command &&
        command->child.status == 0) {
        say_name_taken(o->path, name);
        has_failed = true;
    }
    stop_lister(&lister);
    if (!has_failed) {
        attend(command, NULL, signals_after(o->drain_ms));
    }
    if (command && command->child.status == CHILD_RUNNING) {
        command_signal(command, signals_stop() ? signals_stop() : SIGTERM);
    }
    int status = command ? command_wait(command) : 0;
    return has_failed ? CTL_EXIT_UNAVAILABLE : status;
}

int ctl_register(const struct ctl_options *o)
{
    const char *value = o->operands[1];
    char *name;
    if (o->name || words_is_name(value)) {
        name = xstrdup(o->name ? o->name : value);
    } else {
        uint64_t hash = words_hash(WORDS_HASH_START, value, strlen(value));
        name = xasprintf("%s-%08x", o->host, (unsigned)(hash >> 32));
    }
    int err = mount_is_read_only(o->path) ? -EROFS : mount_make_directory(o->path);
    if (!err && o->health && mount_check_session(o->path) == 0 && files_is_unreadable(o->path)) {
        /* Clean up now, since the first successful health check may take a long time. */
        (void)mount_undo_if_denied(o->path, -EACCES);
    }
    int status = is_refusal(o->path, err) ? say_cannot("register in", o->path, err) : run(o, name);
    free(name);
    return status;
}
