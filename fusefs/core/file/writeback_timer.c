/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/writeback_timer.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"

enum { FILES_PER_MS = 64 };

void writeback_timer_init(struct writeback_timer *c)
{
    c->due_ms = INT64_MAX;
}

static bool has_lines(const struct handle *h)
{
    return h->writer.appends && !h->ops && draft_lines_len(&h->draft) > 0 && !handle_write_errno(h);
}

void append_writeback_note(struct handle *h)
{
    if (has_lines(h) && list_is_empty(&h->writeback.link)) {
        h->writeback.since_ms = h->core->now.ms;
        list_push_back(&h->core->appenders, &h->writeback.link);
        writeback_timer_schedule(h->core, APPEND_WRITEBACK_MS);
    }
}

/* Stores the appended lines that are due, or all appended lines during shutdown. While the mount is
 * serving, a handle stays in core->appenders until it has no unstored lines, so a failed write is
 * repeated. */
static void append_writeback_run(struct core *core)
{
    bool is_serving = core->phase == CORE_SERVING;
    while (!list_is_empty(&core->appenders)) {
        struct handle *oldest = list_entry(core->appenders.next, struct handle, writeback.link);
        int64_t left_ms = oldest->writeback.since_ms + APPEND_WRITEBACK_MS - core->now.ms;
        if (left_ms > 0 && is_serving) {
            writeback_timer_schedule(core, left_ms);
            return;
        }
        list_remove(&oldest->writeback.link);
        if (has_lines(oldest) && is_serving) {
            append_writeback_note(oldest);
        }
        if (has_lines(oldest) && !(is_serving && oldest->commit.in_flight)) {
            commit_lines(oldest, NULL, NULL);
        }
    }
}

static bool is_log_with_lines(const struct memfile *file)
{
    return !file->inode->dead && deferred_create_is_log(file) && draft_lines_len(&file->draft) > 0;
}

bool append_writeback_has_lines(const struct core *core)
{
    list_for_each (l, &core->appenders) {
        if (has_lines(list_entry(l, struct handle, writeback.link))) {
            return true;
        }
    }
    list_for_each (l, &core->creates->files) {
        const struct memfile *file = list_entry(l, struct memfile, link);
        if (!file->create || is_log_with_lines(file)) {
            /* Files with a pending create come first in the list, so the search can stop here. */
            return file->create != NULL;
        }
    }
    return false;
}

struct flush {
    struct core *core;
    /* The number of creates or saves in flight, plus one while they are being started. */
    unsigned pending;
    void (*done)(void *arg);
    void *arg;
};

static void on_lines_flushed(void *arg, int rc)
{
    struct flush *f = arg;
    (void)rc;
    if (--f->pending == 0) {
        f->done(f->arg);
        free(f);
    }
}

/* Once all creates have finished, stores the lines that were appended through open handles. The
 * creates must come first, because a create can hand a new file's unstored lines to its writer's
 * handle. */
static void on_log_created(void *arg, int rc)
{
    struct flush *f = arg;
    (void)rc;
    if (--f->pending > 0) {
        return;
    }
    f->pending = 1;
    list_for_each_safe (l, next, &f->core->appenders) {
        struct handle *h = list_entry(l, struct handle, writeback.link);
        if (has_lines(h)) {
            f->pending++;
            commit_lines(h, on_lines_flushed, f);
        }
    }
    on_lines_flushed(f, ZOK);
}

void append_writeback_flush(struct core *core, void (*done)(void *arg), void *arg)
{
    struct flush *f = xmalloc(sizeof(*f));
    *f = (struct flush){ .core = core, .pending = 1, .done = done, .arg = arg };
    list_for_each_safe (l, next, &core->creates->files) {
        const struct memfile *file = list_entry(l, struct memfile, link);
        if (!file->create) {
            break;
        }
        if (is_log_with_lines(file)) {
            f->pending++;
            deferred_create_store_log(core, file, on_log_created, f);
        }
    }
    on_log_created(f, ZOK);
}

static void do_due(struct core *core)
{
    if (core->session.is_connected) {
        core->compat->start_due(core);
        deferred_create_start_due(core);
        append_writeback_run(core);
    }
}

static void on_queried(void *arg, const struct proc_query *p)
{
    struct core *core = arg;
    if (!p->found) {
        core->compat->note_exit(core, p->thread);
    }
    if (--core->writeback->queries == 0) {
        do_due(core);
    }
}

void writeback_timer_query(struct core *core, pid_t thread)
{
    struct writeback_timer *c = core->writeback;
    if (c->last != thread) {
        c->last = thread;
        c->queries++;
        action_proc_query(core,
                          (struct proc_query){ .kind = PROC_QUERY_IS_ALIVE, .thread = thread },
                          on_queried, core);
    }
}

static void on_time(void *arg, bool is_due)
{
    struct core *core = arg;
    struct writeback_timer *c = core->writeback;
    if (!is_due || core->now.ms < c->due_ms) {
        /* This timer was cancelled, or was superseded by a timer with an earlier deadline. */
        return;
    }
    c->due_ms = INT64_MAX;
    c->last = 0;
    core->compat->query_processes(core);
    if (c->queries == 0) {
        do_due(core);
    }
}

void writeback_timer_schedule(struct core *core, int64_t delay_ms)
{
    struct writeback_timer *c = core->writeback;
    /* Each time the timer fires, it visits every in-memory file. The minimum delay therefore grows
     * with the number of those files, which limits the share of CPU time that the timer takes. */
    int64_t spacing_ms = (int64_t)(core->cache.table.memfile_count / FILES_PER_MS);
    if (delay_ms < spacing_ms) {
        delay_ms = spacing_ms;
    }
    if (core->now.ms + delay_ms < c->due_ms) {
        c->due_ms = core->now.ms + delay_ms;
        zk_request_timer(core, (int)delay_ms, on_time, core);
    }
}

void writeback_timer_drain(struct core *core)
{
    do_due(core);
    if (core->unattended_commits == 0 && !deferred_create_find_untried(core) &&
        list_is_empty(&core->creates->sent) && !core->compat->has_pending(core)) {
        core->phase = CORE_DRAINED;
        action_add(core, &(struct action){ .kind = ACTION_DRAINED });
    }
}
