/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/refresh_plan.h"

#include "fusefs/core/base/mutant.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/listing_delta.h"

/* Before a directory is listed again, the mount pauses for 1 ms per this many entries; see
 * relist_delay. */
enum { RELIST_NAMES_PER_MS = 50 };

static const struct refresh_plan nothing;

struct refresh_plan refresh_plan_at_first(const struct inode *inode)
{
    /* The cached permissions are not trusted unless the znode's Stat is known too. The Stat is
     * unknown if the server has so far denied access to it. */
    bool has_perms = inode->perms_known && inode->stat_known;
    return (struct refresh_plan){
        .value = true,
        .children = inode->kind != INODE_FILE || !cache_watches_children(inode),
        .perms = !has_perms,
    };
}

struct refresh_plan refresh_plan_after_answer(const struct inode *inode)
{
    /* An event cannot be raised until the data shows whether the znode is a file or a directory. */
    bool delays_event = inode->kind == INODE_UNKNOWN && !inode->dead &&
                        (inode->unreported.create || inode->unreported.data);
    if (!inode_is_needed(inode) && !delays_event) {
        return nothing;
    }
    return (struct refresh_plan){
        .value = inode->kind == INODE_UNKNOWN,
        .children = inode->kind != INODE_DIR && !cache_watches_children(inode),
    };
}

/* Returns true if the znode's data must be read. The data is needed if it decides whether the znode
 * is shown as a file or as a directory. It is also needed if a program has the file open. */
static bool needs_value(const struct inode *inode)
{
    bool may_become_file =
        inode->kind == INODE_DIR && inode->stat.cversion == 0 && inode->stat.numChildren == 0;
    return inode->kind == INODE_UNKNOWN || may_become_file || inode_is_open(inode);
}

bool refresh_plan_wants_value(const struct inode *inode)
{
    return needs_value(inode) ||
           (inode->nlookup > 0 && inode->stat.dataLength <= REFRESH_EAGER_BYTES);
}

/* Returns the read that renews a znode's data watch after the watch is gone. It reads the data if
 * that is worthwhile, and otherwise only the Stat. */
static struct refresh_plan refresh(const struct inode *inode)
{
    bool value = refresh_plan_wants_value(inode);
    return (struct refresh_plan){ .value = value, .stat = !value };
}

/* ---- changes made through this mount --------------------------------------------------------- */

static bool is_own_run(const struct inode *changed, int64_t now_ms)
{
    return inode_local(changed)->changed_ms > 0 &&
           now_ms - inode_local(changed)->changed_ms < REFRESH_RUN_MS;
}

bool refresh_plan_note_own_change(struct inode *inode, int64_t now_ms)
{
    bool is_run = is_own_run(inode, now_ms);
    inode_need_local(inode)->changed_ms = now_ms;
    return is_run;
}

/* The plan is empty if the znode is no longer needed, or if another read has already set its
 * watches again. */
struct refresh_plan refresh_plan_after_own_change(const struct inode *inode)
{
    struct refresh_plan plan = nothing;
    if (inode_local(inode)->writing > 0 || !inode_is_znode(inode) || !inode_is_needed(inode)) {
        return plan;
    }
    if (!watch_has_data(inode->watch)) {
        plan = refresh(inode);
    }
    plan.children = inode->kind == INODE_FILE && !cache_watches_children(inode);
    return plan;
}

/* ---- watches --------------------------------------------------------------------------------- */

/*
 * Returns how many milliseconds to wait before listing the directory again. A child watch fires
 * only once and does not name the changed entry, so each change costs a full listing. The first
 * change is read at once, but further listings are spaced out in three cases:
 *
 * A large directory gets a pause that grows with its number of entries (RELIST_NAMES_PER_MS).
 *
 * A directory whose changes come from taking and releasing its lock gets the longest pause, because
 * only the clients in the lock's queue need to see each change.
 *
 * A directory in which this mount creates or deletes files in quick succession is listed at most
 * once per REFRESH_RUN_MS. The mount already knows those names, and each create or delete would
 * otherwise wait for a listing.
 */
