/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/dir_handle.h"

#include <stdlib.h>

#include "common/assert.h"
#include "common/list.h"
#include "common/try_alloc.h"
#include "fusefs/core/compat/deferred_unlink.h"
#include "fusefs/core/control/data_file.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/unwatched_listing.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

enum {
    BURST_NAMES = 512,
    AHEAD_NAMES = 1024, /* from the buffer to be filled to the end of the last burst */
    HELD_NAMES = AHEAD_NAMES + BURST_NAMES,
};

struct burst {
    struct core *core;
    struct dir_handle *d; /* referenced */
    size_t end;           /* index behind its last name */
    unsigned round;
    struct inode *inodes[BURST_NAMES]; /* held by d */
    size_t count;
};

/* False without memory. A control directory has none. */
static bool names_now(struct core *core, struct inode *dir, struct listing **out)
{
    *out = NULL;
    if (dir->kind != INODE_DIR) {
        return true;
    }
    struct listing *names = dir->dir.listing ? listing_ref(dir->dir.listing) : listing_new(NULL, 0);
    const char *data_name = dir->stat.dataLength > 0 ? core->options->dir_data : NULL;
    if (!names || (data_name && !listing_add(&names, data_name)) ||
        !memfile_add_names(dir, &names) || !deferred_unlink_hide_names(core, dir, &names)) {
        listing_unref(names);
        return false;
    }
    *out = names;
    return true;
}

struct dir_handle *dir_handle_new(struct core *core, struct inode *dir)
{
    struct dir_handle *d = try_calloc(1, sizeof(*d));
    if (!d) {
        return NULL;
    }
    d->refs = 1;
    list_init(&d->waiters);
    if (!names_now(core, dir, &d->names)) {
        free(d);
        return NULL;
    }
    d->fh = ++core->last_fh;
    list_push_back(&core->dirs, &d->link);
    htable_insert(&core->dirs_by_fh, &d->by_fh, d->fh);
    dirty_begin(&core->cache.table.dirty, DIRTY_DIR, &d->dirty);
    d->dir = inode_ref(dir);
    d->unwatched_listing = watch_is_armed(dir->watch) || !dir->dir.unwatched_listing
                               ? NULL
                               : unwatched_listing_ref(dir->dir.unwatched_listing);
    d->shows_control = d->names && core->options->control == FUSEFS_CONTROL_VISIBLE;
    return d;
}

bool dir_handle_renew(struct core *core, struct dir_handle *d)
{
    struct listing *names = NULL;
    bool is_known = names_now(core, d->dir, &names);
    if (is_known) {
        listing_unref(d->names);
        d->names = names;
        dirty_note(&d->dirty);
        d->at = SIZE_MAX; /* whatever is wanted next, what was known is not any more */
    }
    return is_known;
}

struct dir_handle *dir_handle_from_fh(const struct core *core, uint64_t fh)
{
    struct hlink *l = htable_first(&core->dirs_by_fh, fh);
    zk_assert(l);
    return list_entry(l, struct dir_handle, by_fh);
}

struct dir_handle *dir_handle_ref(struct dir_handle *d)
{
    dirty_note(&d->dirty);
    d->refs++;
    return d;
}

void dir_handle_unref(struct core *core, struct dir_handle *d)
{
    if (--d->refs > 0) {
        return;
    }
    for (size_t i = 0; d->held && i < HELD_NAMES; i++) {
        core_unref(core, d->held[i]);
    }
    listing_unref(d->names);
    unwatched_listing_unref(d->unwatched_listing);
    core_unref(core, d->dir);
    free(d->held);
    free(d);
}

void dir_handle_release(struct core *core, struct dir_handle *d)
{
    list_remove(&d->link);
    htable_remove(&core->dirs_by_fh, &d->by_fh);
    dirty_end(&core->cache.table.dirty, DIRTY_DIR, &d->dirty, d->fh);
    dir_handle_unref(core, d);
}

void dir_handle_release_all(struct core *core)
{
    list_for_each_safe (it, next, &core->dirs) {
        dir_handle_release(core, list_entry(it, struct dir_handle, link));
    }
}

