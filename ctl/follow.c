/* SPDX-License-Identifier: Apache-2.0 */
/*
 * zkfsctl follow: keeps a local file equal to a source in the tree, and reloads its user.
 *
 *      read --> render --> stage --> check --> [turn] --> install --> reload --> verify --> applied
 *                  |                   |          |                      |          |
 *                  +----> refused <----+         held                    +-> restore, reload, verify --> failed
 *
 * Every wake-up reads the source anew and compares it with the last one that was settled, so no event needs to be understood.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/child.h"
#include "ctl/content.h"
#include "ctl/ctl.h"
#include "ctl/files.h"
#include "ctl/group.h"
#include "ctl/say.h"
#include "ctl/script.h"
#include "ctl/signals.h"
#include "ctl/target.h"
#include "ctl/monitor.h"

enum {
    EMPTY_WAIT_MS = 2000, /* cp creates an empty file, and then writes it */
    DEBOUNCES_MAX = 10,
};

struct follower {
    const struct ctl_options *o;
    struct monitor monitor;
    struct target target; /* with --to */
    struct group group;   /* with --group */
    struct content source;
    struct report report;   /* about source; REPORT_PENDING and REPORT_HELD are not settled */
    struct content value;   /* what --render made of it */
    uint64_t loaded;        /* without --to: hash of what the command last accepted; 0: nothing */
    bool is_file;           /* the source has been a file, so a directory is no version of it */
    bool is_due;            /* the source is to be tried again although it is settled */
    bool is_overlapped;     /* a reload of this install could not be ended, and still runs */
    char *copy;             /* of a source that is a directory, while commands may read it */
    char *temporary;        /* without --to: the directory that contains it */
    struct report turn;     /* the outcome that the group's turn still lacks; REPORT_NONE: none */
    int64_t empty_until_ms; /* when a source that is empty counts; 0: it is not empty */
    uint64_t logged;        /* hash of the last outcome that was printed */
};

static const struct content *value_of(const struct follower *f)
{
    return f->o->render ? &f->value : &f->source;
}

static char *run(struct follower *f, const char *role, const char *script,
                 const struct content *input, struct buf *output)
{
    const struct script_job job = { .kind = script ? COMMAND_SCRIPT : COMMAND_RELOAD,
                                    .role = role,
                                    .script = script,
                                    .argv = f->o->command,
                                    .input = input->count > 0 ? &input->entries[0].bytes : NULL,
                                    .output = output,
                                    .timeout_ms = f->o->timeout_ms };
    return script_run(&job, script ? NULL : &f->is_overlapped);
}

/* ---- before the install ------------------------------------------------------------------------------------------------ */

static void discard_copies(struct follower *f)
{
    if (f->copy) {
        content_remove(f->temporary ? f->temporary : f->copy);
    }
    free(f->copy);
    free(f->temporary);
    f->copy = f->temporary = NULL;
    target_unstage(&f->target);
    content_free(&f->value);
}

/* Commands read a directory from a copy, which neither changes nor vanishes under them. */
static int copy_source(struct follower *f)
{
    if (f->o->to) {
        f->copy = xstrdup(f->target.source);
        content_remove(f->copy);
    } else {
        const char *dir = getenv("TMPDIR");
        f->temporary = xasprintf("%s/zkfsctl.XXXXXX", dir && dir[0] ? dir : "/tmp");
        if (!mkdtemp(f->temporary)) {
            return -errno;
        }
        f->copy = xasprintf("%s/source", f->temporary);
    }
    return content_write(&f->source, f->copy, NULL);
}

static int refuse_locally(struct follower *f, const char *path, int err)
{
    report_set(&f->report, REPORT_REFUSED, "cannot write %s: %s", path, say_reason(err));
    return err;
}