static int relist_delay(const struct inode *dir, int64_t now_ms)
{
    bool is_told = listing_delta_is_complete(dir->dir.delta);
    size_t count = dir->dir.listing && !is_told ? dir->dir.listing->count : 0;
    int64_t pause_ms = (int64_t)(count / RELIST_NAMES_PER_MS);
    bool is_lock_traffic = dir->dir.listing && dir->dir.listing->is_lock_traffic && !is_told;
    if (is_lock_traffic || pause_ms > REFRESH_RELIST_PAUSE_MS_MAX) {
        pause_ms = REFRESH_RELIST_PAUSE_MS_MAX;
    }
    if (is_own_run(dir, now_ms) && pause_ms < REFRESH_RUN_MS) {
        pause_ms = REFRESH_RUN_MS;
    }
    int64_t since_ms = now_ms - dir->dir.listed_ms;
    return since_ms < pause_ms ? (int)(pause_ms - since_ms) : 0;
}

/* Returns true if the watch event was presumably caused by a write or delete that this mount has in
 * flight. Such an event can be ignored. If another client caused the event after all, the code that
 * sent the write or delete rereads the znode. */
static bool is_own(const struct inode *inode, enum refresh_trigger trigger)
{
    return (trigger == REFRESH_DATA_SET && inode_local(inode)->writing > 0) ||
           (trigger == REFRESH_DELETED && inode_local(inode)->deleting > 0);
}

struct refresh_plan refresh_plan_relist(const struct inode *dir, int64_t now_ms)
{
    int delay_ms = relist_delay(dir, now_ms);
    return (struct refresh_plan){ .children = true,
                                  .children_by_delta = listing_delta_is_complete(dir->dir.delta),
                                  .is_of_names = delay_ms == 0,
                                  .children_delay_ms = delay_ms };
}

struct refresh_plan refresh_plan_after_watch(struct inode *inode, enum refresh_trigger trigger,
                                             int64_t now_ms)
{
    static const enum watch_state_event events[] = { [REFRESH_DATA_SET] = WATCH_DATA_FIRED,
                                                     [REFRESH_CHILDREN_CHANGED] =
                                                         WATCH_CHILDREN_FIRED,
                                                     [REFRESH_DELETED] = WATCH_ALL_FIRED,
                                                     [REFRESH_CREATED] = WATCH_ALL_FIRED };
    enum watch_action action = watch_state_step(&inode->watch, events[trigger]);
    if (trigger != REFRESH_CHILDREN_CHANGED) {
        inode->end.is_event_late = trigger == REFRESH_DELETED && inode->parent &&
                                   !watch_has_children(inode->parent->watch);
    }
    bool is_missed = (MUTANT(NAMES) && action == WATCH_READ_CHILDREN) ||
                     (MUTANT(WATCH) && trigger == REFRESH_DATA_SET);
    if (action == WATCH_NO_ACTION || !inode_is_znode(inode) || !inode_is_needed(inode) ||
        is_own(inode, trigger) || is_missed) {
        return nothing;
    }
    if (action == WATCH_READ_CHILDREN) {
        return refresh_plan_relist(inode, now_ms);
    }
    /* An event that says that the znode was deleted or created is never trusted by itself. The
     * mount first confirms it by reading the znode. */
    bool is_root_back = trigger == REFRESH_CREATED && !inode->parent;
    struct refresh_plan plan =
        trigger == REFRESH_DATA_SET
            ? refresh(inode)
            : (struct refresh_plan){ .value = true, .children = is_root_back };
    plan.leads_on = true;
    return plan;
}

