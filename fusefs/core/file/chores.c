/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/chores.h"

#include "common/list.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/added.h"
#include "fusefs/core/file/away.h"
#include "fusefs/core/file/birth.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"

void chores_init(struct chores *c)
{
    c->due_ms = INT64_MAX;
}

static void do_due(struct core *core)
{
    if (core->session.is_connected) {
        away_settle_due(core);
        birth_start_due(core);
        added_store_due(core);
    }
}

static void on_peeked(void *arg, const struct peek *p)
{
    struct core *core = arg;
    if (!p->found) {
        away_note_ended(core, p->thread);
        birth_note_ended(core, p->thread);
    }
    if (--core->chores.peeks == 0) {
        do_due(core);
    }
}

void chores_peek(struct core *core, pid_t thread)
{
    struct chores *c = &core->chores;
    if (c->last != thread) {
        c->last = thread;
        c->peeks++;
        move_peek(core, (struct peek){ .kind = PEEK_IS_ALIVE, .thread = thread }, on_peeked, core);
    }
}

static void on_time(void *arg, bool is_due)
{
    struct core *core = arg;
    struct chores *c = &core->chores;
    if (!is_due || core->now.ms < c->due_ms) {
        return; /* an earlier timer has taken the place of this one */
    }
    c->due_ms = INT64_MAX;
    c->last = 0;
    away_peek(core);
    birth_peek(core);
    if (c->peeks == 0) {
        do_due(core);
    }
}

void chores_wake(struct core *core, int64_t delay_ms)
{
    struct chores *c = &core->chores;
    if (core->now.ms + delay_ms < c->due_ms) {
        c->due_ms = core->now.ms + delay_ms;
        ask_wake(core, (int)delay_ms, on_time, core);
    }
}

void chores_finish(struct core *core)
{
    do_due(core);
    if (!birth_find_untried(core) && core->births.in_flight == 0 &&
        list_is_empty(&core->aways.all)) {
        core->phase = CORE_SETTLED;
        move_add(core, &(struct move){ .kind = MOVE_SETTLED });
    }
}
