/* SPDX-License-Identifier: Apache-2.0 */
/*
 * zkfsctl barrier: a double barrier. Each member is an ephemeral file; their czxids give the order of arrival.
 *
 * The file .ready admits all members up to a czxid. A later arrival is never admitted by it, so the barrier can be used again at
 * once, and a file that a crash has left does no harm. It is written and removed under the directory's lock.
 *
 * Members are admitted in full sets, the oldest first. Admitting one more would leave the next set short of it.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/monitor.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/base/watchdog.h"
#include "ctl/ctl.h"
#include "ctl/supervise/command.h"

struct barrier {
    const struct ctl_options *o;
    const char *name;
    char *ready; /* path */
    struct monitor monitor;
    int member;          /* holds this process's file; -1: none */
    int64_t arrival;     /* its czxid */
    int64_t deadline_ms; /* of the present wait */
    int64_t round;       /* the czxid up to which members were admitted with it */
};

struct census {
    int64_t admitted;   /* from .ready */
    int64_t admissible; /* the last member of the full sets that wait; 0: there is none */
    int waiting;        /* members that are not admitted */
    int inside;         /* members that are */
    int of_round;       /* members of this process's round, or of an earlier one */
};

static int compare_arrivals(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a;
    int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

/* arrivals: the czxids of the waiting members. */
static int64_t find_admissible(struct buf *arrivals, size_t set_size)
{
    size_t count = arrivals->len / sizeof(int64_t);
    if (count < set_size) {
        return 0;
    }
    qsort(arrivals->data, count, sizeof(int64_t), compare_arrivals);
    return ((const int64_t *)(const void *)arrivals->data)[count - count % set_size - 1];
}

static int take_census(const struct barrier *b, struct census *c)
{
    struct report ready;
    int err = files_read_report(b->ready, &ready);
    *c = (struct census){ .admitted = (int64_t)strtoull(ready.version, NULL, 0) };
    if (err || ready.state == REPORT_UNKNOWN) {
        return err ? err : -EINVAL;
    }
    DIR *dir = opendir(b->o->path);
    if (!dir) {
        return -errno;
    }
    struct buf arrivals = BUF_EMPTY;
    errno = 0;
    for (const struct dirent *e; !err && (e = readdir(dir)) != NULL; errno = 0) {
        int64_t owner = 0;
        int64_t arrival = 0;
        char *path = xasprintf("%s/%s", b->o->path, e->d_name);
        err = e->d_name[0] == '.' ? 0 : files_read_number(path, "ephemeralOwner", &owner);
        if (!err && owner != 0) {
            err = files_read_number(path, "czxid", &arrival);
        }
        if (!err && owner != 0) {
            c->waiting += arrival > c->admitted;
            c->inside += arrival <= c->admitted;
            c->of_round += arrival <= b->round;
            if (arrival > c->admitted) {
                buf_append(&arrivals, &arrival, sizeof(arrival));
            }
        } else if (err == -ENOENT || err == -ESTALE || err == -ENODATA || err == -EACCES) {
            err = 0; /* a host with a wrong acl= is no member */
        }
        free(path);
    }
    if (!err) {
        err = -errno;
    }
    closedir(dir);
    c->admissible = find_admissible(&arrivals, (size_t)b->o->hosts);
    buf_fini(&arrivals);
    return err;
}

/* Admits the full sets of waiting members, or else removes .ready if nobody needs it. */
static int update_ready(const struct barrier *b, struct census *c)
{
    int64_t limit_ms = signals_later(b->deadline_ms, signals_after(CTL_ANSWER_MS));
    int lock = files_open_control(b->o->path, NULL, "lock", O_RDONLY);
    int err = lock < 0 ? lock : signals_flock(lock, LOCK_EX, limit_ms);
    if (!err) {
        err = take_census(b, c);
    }
    if (!err && c->admissible != 0) {
        struct report ready = { .state = REPORT_RUNNING };
        snprintf(ready.version, sizeof(ready.version), "0x%" PRIx64, (uint64_t)c->admissible);
        snprintf(ready.host, sizeof(ready.host), "%s", b->name);
        err = files_store_report(b->ready, &ready);
        c->waiting %= (int)b->o->hosts;
        c->admitted = c->admissible;
    } else if (!err && c->inside == 0) {
        unlink(b->ready);
    }
    files_close(lock);
    return err;
}

/* -ECANCELED: the member's file is lost. The barrier may have opened for it meanwhile, and arriving again would put it one round
 * behind the others. */
static int arrive(struct barrier *b)
{
    if (files_holds_znode(b->member, b->o->path)) {
        return 0;
    }
    if (b->member >= 0) {
        int err = files_reach_server(b->o->path);
        return err || files_holds_znode(b->member, b->o->path) ? err : -ECANCELED;
    }
    /* A create that a silent server has received cannot be interrupted, and a read can. */
    int err = b->deadline_ms == CTL_NEVER ? 0 : files_ask_server(b->o->path);
    if (err) {
        return err;
    }
    char *path = xasprintf("%s/%s", b->o->path, b->name);
    b->member = files_open_control(b->o->path, "ephemeral", b->name, O_RDWR | O_CREAT);
    err = b->member < 0 ? b->member : files_read_number(path, "czxid", &b->arrival);
    if (b->member >= 0 && (err == -ENOENT || err == -ESTALE)) {
        err = -ECANCELED;
    }
    if (err) {
        files_close(b->member);
        b->member = -1;
    }
    free(path);
    return err;
}

/* The steps return 1 when they are done, 0 to wait for a change, or -errno. */
static int step_enter(struct barrier *b)
{
    struct census c = { 0 };
    int err = arrive(b);
    if (!err) {
        err = take_census(b, &c);
    }
    if (!err && c.admitted < b->arrival && c.waiting >= b->o->hosts) {
        err = update_ready(b, &c);
    }
    if (!err && c.admitted < b->arrival) {
        say_waiting("waiting at %s: %d of %" PRId64 " members have arrived", b->o->path, c.waiting,
                    b->o->hosts);
    }
    if (err || c.admitted < b->arrival) {
        return err;
    }
    b->round = c.admitted;
    return 1;
}

/* Only a server can tell whether the member's file has lasted. */
static int step_confirm(struct barrier *b)
{
    int err = files_reach_server(b->o->path);
    if (!err) {
        err = arrive(b);
    }
    return err ? err : 1;
}

static int step_leave(struct barrier *b)
{
    struct census c;
    int err = take_census(b, &c);
    if (!err && c.of_round > 0 && b->o->command) {
        say_waiting("waiting at %s for the other members to finish", b->o->path);
    }
    if (err || c.of_round > 0) {
        return err;
    }
    err = c.admitted != 0 && c.inside == 0 ? update_ready(b, &c) : files_reach_server(b->o->path);
    return err && err != -ENOENT ? err : 1;
}

/* Any error but a call that the deadline has interrupted has been reported. */
static int give_up(const struct barrier *b, int err)
{
    if (err == -EINTR) {
        say_cannot("wait at", b->o->path, -ETIMEDOUT);
    } else if (!err && files_check_session(b->o->path) != 0) {
        say_cannot("wait at", b->o->path, -EHOSTDOWN);
    }
    say("timed out at %s", b->o->path);
    return CTL_EXIT_TIMEOUT;
}

/* Returns 0, or the exit status. */
static int await_step(struct barrier *b, int (*step)(struct barrier *b), int64_t deadline_ms)
{
    b->deadline_ms = deadline_ms;
    watchdog_set(deadline_ms);
    signals_limit_calls(b->o->timeout_ms > 0 ? deadline_ms : CTL_NEVER);
    while (!signals_stop()) {
        char real[PATH_MAX];
        monitor_begin(&b->monitor);
        int result = b->round ? files_check_mount(b->o->path) : files_make_directory(b->o->path);
        if (result == 0) {
            result = monitor_resolve(&b->monitor, b->o->path, real);
        }
        monitor_end(&b->monitor);
        if (result == 0) {
            result = step(b);
        }
        result = files_name_outage(b->o->path, files_undo_if_denied(b->o->path, result));
        if (result == -ECANCELED || (result == -ENOENT && step == step_confirm)) {
            say("lost the place in %s; the others may have gone on", b->o->path);
            return CTL_EXIT_LOCK_LOST;
        }
        if (result > 0 || (result == -ENOENT && b->round)) {
            return 0;
        }
        if (result < 0) {
            say_cannot(result == -EEXIST ? "take a name that another member has in" : "wait at",
                       b->o->path, result);
        }
        if (files_is_permanent(result) || result == -EEXIST || result == -EROFS) {
            return CTL_EXIT_UNAVAILABLE;
        }
        if (clock_boot_ms() >= deadline_ms) {
            return give_up(b, result);
        }
        if (result < 0) {
            signals_sleep(signals_earlier(deadline_ms, signals_after(CTL_RETRY_MS)));
        } else {
            monitor_wait(&b->monitor, b->member, deadline_ms);
        }
    }
    return CTL_EXIT_SIGNAL + signals_stop();
}

static int run_command(char *const *argv)
{
    struct command command;
    const struct command_job job = { .kind = COMMAND_MEMBER,
                                     .name = "the command",
                                     .argv = argv,
                                     .fds = { -1, -1, -1 },
                                     .timeout_ms = CTL_NEVER };
    signals_limit_calls(CTL_NEVER);
    watchdog_set(CTL_NEVER);
    signals_discard();
    signals_stop_at_hangup(false);
    if (signals_stop()) {
        return CTL_EXIT_SIGNAL + signals_stop();
    }
    int err = command_start(&command, &job);
    if (err) {
        say_cannot("run", argv[0], err);
        return CTL_EXIT_CANNOT_RUN;
    }
    int status = command_wait(&command);
    signals_stop_at_hangup(true);
    return status;
}

int ctl_barrier(const struct ctl_options *o)
{
    struct barrier b = { .o = o, .member = -1 };
    int err = monitor_init(&b.monitor);
    if (err) {
        return say_cannot("watch", o->path, err);
    }
    char *name = o->name ? xstrdup(o->name) : xasprintf("%s-%d", o->host, (int)getpid());
    b.name = name;
    b.ready = xasprintf("%s/.ready", o->path);
    signals_stop_at_hangup(true);
    int status = await_step(&b, step_enter, o->deadline_ms);
    if (!status && o->command) {
        status = run_command(o->command);
        watchdog_set(signals_after(o->timeout_ms));
    }
    if (!status && o->command) {
        status = await_step(&b, step_confirm, signals_after(o->timeout_ms));
    }

    files_close(b.member);
    b.member = -1;
    if (!status) {
        status = await_step(&b, step_leave, signals_after(o->timeout_ms));
    }
    monitor_fini(&b.monitor);
    free(b.ready);
    free(name);
    return status;
}
