/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/fetch.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/awaited.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/tree_watch.h"
#include "fusefs/core/tree/cover.h"
#include "fusefs/core/tree/due.h"
#include "fusefs/core/tree/glance.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/options/options.h"

void fetch_node(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    struct fetch_batch *b = fetch_batch_new(done, arg);
    const struct due due = due_at_first(inode);
    fetch_due(core, inode, &due, b)->decides = true;
    fetch_batch_leave(b);
}

/* Makes one read of the node, whose result is that of the whole. */
static void fetch_one(struct core *core, struct inode *inode, void (*ask)(struct fetch_read *r),
                      done_fn done, void *arg)
{
    struct fetch_batch *b = fetch_batch_new(done, arg);
    struct fetch_read *read = fetch_read_new(core, inode, b);
    read->decides = true;
    ask(read);
    fetch_batch_leave(b);
}

void fetch_value(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    fetch_one(core, inode, fetch_ask_value, done, arg);
}

/* What is read once for all who wait in a list of the inode. */
struct shared_fetch {
    struct core *core;
    struct inode *inode; /* referenced */
};

static struct shared_fetch *shared_fetch_new(struct core *core, struct inode *inode)
{
    struct shared_fetch *f = xmalloc(sizeof(*f));
    *f = (struct shared_fetch){ core, inode_ref(inode) };
    return f;
}

static void shared_fetch_free(struct shared_fetch *f)
{
    core_unref(f->core, f->inode);
    free(f);
}

static void on_perms_fetched(void *arg, int rc)
{
    struct shared_fetch *f = arg;
    awaited_tell(&f->inode->perms_waiters, rc);
    shared_fetch_free(f);
}

void fetch_perms(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    bool is_first = list_is_empty(&inode->perms_waiters);
    awaited_add(&inode->perms_waiters, done, arg);
    if (is_first) {
        fetch_one(core, inode, fetch_ask_perms, on_perms_fetched, shared_fetch_new(core, inode));
    }
}

void fetch_inodes(struct core *core, struct inode *const *inodes, size_t count, done_fn done,
                  void *arg)
{
    struct fetch_batch *b = fetch_batch_new(done, arg);
    for (size_t i = 0; i < count; i++) {
        bool is_unknown = !inodes[i]->stat_known || inodes[i]->kind == INODE_UNKNOWN;
        fetch_look(core, inodes[i], is_unknown, b);
    }
    fetch_batch_leave(b);
}

/* ---- arming ------------------------------------------------------------------------------------------------------------ */

bool fetch_is_partial(struct core *core, struct inode *dir)
{
    bool has_many = dir->listing->count > (size_t)core->options->child_watches;
    if (has_many && cover_step(&dir->cover, COVER_TOO_MANY) == COVER_LET_GO) {
        core->stats.partial_dirs++;
        inode_reap_kids(&core->cache.table, dir);
    }
    return has_many || cover_has_too_many(dir->cover);
}

void fetch_children(struct core *core, struct inode *dir, struct fetch_batch *arming)
{
    if (!dir->listing || dir->dead) {
        arming->rc = ZNONODE; /* nobody needs them any more */
        return;
    }
    size_t count = fetch_is_partial(core, dir) ? 0 : dir->listing->count;
    for (size_t i = 0; i < count; i++) {
        struct inode *child =
            inode_get_child(&core->cache.table, dir, dir->listing->names[i], INODE_UNKNOWN);
        if (inode_is_znode(child)) {
            fetch_look(core, child, !child->stat_known || !cover_has_data(child->cover), arming);
        }
    }
}

void fetch_below(struct core *core, struct inode *dir, struct fetch_batch *arming)
{
    if (!tree_watch_first(core, dir, arming)) {
        fetch_children(core, dir, arming);
    }
}

static void start_arming(struct core *core, struct inode *dir);

static void on_armed(void *arg, int rc)
{
    struct shared_fetch *f = arg;
    struct core *core = f->core;
    struct inode *dir = f->inode;
    bool is_known = rc == ZOK && !dir->dead;
    if (is_known) {
        tree_watch_check(core, dir);
    }
    enum cover_move move =
        cover_step(&dir->cover, is_known ? COVER_CHILDREN_KNOWN : COVER_CHILDREN_FAILED);
    if (cover_is_armed(dir->cover)) {
        glance_unref(dir->glance);
        dir->glance = NULL;
        tree_watch_later(core, dir);
    }
    if (move == COVER_READ_EACH) {
        start_arming(core, dir);
    } else {
        if (!fetch_is_answer(rc) && !dir->dead) {
            refetch_note_unarmed(core, dir);
        }
        awaited_tell(&dir->arm_waiters, rc);
        if ((rc == ZOPERATIONTIMEOUT || rc == ZKC_OFFLINE) && core->session.is_connected) {
            refetch_on_connected(core); /* which has come before this answer */
        }
    }
    shared_fetch_free(f);
}

static void start_arming(struct core *core, struct inode *dir)
{
    struct fetch_batch *b = fetch_batch_new(on_armed, shared_fetch_new(core, dir));
    b->is_arming = true;
    if (!cover_has_data(dir->cover)) {
        struct fetch_read *value = fetch_read_new(core, dir, b);
        value->is_alone = true;
        fetch_ask_value(value);
    }
    if (cover_has_kids(dir->cover) && dir->listing) {
        fetch_below(core, dir, b);
    } else {
        struct fetch_read *kids = fetch_read_new(core, dir, b);
        kids->arms = kids->decides = true;
        fetch_ask_kids(kids);
    }
    fetch_batch_leave(b);
}

void fetch_arm(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    if (cover_is_armed(dir->cover)) {
        if (done) {
            done(arg, ZOK);
        }
        return;
    }
    awaited_add(&dir->arm_waiters, done, arg);
    if (cover_step(&dir->cover, COVER_WANTED) == COVER_READ_EACH) {
        start_arming(core, dir);
    }
}
