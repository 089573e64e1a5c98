/* SPDX-License-Identifier: Apache-2.0 */
/* zkfsctl wait: reports what each follower of a group has made of the present version. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/progress.h"
#include "ctl/base/files.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/ctl.h"
#include "ctl/group.h"

enum { PROGRESS_MS = 250 };

struct tally {
    int hosts, applied, pending;

    struct buf lines;
};

static void add_line(struct tally *t, const char *host, enum report_state state,
                     const char *message)
{
    words_escape(&t->lines, host, strlen(host), WORDS_TERMINAL);
    buf_printf(&t->lines, " %s%s", report_state_name(state), message[0] ? ": " : "");
    for (; *message; message++) {
        buf_append(&t->lines, message, 1);
        if (*message == '\n') {
            buf_append_str(&t->lines, "    ");
        }
    }
    buf_append_str(&t->lines, "\n");
}

static void count_hosts(struct tally *t, const struct content *hosts, const char *version)
{
    for (size_t i = 1; i < hosts->count; i++) {
        const struct content_entry *e = &hosts->entries[i];
        struct report report;
        report_parse(&report, buf_head(&e->bytes), buf_readable(&e->bytes));
        enum report_state state = report_state_for(&report, version);
        t->hosts++;
        t->applied += state == REPORT_APPLIED;
        t->pending += state == REPORT_PENDING || state == REPORT_RUNNING;
        add_line(t, e->path + 1, state, state == report.state ? report.message : "");
    }
    const char *paths = (const char *)hosts->skipped.data;
    for (size_t at = 0; at < hosts->skipped.len; at += strlen(paths + at) + 1) {
        t->hosts++;
        add_line(t, files_base_name(paths + at), REPORT_UNKNOWN,
                 "its report may not be read; check acl= on that host");
    }
}

static enum report_state state_of_host(const struct content *hosts, const char *name,
                                       const char *version)
{
    for (size_t i = 1; i < hosts->count; i++) {
        const struct content_entry *e = &hosts->entries[i];
        if (strcmp(e->path + 1, name) == 0) {
            struct report report;
            report_parse(&report, buf_head(&e->bytes), buf_readable(&e->bytes));
            return report_state_for(&report, version);
        }
    }
    return REPORT_NONE;
}

/* A host that the version took down has no entry any more. Its turn remains. A host can also have joined and begun its turn since
 * hosts was read; an event then follows. */
static void count_turns(struct tally *t, const struct group *g, const struct content *turns,
                        const struct content *hosts, const char *version)
{
    for (size_t i = 1; i < turns->count; i++) {
        struct report turn;
        report_parse(&turn, buf_head(&turns->entries[i].bytes),
                     buf_readable(&turns->entries[i].bytes));
        enum report_state state = report_state_for(&turn, version);
        if (state != REPORT_FAILED && state != REPORT_RUNNING) {
            continue;
        }
        enum report_state own = state_of_host(hosts, turn.host, version);
        if (own == REPORT_NONE && words_is_name(turn.host) && group_lists(g, turn.host)) {
            t->hosts++;
            t->pending++;
        } else if (own == REPORT_NONE) {
            add_line(t, turn.host, REPORT_FAILED,
                     state == REPORT_FAILED ? turn.message : "it did not finish its turn");
            t->hosts++;
        }
    }
}

/* Returns the path that could not be read, or NULL. */
static const char *look(const struct ctl_options *o, const struct group *g, struct monitor *m,
                        struct tally *t, int *err)
{
    struct content source;
    struct content hosts = { 0 };
    struct content turns = { 0 };
    char version[REPORT_VERSION_BYTES];
    buf_fini(&t->lines);
    *t = (struct tally){ 0 };
    monitor_begin(m);
    *err = content_read_watched(&source, o->path, m);
    const char *unreadable = *err ? o->path : NULL;
    if (!*err) {
        *err = group_version(g, &source, m, version);
    }
    if (!*err) {
        *err = content_read_watched(&hosts, g->hosts, m);
    }
    if (!*err) {
        count_hosts(t, &hosts, version);
        *err = content_read_watched(&turns, g->turns, m);
    }
    if (!*err) {
        count_turns(t, g, &turns, &hosts, version);
    } else if (!unreadable && *err != -ENOENT) {
        unreadable = o->group;
    }
    monitor_end(m);
    content_free(&source);
    content_free(&hosts);
    content_free(&turns);
    return unreadable;
}