/* Sets the report to applied or refused, or leaves it pending with a candidate that has passed the check. */
static int prepare(struct follower *f)
{
    const struct ctl_options *o = f->o;
    discard_copies(f);
    if (o->to && (!target_exists(&f->target) || (content_is_directory(&f->source) && !o->render))) {
        content_restrict(&f->source);
    }
    if (content_is_directory(&f->source) && (o->render || !o->to)) {
        int err = copy_source(f);
        if (err) {
            return refuse_locally(f, f->copy ? f->copy : f->temporary, err);
        }
    }
    setenv("ZKFS_SOURCE", f->copy ? f->copy : "/dev/stdin", 1);
    char *failure = NULL;
    if (o->render) {
        struct buf output = BUF_EMPTY;
        failure = run(f, "render", o->render, &f->source, &output);
        content_derive(&f->value, &output, &f->source);
    }
    const struct content *value = value_of(f);
    if (!failure && (o->to ? target_has(&f->target, value) : f->loaded == content_hash(value))) {
        report_set(&f->report, REPORT_APPLIED, "%s", "");
        return 0;
    }
    int err = !failure && o->to ? target_stage(&f->target, value) : 0;
    if (err) {
        return refuse_locally(f, f->target.path, err);
    }
    const char *unstaged = f->copy && !o->render ? f->copy : "/dev/stdin";
    if (!failure) {
        setenv("ZKFS_FILE", o->to ? f->target.staged : unstaged, 1);
    }
    if (!failure && o->check) {
        failure = run(f, "check", o->check, value, NULL);
    }
    if (failure) {
        report_set(&f->report, REPORT_REFUSED, "%s", failure);
    }
    free(failure);
    return 0;
}

/* ---- install, reload, verify ------------------------------------------------------------------------------------------- */

/* Returns the failure, or NULL. A stop signal does not interrupt it: an unfinished turn would halt the group. */
static char *reload(struct follower *f, const struct content *value)
{
    const struct ctl_options *o = f->o;
    if (o->to) {
        setenv("ZKFS_FILE", f->target.path, 1);
    }
    char *failure = o->command ? run(f, "reload", NULL, value, NULL) : NULL;
    if (!failure && o->verify) {
        for (int64_t end_ms = signals_after(o->settle_ms); clock_boot_ms() < end_ms;) {
            signals_poll(NULL, 0, end_ms);
        }
        failure = run(f, "verify", o->verify, value, NULL);
    }
    if (!failure && o->to) {
        target_confirm(&f->target);
    }
    return failure;
}

/* Returns what became of the host. */
static char *roll_back(struct follower *f)
{
    int err = target_restore(&f->target);
    if (err == -ENOENT) {
        return xstrdup("there is no previous file, so the new one stays");
    }
    if (err) {
        return xasprintf("cannot restore the previous file: %s", say_reason(err));
    }
    struct content previous;
    (void)content_read(&previous, f->target.path);
    char *failure = reload(f, &previous);
    char *text;
    if (failure) {
        text = xasprintf("the previous file is restored, but %s", failure);
    } else if (f->is_overlapped) {
        text =
            xstrdup("the previous file is restored, but that process may still load the new one");
    } else {
        text = xstrdup("the previous file is restored and reloaded");
    }
    content_free(&previous);
    free(failure);
    return text;
}

static int install(struct follower *f)
{
    int err = f->o->to ? target_install(&f->target) : 0;
    if (err) {
        return refuse_locally(f, f->target.path, err);
    }
    f->loaded = 0;
    f->is_overlapped = false;
    char *failure = reload(f, value_of(f));
    if (!failure) {
        report_set(&f->report, REPORT_APPLIED, "%s", "");
        f->loaded = content_hash(value_of(f));
        return 0;
    }
    char *result = f->o->to ? roll_back(f) : NULL;
    report_set(&f->report, REPORT_FAILED, "%s\n%s", failure, result ? result : "");
    free(result);
    free(failure);
    return 0;
}

/* ---- the source and the group ------------------------------------------------------------------------------------------ */

static int publish(struct follower *f, const struct report *report)
{
    int err = f->o->group ? group_publish(&f->group, report) : 0;
    if (err == -EEXIST) {
        say_cannot("join under a name that another follower has; use --name:", f->o->group, err);
    } else if (err) {
        say_cannot("join", f->o->group, err);
    }
    return err;
}

