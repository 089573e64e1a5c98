/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notify/poll.h"

#include <poll.h>
#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/tree/inode.h"

enum { REPORTS_MAX = 2 };

/* After every other state. */
#define STATE_GONE INT64_MAX

struct handle_poll *poll_need_part(struct handle *h)
{
    if (!h->poll) {
        h->poll = xcalloc(1, sizeof(*h->poll));
    }
    return h->poll;
}

void poll_free_part(struct handle *h)
{
    if (h->poll) {
        action_free_poll(h->core, h->poll->waiter);
        free(h->poll);
        h->poll = NULL;
    }
}

/* Returns what grows when the file changes. */
static int64_t state_of(const struct core *core, struct inode *inode)
{
    if (inode->kind == INODE_CONTROL_SESSION) {
        return core->session_changes;
    }
    if (inode->kind == INODE_CONTROL_MADE) {
        return handle_find(inode, handle_is_lost) ? STATE_GONE : 0;
    }
    if (inode->kind == INODE_FILE || inode->kind == INODE_CONTROL_DATA) {
        const struct inode *node = inode_owner(inode);
        return node->dead ? STATE_GONE : node->stat.mzxid;
    }
    return 0;
}

void poll_mark_seen(struct handle *h)
{
    h->reader.seen = state_of(h->core, h->inode);
}

static bool has_news(const struct handle *h)
{
    int64_t told = h->inode->open->poll_state;
    bool is_own = h->is_writable && h->value && h->value->mzxid >= told;
    /* Nothing new could be read yet: the notification that moves it on will wake it. */
    bool is_early = told != STATE_GONE && page_cache_is_stale(h);
    return told > h->reader.seen && !is_own && !is_early;
}

unsigned poll_report(struct handle *h)
{
    if (!has_news(h)) {
        return 0;
    }
    if (h->cached && ++h->cached->poll_reports >= REPORTS_MAX) {
        h->reader.seen = h->inode->open->poll_state;
        h->cached->poll_reports = 0;
    }
    return POLLPRI | (h->inode->open->poll_state == STATE_GONE ? POLLERR : 0);
}

void poll_wake(struct core *core, struct inode *inode)
{
    if (!inode->open) {
        return;
    }
    inode->open->poll_state = state_of(core, inode);
    dirty_note(&inode->dirty);
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->poll && h->poll->waiter && has_news(h)) {
            action_add(core, &(struct action){ .kind = ACTION_WAKE_POLL, .poll = h->poll->waiter });
            h->poll->waiter = NULL;
        }
    }
}

static void wake_if_made(struct hlink *link, void *arg)
{
    struct handle *h = list_entry(link, struct handle, by_fh);
    if (h->inode->kind == INODE_CONTROL_MADE) {
        poll_wake(arg, h->inode);
    }
}

void poll_wake_made(struct core *core)
{
    struct htable_walk walk;
    htable_walk_begin(&core->files, &walk);
    while (htable_walk_step(&core->files, &walk, wake_if_made, core)) {
    }
}
