/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/child_watch.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/planted.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/tree/cover.h"
#include "fusefs/core/tree/due.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/news.h"

struct renewal {
    struct core *core;
    struct inode *dir; /* referenced */
};

void child_watch_renew(struct core *core, struct inode *dir)
{
    static const struct due due = { .kids = true, .kids_by_news = true };
    dir->child_watch.state = CHILD_WATCH_PENDING;
    if (!PLANTED(RENEW)) {
        fetch_due(core, dir, &due, NULL);
    }
}

static bool is_watched_dir(const struct inode *inode)
{
    return inode->kind == INODE_DIR && cover_has_kids(inode->cover);
}

void child_watch_ensure(struct core *core, struct inode *inode)
{
    if (is_watched_dir(inode) && inode->child_watch.state == CHILD_WATCH_ABSENT) {
        child_watch_renew(core, inode);
    }
}

static void on_pause(void *arg, bool is_due)
{
    struct renewal *r = arg;
    struct child_watch *watch = &r->dir->child_watch;
    watch->has_timer = false;
    if (is_due && is_watched_dir(r->dir) && watch->state != CHILD_WATCH_SET) {
        child_watch_renew(r->core, r->dir);
    }
    core_unref(r->core, r->dir);
    free(r);
}

bool child_watch_on_event(struct core *core, struct inode *inode)
{
    struct child_watch *watch = &inode->child_watch;
    watch->events++;
    if (!is_watched_dir(inode) || !inode->news || inode->news->count > 0) {
        return true;
    }
    watch->state = CHILD_WATCH_PENDING;
    if (!watch->has_timer) {
        struct renewal *r = xmalloc(sizeof(*r));
        *r = (struct renewal){ core, inode_ref(inode) };
        watch->has_timer = true;
        ask_wake(core, DUE_RELIST_PAUSE_MS_MAX, on_pause, r);
    }
    return false;
}