static int check_not_being_created(struct follower *f, const struct content *source)
{
    if (content_is_directory(source) || source->bytes > 0) {
        f->empty_until_ms = 0;
        return 0;
    }
    if (f->empty_until_ms == 0) {
        f->empty_until_ms = signals_after(EMPTY_WAIT_MS);
    }
    return clock_boot_ms() < f->empty_until_ms ? -EAGAIN : 0;
}

/* A reload command that expects a file on its standard input would take a directory for an empty one. */
static bool may_be_directory(const struct ctl_options *o)
{
    const char *slash = strrchr(o->operands[0], '/');
    return o->to || o->render || (slash && !slash[1]);
}

/* Reads the source. If it is another version, the report becomes pending and *is_new is set. */
static int read_source(struct follower *f, bool *is_new)
{
    struct content source;
    char version[REPORT_VERSION_BYTES] = "";
    monitor_begin(&f->monitor);
    int err = content_read_watched(&source, f->o->path, &f->monitor);
    if (!err && !content_is_directory(&source)) {
        f->is_file = true;
    } else if (!err && (f->is_file || !may_be_directory(f->o))) {
        err = -EISDIR;
    }
    if (err) {
        f->empty_until_ms = 0;
        bool needs_slash = err == -EISDIR && !f->is_file;
        say_cannot(needs_slash ? "follow a directory without --to, --render or a final slash:"
                               : "read",
                   f->o->path, err);
        if (files_is_permanent(err) || err == -EISDIR) {
            content_free(&f->source);
            report_set(&f->report, REPORT_PENDING, "cannot read the source: %s", say_reason(err));
        }
    } else {
        err = check_not_being_created(f, &source);
    }
    if (f->o->group) {
        (void)monitor_add(&f->monitor, f->group.hosts,
                          f->group.name); /* publish repairs its loss */
    }
    if (!err && f->o->group) {
        err = group_version(&f->group, &source, &f->monitor, version);
        if (err) {
            say_cannot("read", f->group.retry, err);
        }
    }
    monitor_end(&f->monitor);
    *is_new =
        !err && (strcmp(version, f->report.version) != 0 || !content_equals(&source, &f->source) ||
                 content_is_wider(&f->source, &source));
    if (*is_new) {
        content_free(&f->source);
        f->source = source;
        memcpy(f->report.version, version, sizeof(version));
        report_set(&f->report, REPORT_PENDING, "%s", "");
    } else {
        content_free(&source);
    }
    return err;
}

static int record_turn(struct follower *f)
{
    int err = f->turn.state == REPORT_NONE ? 0 : group_end_turn(&f->group, &f->turn);
    if (err) {
        say_cannot("record the outcome in", f->group.turns, err);
    } else {
        f->turn.state = REPORT_NONE;
    }
    return err;
}

/* The source may have changed during the wait. It is prepared again within the turn, so that a busy source starves no host. */
static int install_in_turn(struct follower *f)
{
    bool is_new = false;
    int err = group_take_turn(&f->group);
    if (err) {
        say_cannot("take a turn in", f->o->group, err);
        return err;
    }
    err = read_source(f, &is_new);
    if (is_new) {
        err = prepare(f);
    }
    if (err || f->report.state != REPORT_PENDING || signals_stop()) {
        return err;
    }
    struct report running = f->report;
    running.state = REPORT_RUNNING;
    err = group_check_turns(&f->group, &f->monitor, &f->report);
    if (!err && f->report.state == REPORT_PENDING) {
        f->turn = f->report; /* what to record if the write fails, yet is applied */
        err = group_begin_turn(&f->group, &running);
    }
    if (err) {
        say_cannot("take a turn in", f->o->group, err);
    } else if (f->report.state == REPORT_PENDING) {
        (void)publish(f, &running);
        err = install(f);
        f->turn = f->report;
        (void)record_turn(f);
    }
    return err;
}

