/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notice/head_start.h"

#include <errno.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/event_kind.h"
#include "fusefs/core/base/planted.h"
#include "fusefs/core/core.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/notice/helper_view.h"
#include "fusefs/core/notice/notice.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"

/* The longest that an open is held. The file system has a writer meanwhile. */
enum { HOLD_MS = 5 };

/* Whether new bytes of the file would be told next, as a change, and concern no open file. */
static bool is_of_use(const struct core *core, const struct inode *inode)
{
    /* The view outlasts a call that has timed out, and that may still come. */
    bool is_teller_free = !notice_oldest(core) && core->view.node.count == 0;
    bool may_be_move =
        core->renames.reads > 0 || core->options->announce == FUSEFS_ANNOUNCE_MOVED_TO;
    bool is_watchable = inode->kind == INODE_FILE && !inode->dead &&
                        (notice_is_known(inode) || notice_is_known(inode->parent));
    return core->phase == CORE_SERVING && is_teller_free && !may_be_move && is_watchable &&
           list_is_empty(&inode->handles);
}

static void end(struct core *core)
{
    struct head_start *h = &core->head_start;
    inode_reap_successor(&core->cache.table, h->inode);
    core_unref(core, h->inode);
    h->state = HEAD_START_NONE;
    h->inode = NULL;
    h->notice = NULL;
}

void head_start_offer(struct core *core, struct inode *inode)
{
    struct head_start *h = &core->head_start;
    /* An ordinary user's helper has no copy of the mount, and would keep it from being unmounted. */
    if (core->is_privileged && h->state == HEAD_START_NONE && is_of_use(core, inode)) {
        h->state = HEAD_START_DUE;
        h->inode = inode_ref(inode);
    }
}

static void on_returned(struct core *core, const struct move *m, int err)
{
    struct head_start *h = &core->head_start;
    (void)m;
    reply_err(&h->open, ECANCELED); /* if the call has timed out */
    head_start_note_opened(core);
    core->stats.head_starts++;
    core->stats.head_starts_refused += !h->notice;
    if (h->notice) {
        tell_after_event(core, h->notice, err);
    } else if (err != -ETIMEDOUT) {
        helper_view_clear(core);
    }
    end(core);
}

void head_start_run(struct core *core)
{
    struct head_start *h = &core->head_start;
    if (h->state != HEAD_START_DUE) {
        return;
    }
    if (!is_of_use(core, h->inode) || !helper_view_set(core, h->inode, NULL, false)) {
        end(core);
        return;
    }
    h->state = HEAD_START_WAITING;
    move_add(core, &(struct move){ .kind = MOVE_RAISE,
                                   .number = EVENT_FILE_CHANGED,
                                   .text = xstrdup(h->inode->path + 1),
                                   .report = REPORT_ALWAYS,
                                   .done = on_returned });
}

void head_start_stop(struct core *core)
{
    if (core->head_start.state == HEAD_START_DUE) {
        end(core);
    }
}

/* ---- the open ---------------------------------------------------------------------------------------------------------- */

bool head_start_is_waiting(const struct core *core)
{
    return core->head_start.state == HEAD_START_WAITING && !PLANTED(AHEAD);
}

void head_start_hold(struct request *r, uint64_t ino, const struct fuse_file_info *file)
{
    struct head_start *h = &r->core->head_start;
    if (ino != h->inode->ino || request_is_open(&h->open)) {
        reply_err(r, ECANCELED);
        return;
    }
    h->file = *file;
    h->until_ms = r->core->now.ms + HOLD_MS;
    request_keep_at(r, &h->open, REQUEST_STANDS);
}

/* Lets the open go on, which drops the file's pages before anybody hears of it. */
static void grant(struct core *core, struct notice *n)
{
    struct head_start *h = &core->head_start;
    h->state = HEAD_START_GRANTED;
    h->notice = n;
    h->drops_pages = true;
    h->file.keep_cache = 0;
    move_drop_attr(core, h->inode->ino);
    reply_with(&h->open, &(struct move){ .kind = MOVE_REPLY_OPEN, .file = h->file });
}

static void on_timer(void *arg, bool is_due)
{
    struct head_start *h = arg;
    h->is_timed = false;
    h->until_ms = is_due ? h->until_ms : 0;
}

void head_start_decide(struct core *core)
{
    struct head_start *h = &core->head_start;
    if (!request_is_open(&h->open)) {
        return;
    }
    struct notice *n = notice_oldest(core);
    if (n && n->inode == h->inode && tell_begin_as_change(core, n)) {
        grant(core, n);
    } else if (n || core->now.ms >= h->until_ms) {
        reply_err(&h->open, ECANCELED);
    } else if (!h->is_timed) {
        h->is_timed = true;
        ask_wake(core, (int)(h->until_ms - core->now.ms), on_timer, h);
    }
}

void head_start_note_opened(struct core *core)
{
    struct head_start *h = &core->head_start;
    if (h->drops_pages) {
        h->drops_pages = false;
        notice_note_dropped(h->inode);
    }
}
