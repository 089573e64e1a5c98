/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `zkfsctl barrier`, a double barrier. Each member is an ephemeral file, and the czxids
 * of these files give the order of arrival.
 *
 * The file .ready contains a czxid, and admits all members up to that czxid. It never admits a
 * member that arrives later. The barrier can therefore be reused at once, and a .ready that a crash
 * has left behind does no harm. The file is written and removed under the directory's lock.
 *
 * Members are admitted in full sets of COUNT, oldest first. Admitting an extra member would leave
 * the next set one member short.
 *
 * Every arrival and departure wakes every member, so a member takes a census, which reads all the
 * files, only if the result can matter. Before its admission, the directory's cversion must have
 * grown by the number of missing members. Afterwards, one chosen member must have left.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/htable.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/monitor.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/base/watchdog.h"
#include "ctl/ctl.h"
#include "ctl/supervise/command.h"

struct barrier {
    const struct ctl_options *o;
    const char *name;
    char *ready; /* the path of the file .ready */
    struct monitor monitor;
    int member;          /* the descriptor that keeps this process's member file alive, or -1 */
    int64_t arrival;     /* the czxid of this process's member file */
    int64_t deadline_ms; /* when the current wait times out */
    int64_t round;       /* the czxid in .ready when this process was admitted, or 0 */
    int64_t cversion;    /* the directory's cversion before the last census of step_enter */
    int64_t missing;     /* the number of members that were missing at that census */
    char awaited[NAME_MAX + 1]; /* a member of the round at the last census of step_leave, or "" */
};

struct census {
    int64_t admitted;   /* the czxid in .ready, up to which members are admitted */
    int64_t admissible; /* the czxid of the last waiting member that completes a full set, or 0 */
    int waiting;        /* the number of members that have not been admitted */
    int inside;         /* the number of members that have been admitted */
    int of_round;       /* the number of members admitted together with this process, or earlier */
    /* One of those members. A hash chooses it, so that about half of them leave before it. */
    char sample[NAME_MAX + 1];
    uint64_t sample_hash;
};

