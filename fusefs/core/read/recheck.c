/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/recheck.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/quiet.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/refresh_plan.h"
#include "fusefs/options/options.h"

/* The maximum number of inodes that one round of periodic checks visits, including inodes that need
 * no check. */
enum { PASSED_MOST = 10 * RECHECK_MOST };

/* The callback argument of a periodic check of one znode. It holds the path instead of the inode,
 * so that the check does not keep the inode in the cache. */
struct look {
    struct core *core;
    char *path; /* owned; the path of the znode that is being checked */
};

static void on_look(void *arg, const struct zkc_result *result)
{
    struct look *look = arg;
    struct core *core = look->core;
    struct inode *inode = core_find_path(core, look->path);
    free(look->path);
    free(look);
    if (inode && fetch_is_answer(result->rc)) {
        const struct refresh_plan plan =
            refresh_plan_after_stat(inode, result->rc == ZOK ? result->stat : NULL, core->now.ms);
        fetch_planned(core, inode, &plan, NULL);
    }
}

/* Requests the Stat of the next znodes to check. Continues after the inode at which the last round
 * stopped, and wraps around at the end of the list. */
static void look_at_next(struct core *core)
{
    struct recheck *r = core->recheck;
    struct list *all = &core->cache.table.all;
    struct list *l = r->last ? &r->last->all : all;
    int looks = 0;
    size_t passed = 0;
    for (; passed < core->cache.table.count && passed < PASSED_MOST && looks < RECHECK_MOST;
         passed++) {
        l = l->next == all ? all->next : l->next;
        const struct inode *inode = list_entry(l, struct inode, all);
        bool is_skipped = quiet_skips(inode) && !watch_has_data(inode->watch);
        if (inode_is_znode(inode) && inode_is_needed(inode) && !is_skipped) {
            struct look *look = xmalloc(sizeof(*look));
            *look = (struct look){ core, xstrdup(inode->path) };
            zk_request_exists(core, look->path, ZKC_PATIENT | ZKC_MANY, on_look, look);
            looks++;
        }
    }
    /* If this round of checks has visited every inode, do not remember where it stopped. Every
     * later round would stop at the same inode, and the reference would keep that inode and its
     * watches forever. */
    bool was_all = passed == core->cache.table.count;
    struct inode *last = was_all ? NULL : inode_ref(list_entry(l, struct inode, all));
    core_unref(core, r->last);
    r->last = last;
}

static void on_turn(void *arg, bool is_due)
{
    if (is_due) {
        look_at_next(arg);
        recheck_start(arg);
    }
}

static void on_round(void *arg, bool is_due)
{
    struct core *core = arg;
    if (is_due && core->session.is_connected) {
        background_submit(core, BACKGROUND_IDLE, RECHECK_MOST, on_turn, core);
    } else if (is_due) {
        recheck_start(core);
    }
}

void recheck_start(struct core *core)
{
    if (core->options->recheck_time_ms > 0) {
        zk_request_timer(core, core->options->recheck_time_ms, on_round, core);
    }
}
