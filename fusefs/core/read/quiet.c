/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/quiet.h"

#include "common/assert.h"
#include "common/list.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/tree_watch.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

void quiet_mark(struct core *core, struct inode *dir)
{
    zk_assert(dir->kind == INODE_DIR);
    if (dir->dir.is_quiet) {
        return;
    }
    dir->dir.is_quiet = true;
    dirty_note(&dir->dirty);
    list_for_each (l, &dir->children) {
        /* Mark the child as dirty, because its was_opened flag must now be saved for a daemon that
         * takes over the mount. */
        dirty_note(&list_entry(l, struct inode, sibling)->dirty);
    }
    if (dir->dir.listing) {
        fetch_is_partial(core, dir);
    }
    tree_watch_end(core, dir);
}

/* Returns true if the inode is a regular file in a directory with user.zk.quiet. Symbolic links are
 * excluded, because programs read them without an open. */
static bool is_quiet_file(const struct inode *inode)
{
    return inode_is_in_quiet_dir(inode) && inode->kind == INODE_FILE && !inode->dead &&
           inode->stat_known && !inode_is_special(inode);
}

bool quiet_skips(const struct inode *inode)
{
    bool is_used = (inode->was_opened && !MUTANT(QUIET)) || inode->opens > inode->lock_waits;
    /* The close of an unfinished file raises the write events that its creation has left out. */
    return is_quiet_file(inode) && !is_used && inode_local(inode)->writing == 0 &&
           !inode_is_unfinished(inode);
}

static void set_opened(struct inode *inode, bool was_opened)
{
    inode->was_opened = was_opened;
    if (inode_is_in_quiet_dir(inode)) {
        dirty_note(&inode->dirty);
    }
}

void quiet_note_open(struct inode *inode)
{
    set_opened(inode, true);
}

void quiet_note_event(struct inode *inode)
{
    set_opened(inode, false);
}

static bool may_have_skipped(const struct inode *inode)
{
    return is_quiet_file(inode) && !watch_has_data(inode->watch);
}

void quiet_catch_up(struct core *core, struct inode *inode)
{
    if (may_have_skipped(inode)) {
        refetch_note_unread(core, inode);
    }
}

void quiet_begin_lock_wait(struct inode *inode)
{
    inode->lock_waits++;
}

void quiet_end_lock_wait(struct core *core, struct inode *inode)
{
    zk_assert(inode->lock_waits > 0);
    inode->lock_waits--;
    if (may_have_skipped(inode) && core->phase == CORE_SERVING) {
        background_defer(core, inode, BACKGROUND_URGENT);
    }
}
