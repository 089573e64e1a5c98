/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/step/action.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/buf.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/core.h"

void actions_init(struct mount_actions *actions)
{
    actions->all = actions->inline_storage;
    actions->count = 0;
    actions->cap = ACTIONS_INLINE;
    actions->waiting_id = 0;
    list_init(&actions->zk_requests);
}

void mount_actions_fini(struct mount_actions *actions)
{
    for (size_t i = 0; i < actions->count; i++) {
        free(actions->all[i].text);
        free(actions->all[i].more);
    }
    if (actions->all != actions->inline_storage) {
        free(actions->all);
    }
}

void action_add(struct core *core, const struct action *take)
{
    struct mount_actions *actions = core->actions;
    zk_assert((take->report != REPORT_NEVER) == (take->done != NULL));
    if (actions->count == actions->cap) {
        struct action *all = xmalloc(2 * actions->cap * sizeof(*all));
        memcpy(all, actions->all, actions->count * sizeof(*all));
        if (actions->all != actions->inline_storage) {
            free(actions->all);
        }
        actions->all = all;
        actions->cap *= 2;
    }
    actions->all[actions->count++] = *take;
}

void action_inval_attr(struct core *core, uint64_t ino)
{
    core->stats.invalidations++;
    action_add(core, &(struct action){ .kind = ACTION_INVAL_ATTR, .ino = ino });
}

void action_free_poll(struct core *core, struct fuse_pollhandle *take_poll)
{
    if (take_poll) {
        action_add(core, &(struct action){ .kind = ACTION_FREE_POLL, .poll = take_poll });
    }
}

void action_log(struct core *core, enum log_level level, const char *module, const char *fmt, ...)
{
    struct buf line = BUF_EMPTY;
    va_list args;
    va_start(args, fmt);
    buf_vprintf(&line, fmt, args);
    va_end(args);
    action_add(core, &(struct action){ .kind = ACTION_LOG,
                                       .number = level,
                                       .module = module,
                                       .text = buf_take_str(&line) });
}

void action_log_failure(struct core *core, enum log_level level, const char *module,
                        struct failure failure, const char *fmt, ...)
{
    struct buf line = BUF_EMPTY;
    va_list args;
    va_start(args, fmt);
    buf_vprintf(&line, fmt, args);
    va_end(args);
    char *subject = buf_take_str(&line);
    action_log(core, level, module, "%s: %s; cause=%s (%s)", subject, strerror(failure.err),
               cause_name(failure.cause), cause_text(failure.cause));
    free(subject);
}

static void on_queried(struct core *core, const struct action *m, int err)
{
    (void)core;
    (void)err; /* a query has a result even if /proc cannot be read */
    m->query.done(m->arg, &m->query);
}

void action_proc_query(struct core *core, struct proc_query question,
                       void (*done)(void *arg, const struct proc_query *p), void *arg)
{
    question.done = done;
    action_add(core, &(struct action){ .kind = ACTION_PROC_QUERY,
                                       .query = question,
                                       .report = REPORT_ALWAYS,
                                       .done = on_queried,
                                       .arg = arg });
}