static int compare_arrivals(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a;
    int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

/* Returns the czxid of the last waiting member that completes a full set, or 0 if too few members
 * are waiting. `arrivals` contains the czxids of the waiting members. */
static int64_t find_admissible(struct buf *arrivals, size_t set_size)
{
    size_t count = arrivals->len / sizeof(int64_t);
    if (count < set_size) {
        return 0;
    }
    qsort(arrivals->data, count, sizeof(int64_t), compare_arrivals);
    return ((const int64_t *)(const void *)arrivals->data)[count - count % set_size - 1];
}

static int read_admitted(const struct barrier *b, int64_t *admitted)
{
    struct report ready;
    int err = files_read_report(b->ready, &ready);
    *admitted = (int64_t)strtoull(ready.version, NULL, 0);
    return !err && ready.state == REPORT_UNKNOWN ? -EINVAL : err;
}

static void count_member(const struct barrier *b, const char *name, int64_t arrival,
                         struct census *c)
{
    uint64_t hash = hash_u64((uint64_t)arrival, 0);
    c->waiting += arrival > c->admitted;
    c->inside += arrival <= c->admitted;
    c->of_round += arrival <= b->round;
    if (arrival <= b->round && hash >= c->sample_hash) {
        c->sample_hash = hash;
        snprintf(c->sample, sizeof(c->sample), "%s", name);
    }
}

static int take_census(const struct barrier *b, struct census *c)
{
    *c = (struct census){ 0 };
    int err = read_admitted(b, &c->admitted);
    if (err) {
        return err;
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
        err = e->d_name[0] == '.' ? 0 : mount_read_number(path, "ephemeralOwner", &owner);
        if (!err && owner != 0) {
            err = mount_read_number(path, "czxid", &arrival);
        }
        if (!err && owner != 0) {
            count_member(b, e->d_name, arrival, c);
            if (arrival > c->admitted) {
                buf_append(&arrivals, &arrival, sizeof(arrival));
            }
        } else if (err == -ENOENT || err == -ESTALE || err == -ENODATA || err == -EACCES) {
            /* Skip files that have vanished, and unreadable files from a host with a wrong acl=. */
            err = 0;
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

/* Admits all full sets of waiting members by writing .ready. If there is no full set and no
 * admitted member remains, removes .ready instead. */
static int update_ready(const struct barrier *b, struct census *c)
{
    int64_t limit_ms = signals_later(b->deadline_ms, signals_after(CTL_ANSWER_MS));
    int lock = mount_open_control(b->o->path, NULL, "lock", O_RDONLY);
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

/* Creates this process's member file, unless it exists already. Returns -ECANCELED if the file has
 * been lost. It is not created again, because the barrier may have opened meanwhile, and this
 * process would then be one round behind the others. */
static int arrive(struct barrier *b)
{
    if (mount_holds_znode(b->member, b->o->path)) {
        return 0;
    }
    if (b->member >= 0) {
        int err = mount_reach_server(b->o->path);
        return err || mount_holds_znode(b->member, b->o->path) ? err : -ECANCELED;
    }
    /* Test the server with a read first. If the server does not reply, a read can be interrupted,
     * but a create that has been sent cannot. */
    int err = b->deadline_ms == CTL_NEVER ? 0 : mount_ask_server(b->o->path);
    if (err) {
        return err;
    }
    char *path = xasprintf("%s/%s", b->o->path, b->name);
    const struct buf nothing = BUF_EMPTY;
    b->member = mount_create_znode(b->o->path, "ephemeral", b->name, &nothing);
    err = b->member < 0 ? b->member : mount_read_number(path, "czxid", &b->arrival);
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

/* Takes a census, unless too few children have changed since the last one to complete a set. A
 * terminal shows the count, so it gets every census. */
static int count_arrivals(struct barrier *b, struct census *c)
{
    int64_t cversion = 0;
    int err = mount_read_number(b->o->path, "cversion", &cversion);
    if (!err && (uint32_t)(cversion - b->cversion) < b->missing && !say_has_terminal()) {
        return 0;
    }
    err = take_census(b, c);
    b->cversion = cversion;
    b->missing = err ? 0 : b->o->hosts - c->waiting;
    return err;
}

static bool is_awaited_inside(const struct barrier *b)
{
    int64_t arrival = 0;
    char *path = xasprintf("%s/%s", b->o->path, b->awaited);
    bool is_inside =
        b->awaited[0] && mount_read_number(path, "czxid", &arrival) == 0 && arrival <= b->round;
    free(path);
    return is_inside;
}

/* Each step_ function returns 1 when it is done, 0 if the caller should wait for a change and call
 * it again, or -errno. */
static int step_enter(struct barrier *b)
{
    struct census c = { 0 };
    int err = arrive(b);
    if (!err) {
        err = read_admitted(b, &c.admitted);
    }
    if (!err && c.admitted < b->arrival) {
        err = count_arrivals(b, &c);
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

/* Checks that this process's member file still exists, which needs a round trip to a server. */
static int step_confirm(struct barrier *b)
{
    int err = mount_reach_server(b->o->path);
    if (!err) {
        err = arrive(b);
    }
    return err ? err : 1;
}

static int step_leave(struct barrier *b)
{
    if (is_awaited_inside(b)) {
        return 0;
    }
    struct census c;
    int err = take_census(b, &c);
    memcpy(b->awaited, c.sample, sizeof(b->awaited));
    if (!err && c.of_round > 0 && b->o->command) {
        say_waiting("waiting at %s for the other members to finish", b->o->path);
    }
    if (err || c.of_round > 0) {
        return err;
    }
    err = c.admitted != 0 && c.inside == 0 ? update_ready(b, &c) : mount_reach_server(b->o->path);
    return err && err != -ENOENT ? err : 1;
}

/* Prints that the wait has timed out, and returns the exit status. The caller has already printed
 * `err`, unless it is the -EINTR of a call that the deadline interrupted. */
static int give_up(const struct barrier *b, int err)
{
    if (err == -EINTR) {
        say_cannot("wait at", b->o->path, -ETIMEDOUT);
    } else if (!err && mount_check_session(b->o->path) != 0) {
        say_cannot("wait at", b->o->path, -EHOSTDOWN);
    }
    say("timed out at %s", b->o->path);
    return CTL_EXIT_TIMEOUT;
}

/* Repeats the function `step` until it is done. Returns 0 then, or an exit status after a failure,
 * a signal or the deadline. */
static int await_step(struct barrier *b, int (*step)(struct barrier *b), int64_t deadline_ms)
{
    b->deadline_ms = deadline_ms;
    watchdog_set(deadline_ms);
    signals_limit_calls(b->o->timeout_ms > 0 ? deadline_ms : CTL_NEVER);
    while (!signals_stop()) {
        char real[PATH_MAX];
        monitor_begin(&b->monitor);
        int result = b->round ? mount_check(b->o->path) : mount_make_directory(b->o->path);
        if (result == 0) {
            result = monitor_resolve(&b->monitor, b->o->path, real);
        }
        monitor_end(&b->monitor);
        if (result == 0) {
            result = step(b);
        }
        result = mount_name_outage(b->o->path, mount_undo_if_denied(b->o->path, result));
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
        if (mount_is_permanent(result) || result == -EEXIST || result == -EROFS) {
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