/* Without a server, the mount's disk cache may be older than the installed file. */
static int install_alone(struct follower *f)
{
    int err = f->o->to && target_exists(&f->target) ? files_reach_server(f->o->path) : 0;
    if (err) {
        say_cannot("confirm the version of", f->o->path, err);
        return err;
    }
    return install(f);
}

static void log_outcome(struct follower *f)
{
    const struct report *r = &f->report;
    bool has_nothing = f->o->to && !target_exists(&f->target);
    char *text = xasprintf("%s: %s%s%s%s", f->o->path, report_state_name(r->state),
                           r->message[0] ? ": " : "", r->message,
                           has_nothing ? "; nothing is installed until a version passes" : "");
    uint64_t hash = words_hash(content_hash(&f->source), text, strlen(text));
    if (r->state != REPORT_PENDING && hash != f->logged) {
        say("%s", text);
        f->logged = hash;
    }
    free(text);
}

/* Brings the host to the present version, if it can. -errno: to be tried again after a while. */
static int settle(struct follower *f)
{
    bool is_new;
    int err = record_turn(f);
    if (!err) {
        err = publish(f, &f->report); /* a host that wait cannot see must not install */
    }
    if (err) {
        return err;
    }
    err = read_source(f, &is_new);
    if (!err &&
        (f->is_due || f->report.state == REPORT_PENDING || f->report.state == REPORT_HELD)) {
        report_set(&f->report, REPORT_PENDING, "%s", "");
        err = prepare(f);
        if (f->report.state == REPORT_PENDING && !signals_stop()) {
            err = f->o->group ? install_in_turn(f) : install_alone(f);
        }
        group_release_turn(&f->group);
        discard_copies(f);
        log_outcome(f);
        f->is_due = err && f->report.state == REPORT_REFUSED; /* the local disk may recover */
    }
    int unpublished = publish(f, &f->report);
    return err ? err : unpublished;
}

/* Waits for a change, and then until changes pause. SIGHUP ends the wait. */
static void await_change(struct follower *f, int64_t deadline_ms)
{
    int64_t latest_ms = CTL_NEVER;
    int held = deadline_ms == CTL_NEVER ? f->group.entry : -1; /* its error would recur at once */
    while (!signals_stop()) {
        child_reap();
        for (int number; (number = signals_take()) != 0;) {
            if (number == SIGHUP) {
                f->is_due = true;
                return;
            }
        }
        if (clock_boot_ms() >= deadline_ms) {
            break;
        }
        if (monitor_wait(&f->monitor, held, deadline_ms)) {
            held = -1;
            latest_ms =
                signals_earlier(latest_ms, signals_after(DEBOUNCES_MAX * f->o->debounce_ms));
            deadline_ms = signals_earlier(latest_ms, signals_after(f->o->debounce_ms));
        }
    }
}

static void start_locally(struct follower *f)
{
    target_init(&f->target, f->o->to);
    content_remove(f->target.candidate);
    content_remove(f->target.source);
    if (target_is_interrupted(&f->target)) {
        char *result = roll_back(f);
        say("the last install of %s was interrupted; %s", f->target.path, result);
        free(result);
    } else if (!target_exists(&f->target)) {
        say("nothing is installed at %s; the first version that passes will be", f->target.path);
    }
}

int ctl_follow(const struct ctl_options *o)
{
    struct follower f = { .o = o, .report.state = REPORT_PENDING };
    int err = monitor_init(&f.monitor);
    if (err) {
        return say_cannot("watch", o->path, err);
    }
    snprintf(f.report.host, sizeof(f.report.host), "%s", o->name ? o->name : o->host);
    group_init(&f.group, o->group ? o->group : "", f.report.host, (int)o->parallel);
    if (o->to) {
        start_locally(&f);
    }
    while (!signals_stop()) {
        err = settle(&f);
        bool is_retried = err || f.turn.state != REPORT_NONE;
        await_change(&f, is_retried ? signals_after(CTL_RETRY_MS) : CTL_NEVER);
    }
    group_fini(&f.group);
    target_fini(&f.target);
    monitor_fini(&f.monitor);
    content_free(&f.source);
    return 0;
}