static void hold(struct core *core, struct dir_handle *d, struct inode *inode)
{
    struct inode *oldest = d->held[d->next_held];
    d->held[d->next_held] = inode_ref(inode);
    d->next_held = (d->next_held + 1) % HELD_NAMES;
    core_unref(core, oldest);
}

/* The inode of a name of which something is still to be read, or NULL. */
static struct inode *find_unread(struct core *core, struct dir_handle *d, const char *name)
{
    if (data_file_is_name(core, d->dir, name)) {
        return NULL;
    }
    struct inode *inode = inode_get_child(&core->cache.table, d->dir, name, INODE_UNKNOWN);
    bool is_read = inode->stat_known && inode->kind != INODE_UNKNOWN && inode->perms_known;
    return is_read || !inode_is_znode(inode) ? NULL : inode;
}

/* The names from d->asked on, up to the end of a burst. */
static void collect(struct core *core, struct dir_handle *d, struct burst *b)
{
    b->end = d->asked + BURST_NAMES < d->names->count ? d->asked + BURST_NAMES : d->names->count;
    for (size_t i = d->asked; i < b->end; i++) {
        struct inode *inode = find_unread(core, d, d->names->names[i]);
        if (inode) {
            hold(core, d, inode);
            b->inodes[b->count++] = inode;
        }
    }
    d->asked = b->end;
}

static void on_burst(void *arg, int rc);

/* Reads the next burst, if one is due. */
static void read_ahead(struct core *core, struct dir_handle *d)
{
    if (!d->names || d->is_reading) {
        return;
    }
    bool is_walk = d->unwatched_listing && !watch_is_armed(d->dir->watch);
    bool can_read = !d->dir->dead && core->session.is_connected && !is_walk;
    if (can_read && !d->held) {
        d->held = try_calloc(HELD_NAMES, sizeof(*d->held));
    }
    struct burst *b = can_read && d->held ? try_calloc(1, sizeof(*b)) : NULL;
    if (!b) {
        /* What is not known is listed without attributes. */
        d->known = d->asked = d->names->count;
        return;
    }
    while (b->count == 0 && d->asked < d->names->count && d->asked < d->at + AHEAD_NAMES) {
        d->known = d->asked;
        collect(core, d, b);
    }
    if (b->count == 0) {
        d->known = d->asked;
        free(b);
        return;
    }
    b->core = core;
    b->d = d;
    b->round = d->round;
    d->refs++;
    d->is_reading = true;
    fetch_inodes(core, b->inodes, b->count, on_burst, b);
}

/* Lets the waiters go on whose entries are known; all, if the reader has gone elsewhere. */
static void let_go_on(struct dir_handle *d, bool all)
{
    list_for_each_safe (l, next, &d->waiters) {
        struct dir_waiter *w = list_entry(l, struct dir_waiter, link);
        if (all || !d->names || w->end <= d->known) {
            list_remove(l);
            w->go_on(w);
        }
    }
}

static void on_burst(void *arg, int rc)
{
    struct burst *b = arg;
    struct dir_handle *d = b->d;
    (void)rc; /* an entry that could not be read is listed without attributes */
    if (b->round == d->round) {
        d->is_reading = false;
        d->known = b->end;
        read_ahead(b->core, d);
        let_go_on(d, false);
    }
    dir_handle_unref(b->core, d);
    free(b);
}

void dir_handle_want(struct core *core, struct dir_handle *d, size_t index, size_t count,
                     struct dir_waiter *w)
{
    dir_handle_ref(d);
    if (index < d->at || index > d->asked) {
        let_go_on(d, true);
        d->known = d->asked = index;
        d->is_reading = false;
        d->round++;
    }
    d->at = index;
    w->end = d->names && index + count > d->names->count ? d->names->count : index + count;
    list_push_back(&d->waiters, &w->link);
    read_ahead(core, d);
    let_go_on(d, false);
    dir_handle_unref(core, d);
}
