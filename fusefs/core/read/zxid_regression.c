/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/zxid_regression.h"

#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background_stat.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* A tree that was built anew may use a number again, but not at the same time. */
static void on_look(struct core *core, struct inode *inode, const struct zkc_result *result)
{
    if (result->rc != ZOK || !inode_is_znode(inode) || !inode->stat_known) {
        return;
    }
    const struct Stat *now = result->stat;
    const struct Stat known = inode->stat;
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
        /* The value too, whose number may be that of the new one. */
        cache_forget(&core->cache, inode);
        inode->stat_known = true;
    }
    inode_set_stat(&core->cache.table, inode, &before);
}

void zxid_regression_check(struct core *core, const char *path)
{
    background_stat(core, path, on_look);
}
