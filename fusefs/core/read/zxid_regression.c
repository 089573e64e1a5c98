/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/zxid_regression.h"

#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

bool zxid_regression_is_checked(const struct core *core, const struct inode *inode)
{
    return inode->checked_session == core->cache.table.watches.session;
}

/* A rebuilt tree may reuse a zxid, but with a different timestamp, so the times are compared
 * too. */
void zxid_regression_check(struct core *core, struct inode *inode, const struct Stat *now)
{
    /* While the mount is disconnected, the Stat comes from the disk cache, and may simply be
     * outdated. */
    if (!core->session.is_connected || zxid_regression_is_checked(core, inode)) {
        return;
    }
    inode->checked_session = core->cache.table.watches.session;
    if (!inode_is_znode(inode) || !inode->stat_known) {
        return;
    }
    struct Stat known = inode->stat;
    if (!stat_has_times(&known)) {
        known.ctime = known.mtime = now->ctime;
    }
    bool is_same_znode = known.czxid == now->czxid && known.ctime == now->ctime;
    bool has_same_data = known.mzxid == now->mzxid && known.mtime == now->mtime;
    bool is_behind = is_same_znode ? (!has_same_data && now->mzxid <= known.mzxid) ||
                                         now->pzxid < known.pzxid || now->aversion < known.aversion
                                   : now->czxid <= known.czxid;
    if (!is_behind) {
        return;
    }
    struct Stat before = *now;
    before.czxid -= !is_same_znode;
    before.mzxid -= !has_same_data;
    before.pzxid -= known.pzxid != now->pzxid;
    before.aversion -= known.aversion != now->aversion;
    if (inode->kind == INODE_FILE && !has_same_data) {
        /* Drop the cached value too, because its mzxid may equal the mzxid of the new value. */
        cache_forget(&core->cache, inode);
        inode->stat_known = true;
    }
    if (known.pzxid != now->pzxid) {
        /* Record a cversion that no incremental update of the listing can match. This forces the
         * mount to list the directory again. */
        inode->dir.deletions.cversion = now->cversion + 1;
    }
    inode_set_stat(&core->cache.table, inode, &before);
    if (is_same_znode && !has_same_data) {
        core->cache.on_change(core->cache.owner, CHANGE_REWOUND, inode);
    }
}
