/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/recheck.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/inode_fetch.h"
#include "fusefs/core/read/quiet.h"
#include "fusefs/core/step/denial_log.h"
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

void recheck_init(struct recheck *r)
{
    list_init(&r->denied);
}

static struct look *look_new(struct core *core, const struct inode *inode)
{
    struct look *look = xmalloc(sizeof(*look));
    *look = (struct look){ core, xstrdup(inode->path) };
    return look;
}

/* Frees the look. Returns the inode that is at its path now, or NULL. */
static struct inode *look_end(struct look *look)
{
    struct inode *inode = core_find_path(look->core, look->path);
    free(look->path);
    free(look);
    return inode;
}

/* ---- all znodes in turn ---------------------------------------------------------------------- */

static void on_look(void *arg, const struct zkc_result *result)
{
    struct core *core = ((struct look *)arg)->core;
    struct inode *inode = look_end(arg);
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
            struct look *look = look_new(core, inode);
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

/* ---- a Stat that was read for another purpose ------------------------------------------------ */

bool recheck_compare(struct core *core, struct inode *inode, const struct Stat *stat)
{
    if (!core->session.is_connected || !refresh_plan_has_missed(inode, stat)) {
        return false;
    }
    if (inode->value && stat->mzxid > inode->stat.mzxid) {
        core->recheck->outdated_ino = inode->ino;
        core->recheck->outdated_count++;
    }
    const struct refresh_plan plan = refresh_plan_after_stat(inode, stat, core->now.ms);
    fetch_planned(core, inode, &plan, NULL);
    return true;
}

static void on_locked_file(void *arg, const struct zkc_result *result)
{
    struct core *core = ((struct look *)arg)->core;
    struct inode *inode = look_end(arg);
    if (inode && result->rc == ZOK && recheck_compare(core, inode, result->stat)) {
        core->background->has_sent_urgent = true;
    }
}

/* An empty file is not worth the request, since it almost always serves as a mere lock. */
void recheck_before_lock(struct core *core, const struct inode *inode)
{
    if (inode->kind == INODE_FILE && inode_is_znode(inode) && watch_has_data(inode->watch) &&
        inode->stat.dataLength > 0) {
        struct look *look = look_new(core, inode);
        zk_request_exists(core, look->path, DENIAL_UNLOGGED, on_locked_file, look);
    }
}

/* ---- znodes that the mount may not read ------------------------------------------------------ */

static void start_denied_timer(struct core *core);
static void try_two_denied(void *arg, bool is_due);

/* Puts the inode at the front or the back of the queue, unless it is in the queue already. */
static void queue_denied(struct core *core, struct inode *inode, bool is_first)
{
    struct list *link = &inode_fetch_need(inode)->denied;
    if (list_is_empty(link)) {
        (is_first ? list_push_front : list_push_back)(&core->recheck->denied, link);
    }
    start_denied_timer(core);
}

static void on_denied_tried(void *arg, const struct zkc_result *result)
{
    struct core *core = ((struct look *)arg)->core;
    struct inode *inode = look_end(arg);
    if (!inode || core->phase != CORE_SERVING) {
        return;
    }
    if (result->rc != ZOK && result->rc != ZNONODE) {
        queue_denied(core, inode, false);
        return;
    }
    const struct refresh_plan plan = refresh_plan_after_denial(inode, core->now.ms);
    fetch_planned(core, inode, &plan, NULL);
    background_submit(core, BACKGROUND_IDLE, 2, try_two_denied, core);
}

/* Sends a read that needs the read permission on every server, unlike exists, and whose reply is
 * small. */
static void try_next_denied(struct core *core)
{
    enum { FLAGS = ZKC_PATIENT | ZKC_MANY | DENIAL_UNLOGGED };
    for (struct list *l; (l = list_pop_front(&core->recheck->denied)) != NULL;) {
        struct inode *inode = list_entry(l, struct inode_fetch, denied)->inode;
        inode_fetch_trim(inode);
        if (inode_is_znode(inode) && inode_is_needed(inode)) {
            struct look *look = look_new(core, inode);
            (inode->kind == INODE_DIR ? zk_request_get : zk_request_children)(
                core, look->path, FLAGS, on_denied_tried, look);
            return;
        }
    }
}

static void try_two_denied(void *arg, bool is_due)
{
    if (is_due) {
        try_next_denied(arg);
        try_next_denied(arg);
    }
}

static void on_denied_timer(void *arg, bool is_due)
{
    struct core *core = arg;
    core->recheck->has_denied_timer = false;
    if (is_due && core->session.is_connected) {
        try_next_denied(core);
    }
    if (is_due) {
        start_denied_timer(core);
    }
}

static void start_denied_timer(struct core *core)
{
    struct recheck *r = core->recheck;
    if (!r->has_denied_timer && !list_is_empty(&r->denied)) {
        r->has_denied_timer = true;
        zk_request_timer(core, RECHECK_DENIED_MS, on_denied_timer, core);
    }
}

void recheck_note_denied(struct core *core, struct inode *inode)
{
    if (core->options->recheck_time_ms > 0 && core->phase == CORE_SERVING) {
        queue_denied(core, inode, true);
    }
}