struct refresh_plan refresh_plan_after_stat(struct inode *inode, const struct Stat *now,
                                            int64_t now_ms)
{
    const struct Stat *known = &inode->stat;
    bool is_watched = watch_has_data(inode->watch);
    struct refresh_plan plan = nothing;
    if (inode->dead || inode_local(inode)->writing > 0 || inode_local(inode)->deleting > 0 ||
        MUTANT(LOOK)) {
        return plan;
    }
    bool is_missed = now ? !is_watched || now->czxid != known->czxid ||
                               now->mzxid != known->mzxid || now->aversion != known->aversion
                         : is_watched;
    if (now && watch_has_children(inode->watch) && now->pzxid > inode->dir.listed_pzxid) {
        plan = refresh_plan_after_watch(inode, REFRESH_CHILDREN_CHANGED, now_ms);
    }
    if (is_missed) {
        const struct refresh_plan data = refresh_plan_after_watch(inode, REFRESH_DATA_SET, now_ms);
        plan.value = data.value;
        plan.stat = data.stat;
        plan.leads_on = data.leads_on;
    }
    return plan;
}

bool refresh_plan_has_missed(const struct inode *inode, const struct Stat *now)
{
    const struct inode_local_writes *local = inode_local(inode);
    if (inode->dead || !inode->stat_known || local->writing > 0 || local->deleting > 0) {
        return false;
    }
    bool is_listed = inode->dir.listing && watch_has_children(inode->watch) &&
                     inode->dir.child_watch.state == CHILD_WATCH_SET;
    return (watch_has_data(inode->watch) && now->mzxid > inode->stat.mzxid) ||
           (is_listed && now->pzxid > inode->dir.listed_pzxid);
}

struct refresh_plan refresh_plan_after_denial(struct inode *inode, int64_t now_ms)
{
    struct refresh_plan plan = refresh_plan_after_watch(inode, REFRESH_DATA_SET, now_ms);
    if (plan.leads_on && inode->dir.listing) {
        watch_state_step(&inode->watch, WATCH_CHILDREN_DROPPED);
        plan.children = true;
    }
    return plan;
}

/* ---- reads that were postponed by the limit on background requests --------------------------- */

static bool lacks_child_watch(const struct inode *inode)
{
    return (inode->kind == INODE_FILE || inode->dir.listing) && !cache_watches_children(inode);
}

struct refresh_plan refresh_plan_after_wait(const struct inode *inode, int64_t now_ms)
{
    struct refresh_plan plan = nothing;
    if (!inode_is_znode(inode) || inode->dead) {
        return plan;
    }
    if (!inode->stat_known) {
        return (struct refresh_plan){ .stat = true, .leads_on = true, .is_of_names = true };
    }
    bool lacks_data = !watch_has_data(inode->watch) || inode->kind == INODE_UNKNOWN;
    if (lacks_child_watch(inode) && (inode->kind == INODE_DIR || !lacks_data)) {
        plan = refresh_plan_relist(inode, now_ms);
    }
    if (lacks_data) {
        plan.value = refresh_plan_wants_value(inode);
        plan.stat = !plan.value;
        plan.leads_on = true; /* if the znode is a file, a further read sets its child watch */
    }
    return plan;
}

struct refresh_plan refresh_plan_after_session(const struct inode *inode)
{
    struct refresh_plan plan = nothing;
    if (!inode_is_znode(inode) || inode->dead) {
        return plan;
    }
    plan.children = lacks_child_watch(inode);
    /* Read a directory's ACL again. A daemon that takes over the mount inherits the cached
     * permissions, but may be logged in with another identity. */
    plan.perms = inode->kind == INODE_DIR && inode->perms_known;
    if (watch_has_data(inode->watch) && inode->kind != INODE_UNKNOWN) {
        return plan;
    }
    plan.value = needs_value(inode);
    plan.stat = plan.value_if_changed = !plan.value;
    bool may_be_covered = inode->parent && inode_has_tree_watch(inode->parent);
    plan.leads_on = !inode->stat_known || (inode->kind == INODE_FILE && may_be_covered);
    plan.children = plan.children && !plan.leads_on;
    return plan;
}
