/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/unwatch.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

enum { REST_MS = 1000, PAUSE_MS = 20, AT_ONCE = 256 };

static void free_all(struct core *core, struct list *dropped)
{
    for (struct list *l = list_pop_front(dropped); l; l = list_pop_front(dropped)) {
        dropped_watch_free(&core->cache.table, list_entry(l, struct dropped_watch, link));
    }
}

void unwatch_init(struct unwatch *u)
{
    list_init(&u->rested);
}

void unwatch_fini(struct core *core)
{
    free_all(core, &core->unwatch->rested);
}

void unwatch_new_session(struct core *core)
{
    free_all(core, &core->cache.table.dropped);
    free_all(core, &core->unwatch->rested);
}

struct removal {
    struct core *core;
    struct dropped_watch *dropped; /* owned; the watches that are being removed */
};

static void on_removed(void *arg, const struct zkc_result *result)
{
    struct removal *r = arg;
    struct core *core = r->core;
    struct unwatch *u = core->unwatch;
    struct dropped_watch *d = r->dropped;
    free(r);
    u->in_flight--;
    if (in_doubt_is_unknown(result->rc) || result->rc == ZTHROTTLEDOP) {
        list_push_back(&u->rested, &d->link);
        return;
    }
    const struct inode *inode = core_find_path(core, d->path);
    if (inode && d->data && watch_has_data(inode->watch)) {
        refetch_on_watch(core, ZOO_CHANGED_EVENT, d->path);
    }
    if (inode && d->children && watch_has_children(inode->watch)) {
        refetch_on_watch(core, ZOO_CHILD_EVENT, d->path);
    }
    dropped_watch_free(&core->cache.table, d);
}

/* Removes from the server the watches of an inode that has left the cache. The watches are kept if
 * the path has a new inode by now. They are also kept if the path is an entry in a lock's queue,
 * because the lock code watches those entries. */
static void remove_unneeded(struct core *core, struct dropped_watch *take)
{
    struct inode *inode = core_find_path(core, take->path);
    struct lock_entry entry;
    if (inode || lock_name_parse(name_base(take->path), &entry)) {
        if (inode && take->tree) {
            /* The path's new inode inherits the recursive watch. */
            inode_need_tree_watch(inode)->is_requested = true;
        }
        if (inode && take->children && !watch_has_children(inode->watch)) {
            watch_state_step(&inode->watch, WATCH_CHILDREN_DROPPED);
        }
        dropped_watch_free(&core->cache.table, take);
        return;
    }
    struct removal *r = xmalloc(sizeof(*r));
    *r = (struct removal){ core, take };
    bool has_own = take->data || take->children;
    core->unwatch->in_flight++;
    if (take->tree) {
        zk_request_unwatch_tree(core, take->path, has_own ? NULL : on_removed, r);
    }
    if (has_own) {
        zk_request_unwatch(core, take->path, take->data, take->children, on_removed, r);
    }
}

static void on_tick(void *arg, bool is_due)
{
    struct core *core = arg;
    struct unwatch *u = core->unwatch;
    if (!is_due) {
        return;
    }
    if (MUTANT(UNWATCH)) {
        free_all(core, &u->rested);
    } else if (u->in_flight == 0 && core->session.is_connected) {
        while (u->in_flight < AT_ONCE && !list_is_empty(&u->rested) &&
               background_has_room(core, BACKGROUND_IDLE)) {
            remove_unneeded(core,
                            list_entry(list_take_front(&u->rested), struct dropped_watch, link));
        }
    }
    bool is_done = list_is_empty(&u->rested);
    if (is_done) {
        list_move_all(&core->cache.table.dropped, &u->rested);
    }
    zk_request_timer(core, is_done ? REST_MS : PAUSE_MS, on_tick, core);
}

void unwatch_start(struct core *core)
{
    zk_request_timer(core, REST_MS, on_tick, core);
}
