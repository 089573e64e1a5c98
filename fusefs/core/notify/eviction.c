/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notify/eviction.h"

#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/try_alloc.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/core.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"

/* The number of inodes that eviction examines in one call of mount_step. */
enum { SLICE = 1000 };

/* The heap is trimmed TRIM_DELAY_MS after closed files have freed at least TRIM_BYTES, or after the
 * cache has lost a quarter of its znodes, provided that it has lost at least TRIM_ZNODES. */
enum { TRIM_BYTES = 16 << 20, TRIM_ZNODES = 2000, TRIM_DELAY_MS = 1000 };

/* The approximate size of one znode's record in the takeover state. */
enum { RECORD_BYTES = 100 };

void eviction_start(struct core *core)
{
    int pause_ms = core->options->idle_time_ms;
    core->eviction->phase = EVICTION_RESTING;
    core->eviction->due_ms = pause_ms > 0 ? core->now.ms + pause_ms : INT64_MAX;
}

void eviction_stop(struct core *core)
{
    free(core->eviction->held);
    *core->eviction = (struct eviction){ .due_ms = INT64_MAX };
}

static bool hold(struct eviction *i, struct inode *inode);

/* Releases the next batch of the inode references that the previous eviction round has taken.
 * Returns true when all of them have been released. */
static bool release_some(struct core *core, struct eviction *i)
{
    for (size_t end = i->next + SLICE; i->next < i->old_count && i->next < end; i->next++) {
        struct inode *inode = i->held[i->next];
        bool stays = !i->is_full && !inode->dead && !refetch_is_busy(inode);
        if (stays && inode->eviction_holds == 1) {
            hold(i, inode);
        }
        inode->eviction_holds--;
        core_unref(core, inode);
    }
    if (i->next < i->old_count) {
        return false;
    }
    i->count -= i->old_count;
    if (i->count > 0) {
        memmove(i->held, i->held + i->old_count, i->count * sizeof(struct inode *));
    }
    i->next = i->old_count = 0;
    return true;
}

/* Takes a reference to the inode, so that it stays cached until the next eviction round. Returns
 * false if memory is short. The znode may then be evicted early, and is read again when it is
 * needed. */
static bool hold(struct eviction *i, struct inode *inode)
{
    if (i->count == i->cap) {
        size_t cap = i->cap ? 2 * i->cap : SLICE;
        struct inode **held = try_realloc(i->held, cap * sizeof(struct inode *));
        if (!held) {
            return false;
        }
        i->held = held;
        i->cap = cap;
    }
    i->held[i->count++] = inode_ref(inode);
    inode->eviction_holds++;
    return true;
}

/* Keeps the most recently used files in the cache, so that they can be read without a server. It
 * skips files that were never shown to the kernel, since those have only been read ahead. */
static void hold_recent(struct core *core, struct eviction *i)
{
    struct list *lru = &core->cache.table.lru;
    size_t end = i->count + EVICTION_KNOWN_MAX;
    for (struct list *l = lru->prev; l != lru && i->count < end; l = l->prev) {
        struct inode *inode = list_entry(l, struct inode, lru);
        bool stays = inode->kernel.was_shown && !inode->dead && !refetch_is_busy(inode);
        if (stays && !hold(i, inode)) {
            break;
        }
    }
}

/* Takes references to the next batch of znodes that the kernel knows. Returns true when the walk
 * over all inodes has ended. */
static bool hold_some(struct core *core, struct eviction *i)
{
    struct list *all = &core->cache.table.all;
    struct list *l = i->last ? i->last->all.next : all->next;
    bool is_done = false;
    for (int n = 0; n < SLICE && l != all && !is_done; n++, l = l->next) {
        struct inode *inode = list_entry(l, struct inode, all);
        bool is_used =
            inode->nlookup > 0 && inode_is_znode(inode) && !inode->dead && !refetch_is_busy(inode);
        is_done = is_used && inode->eviction_holds == 0 && !hold(i, inode);
    }
    struct inode *last =
        is_done || l == all ? NULL : inode_ref(list_entry(l->prev, struct inode, all));
    core_unref(core, i->last);
    i->last = last;
    return !last;
}

static void on_shrunk(struct core *core, const struct action *m, int err)
{
    (void)m;
    core->notifications->is_helper_busy = false;
    action_log(core, LOG_DEBUG, "idle", "%zu znodes held, names dropped by the kernel: %s",
               core->eviction->count, err ? strerror(-err) : "done");
}

void eviction_run(struct core *core)
{
    struct eviction *i = core->eviction;
    if (core->now.ms < i->due_ms) {
        return;
    }
    if (i->phase == EVICTION_RESTING && core->session.is_connected) {
        i->phase = EVICTION_RELEASING;
        i->old_count = i->count;
        i->is_full = core->cache.table.count > EVICTION_KNOWN_MAX;
        /* Protect the recently used files only if this eviction round can remove idle files, which
         * requires a full cache and references from the previous round. */
        if (i->old_count > 0 && i->is_full) {
            hold_recent(core, i);
        }
    } else if (i->phase == EVICTION_RESTING) {
        /* Skip this eviction round, because programs can read only from the cache while the mount
         * is disconnected. */
        eviction_start(core);
    } else if (i->phase == EVICTION_RELEASING && release_some(core, i)) {
        i->phase = EVICTION_HOLDING;
        if (core->cache.table.count <= EVICTION_KNOWN_MAX && !core->refetch->has_busy) {
            eviction_start(core);
        }
        core->refetch->has_busy = false;
    } else if (i->phase == EVICTION_HOLDING && hold_some(core, i)) {
        core->notifications->is_helper_busy = true;
        action_add(core, &(struct action){
                             .kind = ACTION_SHRINK, .report = REPORT_ALWAYS, .done = on_shrunk });
        eviction_start(core);
    }
}

/* Returns the number of znodes that use memory. A znode whose inode has been freed still counts
 * until its watches have been removed, because libzookeeper's records of those watches lie in the
 * same pages as the inodes and keep the pages from being returned. */
static size_t count_znodes(const struct core *core)
{
    return core->cache.table.count + core->cache.table.dropped_count;
}

/* Updates the peak number of znodes, and returns how far the cache is now below that peak. */
static size_t count_lost_znodes(struct core *core)
{
    struct eviction *i = core->eviction;
    size_t znodes = count_znodes(core);
    i->peak_znodes = znodes > i->peak_znodes ? znodes : i->peak_znodes;
    return i->peak_znodes - znodes;
}

static void on_trim_due(void *arg, bool is_due)
{
    struct core *core = arg;
    size_t freed = core->cache.table.freed_bytes + count_lost_znodes(core) * RECORD_BYTES;
    core->eviction->has_trim_timer = false;
    if (is_due) {
        action_add(core, &(struct action){ .kind = ACTION_TRIM, .number = freed });
    }
    core->cache.table.freed_bytes = 0;
    core->eviction->peak_znodes = count_znodes(core);
}

void eviction_trim(struct core *core)
{
    struct eviction *i = core->eviction;
    size_t lost = count_lost_znodes(core);
    bool has_shrunk = lost >= TRIM_ZNODES && lost >= i->peak_znodes / 4;
    if ((has_shrunk || core->cache.table.freed_bytes >= TRIM_BYTES) && !i->has_trim_timer) {
        i->has_trim_timer = true;
        zk_request_timer(core, TRIM_DELAY_MS, on_trim_due, core);
    }
}
