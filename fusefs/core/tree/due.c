/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/due.h"

#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/glance.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/news.h"
#include "fusefs/core/base/planted.h"

/* See relist_delay. */
enum { RELIST_NAMES_PER_MS = 50 };

static const struct due nothing;

struct due due_at_first(const struct inode *inode)
{
    const struct glance_entry *seen = glance_find_inode(inode);
    bool has_perms = inode->perms_known && inode->stat_known; /* not if it was refused so far */
    return (struct due){
        .value = true,
        .kids = inode->kind != INODE_FILE || !cache_covers_kids(inode),
        .perms = !has_perms && !(seen && seen->perms_known),
    };
}

struct due due_after_answer(const struct inode *inode)
{
    if (!inode_is_needed(inode)) {
        return nothing;
    }
    return (struct due){
        .value = inode->kind == INODE_UNKNOWN,
        .kids = inode->kind != INODE_DIR && !cache_covers_kids(inode),
    };
}

/* Whether the value is worth its transfer along with the Stat: somebody will read it, or has the file open and may go on in
 * it. */
static bool wants_value(const struct inode *inode)
{
    return inode->kind == INODE_UNKNOWN || !list_is_empty(&inode->handles) ||
           (inode->nlookup > 0 && inode->stat.dataLength <= DUE_EAGER_BYTES);
}

/* The data watch is gone. */
static struct due refresh(const struct inode *inode)
{
    bool value = wants_value(inode);
    return (struct due){ .value = value, .stat = !value };
}

/* ---- changes of our own ---------------------------------------------------------------------------------------- */

static bool is_own_run(const struct inode *changed, int64_t now_ms)
{
    return changed->own_ms > 0 && now_ms - changed->own_ms < DUE_RUN_MS;
}

bool due_note_own_change(struct inode *inode, int64_t now_ms)
{
    bool is_run = is_own_run(inode, now_ms);
    inode->own_ms = now_ms;
    return is_run;
}

/* What it takes to watch the znode again; nothing if somebody has read it since, or nobody needs it. */
struct due due_after_own_change(const struct inode *inode)
{
    struct due due = nothing;
    if (inode->writing > 0 || !inode_is_znode(inode) || !inode_is_needed(inode)) {
        return due;
    }
    if (!cover_has_data(inode->cover)) {
        due = refresh(inode);
    }
    due.kids = inode->kind == INODE_FILE && !cache_covers_kids(inode);
    return due;
}

/* ---- watches --------------------------------------------------------------------------------------------------- */

/* How long to put off reading the names again. A watch of the names fires once and tells none, so each change of a
 * directory costs as much as the directory is long; a large one in which much goes on is read a few times
 * a second, the first change at once. So is one whose lock is taken and given back: nobody is to hear of each
 * time but those in the line. And one in which this mount makes or deletes one file after the other is read once in a
 * pause: it has their names already, and each would wait behind the listing. */
static int relist_delay(const struct inode *dir, int64_t now_ms)
{
    bool is_told = news_are_kept(dir->news);
    size_t count = dir->listing && !is_told ? dir->listing->count : 0;
    int64_t pause_ms = (int64_t)(count / RELIST_NAMES_PER_MS);
    bool is_lock_traffic = dir->listing && dir->listing->is_lock_traffic && !is_told;
    if (is_lock_traffic || pause_ms > DUE_RELIST_PAUSE_MS_MAX) {
        pause_ms = DUE_RELIST_PAUSE_MS_MAX;
    }
    if (is_own_run(dir, now_ms) && pause_ms < DUE_RUN_MS) {
        pause_ms = DUE_RUN_MS;
    }
    int64_t since_ms = now_ms - dir->listed_ms;
    return since_ms < pause_ms ? (int)(pause_ms - since_ms) : 0;
}

/* The change is our own; should it be otherwise, who writes or deletes looks again. */
static bool is_own(const struct inode *inode, enum due_news news)
{
    return (news == DUE_DATA_SET && inode->writing > 0) ||
           (news == DUE_DELETED && inode->deleting > 0);
}

struct due due_relist(const struct inode *dir, int64_t now_ms)
{
    int delay_ms = relist_delay(dir, now_ms);
    return (struct due){ .kids = true,
                         .kids_by_news = news_are_kept(dir->news),
                         .is_of_names = delay_ms == 0,
                         .kids_delay_ms = delay_ms };
}

struct due due_after_watch(struct inode *inode, enum due_news news, int64_t now_ms)
{
    static const enum cover_event events[] = { [DUE_DATA_SET] = COVER_DATA_FIRED,
                                               [DUE_KIDS_CHANGED] = COVER_KIDS_FIRED,
                                               [DUE_DELETED] = COVER_ALL_FIRED,
                                               [DUE_CREATED] = COVER_ALL_FIRED };
    enum cover_move move = cover_step(&inode->cover, events[news]);
    if (news != DUE_KIDS_CHANGED) {
        inode->is_told_late =
            news == DUE_DELETED && inode->parent && !cover_has_kids(inode->parent->cover);
    }
    bool is_missed =
        (PLANTED(NAMES) && move == COVER_READ_KIDS) || (PLANTED(WATCH) && news == DUE_DATA_SET);
    if (move == COVER_REST || !inode_is_znode(inode) || !inode_is_needed(inode) ||
        is_own(inode, news) || is_missed) {
        return nothing;
    }
    if (move == COVER_READ_KIDS) {
        return due_relist(inode, now_ms);
    }
    /* Gone, or back: never believed before ZooKeeper was asked again. */
    bool is_root_back = news == DUE_CREATED && !inode->parent;
    struct due due =
        news == DUE_DATA_SET ? refresh(inode) : (struct due){ .value = true, .kids = is_root_back };
    due.leads_on = true;
    return due;
}

struct due due_after_look(struct inode *inode, const struct Stat *now, int64_t now_ms)
{
    const struct Stat *known = &inode->stat;
    bool is_watched = cover_has_data(inode->cover);
    struct due due = nothing;
    if (inode->dead || inode->writing > 0 || inode->deleting > 0 || PLANTED(LOOK)) {
        return due;
    }
    bool is_missed = now ? !is_watched || now->czxid != known->czxid ||
                               now->mzxid != known->mzxid || now->aversion != known->aversion
                         : is_watched;
    if (now && cover_has_kids(inode->cover) && now->pzxid > inode->listed_pzxid) {
        due = due_after_watch(inode, DUE_KIDS_CHANGED, now_ms);
    }
    if (is_missed) {
        const struct due data = due_after_watch(inode, DUE_DATA_SET, now_ms);
        due.value = data.value;
        due.stat = data.stat;
        due.leads_on = data.leads_on;
    }
    return due;
}

struct due due_after_session(struct inode *inode)
{
    cover_step(&inode->cover, COVER_SESSION_LOST);
    if (!inode_is_znode(inode) || !inode_is_needed(inode) || !inode->stat_known) {
        return nothing;
    }
    struct due due = refresh(inode);
    due.kids = inode->kind == INODE_FILE || inode->listing;
    return due;
}
