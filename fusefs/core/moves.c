/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/moves.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/buf.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/mount.h"

void moves_init(struct mount_moves *moves)
{
    moves->all = moves->at_hand;
    moves->count = 0;
    moves->cap = MOVES_AT_HAND;
    moves->waiting_id = 0;
    list_init(&moves->asks);
}

void mount_moves_fini(struct mount_moves *moves)
{
    for (size_t i = 0; i < moves->count; i++) {
        free(moves->all[i].text);
        free(moves->all[i].more);
    }
    if (moves->all != moves->at_hand) {
        free(moves->all);
    }
}

void move_add(struct core *core, const struct move *take)
{
    struct mount_moves *moves = core->moves;
    zk_assert((take->report != REPORT_NEVER) == (take->done != NULL));
    if (moves->count == moves->cap) {
        struct move *all = xmalloc(2 * moves->cap * sizeof(*all));
        memcpy(all, moves->all, moves->count * sizeof(*all));
        if (moves->all != moves->at_hand) {
            free(moves->all);
        }
        moves->all = all;
        moves->cap *= 2;
    }
    moves->all[moves->count++] = *take;
}

void move_drop_attr(struct core *core, uint64_t ino)
{
    core->stats.invalidations++;
    move_add(core, &(struct move){ .kind = MOVE_DROP_ATTR, .ino = ino });
}

void move_free_poll(struct core *core, struct fuse_pollhandle *take_poll)
{
    if (take_poll) {
        move_add(core, &(struct move){ .kind = MOVE_FREE_POLL, .poll = take_poll });
    }
}

void move_log(struct core *core, enum log_level level, const char *module, const char *fmt, ...)
{
    struct buf line = BUF_EMPTY;
    va_list args;
    va_start(args, fmt);
    buf_vprintf(&line, fmt, args);
    va_end(args);
    move_add(core, &(struct move){ .kind = MOVE_LOG,
                                   .number = level,
                                   .module = module,
                                   .text = buf_take_str(&line) });
}

static void on_peeked(struct core *core, const struct move *m, int err)
{
    (void)core;
    (void)err; /* what cannot be seen has an answer, too */
    m->peek.done(m->arg, &m->peek);
}

void move_peek(struct core *core, struct peek question,
               void (*done)(void *arg, const struct peek *p), void *arg)
{
    question.done = done;
    move_add(core, &(struct move){ .kind = MOVE_PEEK,
                                   .peek = question,
                                   .report = REPORT_ALWAYS,
                                   .done = on_peeked,
                                   .arg = arg });
}