/* A lock makes the mount show all that the ensemble has committed, such as a change that the caller made through another
 * client. A caller that may not lock gets what its server has. */
static int catch_up(const struct ctl_options *o, const struct group *g, int64_t deadline_ms)
{
    int fd = open(g->retry, (o->retry ? O_WRONLY : O_RDONLY) | O_CLOEXEC);
    int err = fd < 0 ? -errno : 0;
    if (!err && o->retry) {
        struct report request = { .state = REPORT_PENDING };
        snprintf(request.host, sizeof(request.host), "%s", o->host);
        err = files_store_report(g->retry, &request);
    } else if (err != -ENOENT) {
        err = err ? err : signals_flock(fd, LOCK_SH, deadline_ms);
        if (err == -EACCES || err == -EROFS) {
            err = files_reach_server(o->group);
        }
    }
    files_close(fd);
    return err == -ENOENT ? 0 : err;
}

static int conclude(const struct ctl_options *o, const struct tally *t)
{
    (void)files_write(STDOUT_FILENO, buf_head(&t->lines), buf_readable(&t->lines));
    if (signals_stop()) {
        return CTL_EXIT_SIGNAL + signals_stop();
    }
    if (t->applied + t->pending < t->hosts) {
        say("%d of %d hosts have applied %s; change it, or repeat with --retry", t->applied,
            t->hosts, o->path);
        return CTL_EXIT_FAILED;
    }
    if (t->pending > 0 || t->hosts < o->hosts) {
        say("timed out: %d of %d hosts have applied %s", t->applied,
            t->hosts < o->hosts ? (int)o->hosts : t->hosts, o->path);
        return CTL_EXIT_TIMEOUT;
    }
    if (t->hosts == 0) {
        bool exists = access(o->group, F_OK) == 0;
        say("the group %s has no follower%s", o->group, exists ? "" : ": it does not exist");
        return CTL_EXIT_FAILED;
    }
    return 0;
}

static int await_hosts(const struct ctl_options *o, const struct group *g, struct monitor *m,
                       int64_t deadline_ms)
{
    struct tally t = { 0 };
    struct progress progress;
    const char *unreadable = NULL;
    int err = 0;
    if (o->hosts > 0 && access(o->path, F_OK) == 0 && access(o->group, F_OK) != 0 &&
        errno == ENOENT) {
        say("the group %s does not exist yet; waiting for its followers", o->group);
    }
    progress_begin(&progress);
    for (bool is_stale = true;;) {
        if (is_stale) {
            unreadable = look(o, g, m, &t, &err);
        }
        bool has_failure = t.applied < t.hosts;
        bool is_settled = t.pending == 0 && (t.hosts >= o->hosts || has_failure);
        if (unreadable ? err == -ENOENT || files_is_permanent(err) : is_settled) {
            break;
        }
        if (signals_stop() || clock_boot_ms() >= deadline_ms) {
            break;
        }
        if (unreadable) {
            progress_show(&progress, "waiting for the mount: %s", say_reason(err));
        } else if (t.pending == 0) {
            progress_show(&progress, "waiting for followers: %d of %d have joined", t.hosts,
                          (int)o->hosts);
        } else {
            progress_show(&progress, "%d of %d hosts have applied it", t.applied, t.hosts);
        }
        int64_t next_ms = progress.is_on || unreadable ? signals_after(PROGRESS_MS) : CTL_NEVER;
        is_stale = monitor_wait(m, -1, signals_earlier(deadline_ms, next_ms)) || unreadable;
    }
    progress_end(&progress);
    int status = unreadable ? say_cannot("read", unreadable, err) : conclude(o, &t);
    buf_fini(&t.lines);
    return status;
}

int ctl_wait(const struct ctl_options *o)
{
    int64_t deadline_ms = signals_after(o->timeout_ms);
    struct monitor monitor;
    struct group group;
    int err = monitor_init(&monitor);
    if (err) {
        return say_cannot("watch", o->path, err);
    }
    signals_stop_at_hangup(true);
    group_init(&group, o->group, o->host, 1);
    err = catch_up(o, &group, deadline_ms);
    int status =
        err ? say_cannot("reach", o->group, err) : await_hosts(o, &group, &monitor, deadline_ms);
    group_fini(&group);
    monitor_fini(&monitor);
    return status;
}
