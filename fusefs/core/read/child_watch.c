/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/child_watch.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing_delta.h"
#include "fusefs/core/tree/refresh_plan.h"
#include "fusefs/core/tree/watch_state.h"

struct renewal {
    struct core *core;
    struct inode *dir; /* holds a reference */
};

void child_watch_renew(struct core *core, struct inode *dir)
{
    static const struct refresh_plan plan = { .children = true, .children_by_delta = true };
    dir->dir.child_watch.state = CHILD_WATCH_PENDING;
    if (!MUTANT(RENEW)) {
        fetch_planned(core, dir, &plan, NULL);
    }
}

static bool is_watched_dir(const struct inode *inode)
{
    return inode->kind == INODE_DIR && watch_has_children(inode->watch);
}

void child_watch_ensure(struct core *core, struct inode *inode)
{
    if (is_watched_dir(inode) && inode->dir.child_watch.state == CHILD_WATCH_ABSENT) {
        child_watch_renew(core, inode);
    }
}

static void on_pause(void *arg, bool is_due)
{
    struct renewal *r = arg;
    struct child_watch *watch = &r->dir->dir.child_watch;
    watch->has_timer = false;
    if (is_due && is_watched_dir(r->dir) && watch->state != CHILD_WATCH_SET) {
        child_watch_renew(r->core, r->dir);
    }
    core_unref(r->core, r->dir);
    free(r);
}

bool child_watch_on_event(struct core *core, struct inode *inode)
{
    struct child_watch *watch = &inode->dir.child_watch;
    watch->events++;
    if (!is_watched_dir(inode) || !inode->dir.delta || inode->dir.delta->count > 0) {
        return true;
    }
    watch->state = CHILD_WATCH_PENDING;
    if (!watch->has_timer) {
        struct renewal *r = xmalloc(sizeof(*r));
        *r = (struct renewal){ core, inode_ref(inode) };
        watch->has_timer = true;
        zk_request_defer_read(core, REFRESH_RELIST_PAUSE_MS_MAX, on_pause, r);
    }
    return false;
}
