/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/refetch.h"

#include "common/list.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/planted.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/child_watch.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/rewind.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/cover.h"
#include "fusefs/core/tree/due.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/news.h"

void refetch_init(struct refetch *r)
{
    list_init(&r->now);
    list_init(&r->later);
    list_init(&r->to_arm);
}

/* ---- watches ----------------------------------------------------------------------------------------------------------- */

static enum due_news news_of(int type)
{
    if (type == ZOO_CHILD_EVENT) {
        return DUE_KIDS_CHANGED;
    }
    if (type == ZOO_CHANGED_EVENT) {
        return DUE_DATA_SET;
    }
    return type == ZOO_CREATED_EVENT ? DUE_CREATED : DUE_DELETED;
}

static void read_after(struct core *core, struct inode *inode, enum due_news news)
{
    const struct due due = due_after_watch(inode, news, core->now.ms);
    fetch_due(core, inode, &due, NULL);
}

void refetch_on_watch(struct core *core, int type, const char *path)
{
    struct inode *inode = core_find_path(core, path);
    core->stats.watches_fired++;
    if (!inode) {
        return;
    }
    if (type != ZOO_CHILD_EVENT || child_watch_on_event(core, inode)) {
        read_after(core, inode, news_of(type));
    }
}

void refetch_on_child(struct core *core, int type, const char *dir, const char *name)
{
    struct inode *inode = core_find_path(core, dir);
    if (!inode) {
        return;
    }
    if (type == ZOO_CHANGED_EVENT) {
        cache_note_changed(&core->cache, inode, name);
        return;
    }
    if (type == ZOO_CREATED_EVENT) {
        cache_note_created(&core->cache, inode, name);
    }
    bool is_shown = !inode->listing || news_add(&inode->news, name, type == ZOO_CREATED_EVENT);
    /* Otherwise the names are being read, or a child event follows. */
    if (is_shown && cover_has_kids(inode->cover) && inode->child_watch.state != CHILD_WATCH_SET) {
        read_after(core, inode, DUE_KIDS_CHANGED);
    }
}

void refetch_listed(struct core *core, struct inode *inode)
{
    static const struct due due = { .stat = true, .leads_on = true, .is_of_names = true };
    fetch_due(core, inode, &due, NULL);
}

void refetch_successor(struct core *core, struct inode *dir, const char *name)
{
    if (dir->listing && !dir->dead && !inode_find_child(&core->cache.table, dir, name)) {
        refetch_listed(core, inode_get_child(&core->cache.table, dir, name, INODE_UNKNOWN));
    }
}

size_t refetch_watch_bytes(const struct core *core)
{
    size_t bytes = 0;
    list_for_each (l, &core->cache.table.all) {
        const struct inode *inode = list_entry(l, struct inode, all);
        size_t watches = (size_t)cover_has_data(inode->cover) + cover_has_kids(inode->cover);
        bytes += watches > 0 ? watches * (core_path_bytes(core, inode->path) + 4) : 0;
    }
    return bytes;
}

/* ---- after changes of our own ------------------------------------------------------------------------------------------ */

void refetch_note_own(struct core *core, struct inode *inode, struct inode *changed)
{
    bool is_run = due_note_own_change(changed, core->now.ms);
    if (list_is_empty(&inode->unwatched)) {
        list_push_back(is_run ? &core->refetch.later : &core->refetch.now, &inode->unwatched);
    }
}

void refetch_note_unread(struct core *core, struct inode *inode)
{
    /* A file that was just renamed has no Stat to compare the next one with. */
    inode->has_changed = inode->has_changed || (inode->kind == INODE_FILE && !inode->stat_known);
    if (list_is_empty(&inode->unwatched)) {
        list_push_back(&core->refetch.now, &inode->unwatched);
    }
}

static void watch_again(struct core *core, struct list *inodes)
{
    for (struct list *l = list_pop_front(inodes); l; l = list_pop_front(inodes)) {
        struct inode *inode = list_entry(l, struct inode, unwatched);
        const struct due due = due_after_own_change(inode);
        fetch_due(core, inode, &due, NULL);
    }
}

void refetch_own_now(struct core *core)
{
    watch_again(core, &core->refetch.now);
    watch_again(core, &core->refetch.later);
}

static void on_own_pause(void *arg, bool is_due)
{
    struct core *core = arg;
    if (is_due) {
        core->refetch.is_timed = false;
        watch_again(core, &core->refetch.later);
    }
}

void refetch_own(struct core *core)
{
    struct refetch *r = &core->refetch;
    if (core->session.is_connected) {
        watch_again(core, &r->now);
    }
    if (!r->is_timed && !list_is_empty(&r->later)) {
        r->is_timed = true;
        ask_defer_read(core, DUE_RUN_MS, on_own_pause, core);
    }
}

/* ---- after a time without a server ------------------------------------------------------------------------------------- */

void refetch_note_unarmed(struct core *core, struct inode *dir)
{
    if (list_is_empty(&dir->to_arm)) {
        list_push_back(&core->refetch.to_arm, &inode_ref(dir)->to_arm);
    }
}

void refetch_on_connected(struct core *core)
{
    struct list dirs;
    list_init(&dirs);
    list_move_all(&core->refetch.to_arm, &dirs);
    for (struct list *l = list_pop_front(&dirs); l; l = list_pop_front(&dirs)) {
        struct inode *dir = list_entry(l, struct inode, to_arm);
        fetch_arm(core, dir, NULL, NULL);
        core_unref(core, dir);
    }
}

void refetch_everything(struct core *core)
{
    if (PLANTED(SESSION)) {
        return;
    }
    list_for_each (l, &core->cache.table.all) {
        struct inode *inode = list_entry(l, struct inode, all);
        const struct due due = due_after_session(inode);
        if (due.value || due.stat) {
            rewind_look(core, inode->path);
        } else if (inode_is_znode(inode) && inode->stat_known && !inode->dead) {
            cache_forget(&core->cache, inode);
        }
        fetch_due(core, inode, &due, NULL);
    }
}
