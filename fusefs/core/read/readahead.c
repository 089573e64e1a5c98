/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/readahead.h"

#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/watch_state.h"

/* Names read in one burst, and how near its end the next one starts. */
enum { BURST_NAMES = 256, MARGIN_NAMES = 128 };

/* How long after the last burst all is let go, at least. It would keep its directory watched. */
enum { HOLD_MS = 2000 };

_Static_assert(READAHEAD_HELD >= 2 * BURST_NAMES + MARGIN_NAMES, "what is ahead must stay held");

static void on_time(void *arg, bool is_due)
{
    struct core *core = arg;
    struct readahead *r = &core->readahead;
    r->is_timed = is_due && r->is_in_use;
    r->is_in_use = false;
    if (r->is_timed) {
        zk_request_timer(core, HOLD_MS, on_time, core);
        return;
    }
    for (size_t i = 0; i < READAHEAD_HELD; i++) {
        core_unref(core, r->held[i]);
        r->held[i] = NULL;
    }
}

/* Holds what is read ahead, in place of the oldest. */
static void hold(struct core *core, struct inode *inode)
{
    struct readahead *r = &core->readahead;
    struct inode *oldest = r->held[r->next];
    r->held[r->next] = inode_ref(inode);
    r->next = (r->next + 1) % READAHEAD_HELD;
    core_unref(core, oldest);
    r->is_in_use = true;
    if (!r->is_timed) {
        r->is_timed = true;
        zk_request_timer(core, HOLD_MS, on_time, core);
    }
}

/* Where the next burst starts and ends; false: none is due. */
static bool plan_burst(struct inode *dir, const char *name, size_t *start, size_t *end)
{
    if (!watch_has_too_many(dir->watch) || !dir->dir.listing) {
        return false;
    }
    size_t at = listing_index(dir->dir.listing, name);
    bool is_sequential = at == dir->readahead.last_looked_up + 1;
    dir->readahead.last_looked_up = at;
    if (!is_sequential) {
        dir->readahead.end = 0;
        return false;
    }
    if (dir->readahead.end > at + MARGIN_NAMES) {
        return false;
    }
    *start = dir->readahead.end > at ? dir->readahead.end : at + 1;
    *end = *start + BURST_NAMES;
    if (*end > dir->dir.listing->count) {
        *end = dir->dir.listing->count;
    }
    dir->readahead.end = *start + BURST_NAMES;
    return *start < *end;
}

void readahead_note_lookup(struct core *core, struct inode *dir, const char *name)
{
    struct inode *wanted[BURST_NAMES];
    size_t count = 0;
    size_t start = 0;
    size_t end = 0;
    if (!dir->dead && plan_burst(dir, name, &start, &end)) {
        for (size_t i = start; i < end; i++) {
            struct inode *child =
                inode_get_child(&core->cache.table, dir, dir->dir.listing->names[i], INODE_UNKNOWN);
            if (!child->stat_known) {
                hold(core, child);
                wanted[count++] = child;
            }
        }
    }
    if (count > 0) {
        fetch_inodes(core, wanted, count, NULL, NULL); /* what fails is read when it is looked up */
    }
}
