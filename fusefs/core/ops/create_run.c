/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/create_run.h"

#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/lock/lockers.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

enum { LENGTH_MIN = 4, PAUSE_MS_MAX = 1000 };

static bool continues(const struct core *core, pid_t thread)
{
    const struct create_run *run = core->create_run;
    return run->thread == thread && core->now.ms - run->created_ms < PAUSE_MS_MAX;
}

static bool is_in_run(const struct core *core, pid_t thread)
{
    return continues(core, thread) && core->create_run->length >= LENGTH_MIN &&
           core->session.is_connected && !core->session.is_uncertain;
}

bool create_run_note_lookup(struct core *core, pid_t thread, const struct inode *dir)
{
    struct create_run *run = core->create_run;
    if (!continues(core, thread) || run->has_lookup) {
        run->length = 0;
    }
    run->thread = thread;
    run->has_lookup = true;
    bool is_confirmed =
        run->is_complete && run->dir == dir->ino && run->locks == core->lockers->count;
    return is_in_run(core, thread) && (fetch_is_listing_current(dir) || is_confirmed);
}

static void on_dir_stat(void *arg, const struct zkc_result *result)
{
    struct core *core = arg;
    struct create_run *run = core->create_run;
    const struct inode *dir = inode_find(&core->cache.table, run->dir);
    run->is_complete = run->awaits_stat && result->rc == ZOK && dir &&
                       result->stat->czxid == dir->stat.czxid &&
                       result->stat->cversion == run->cversion;
    run->awaits_stat = false;
}

bool create_run_note_request(struct core *core, pid_t thread, const struct inode *dir)
{
    bool is_run = is_in_run(core, thread);
    if (is_run) {
        zk_request_exists(core, dir->path, 0, on_dir_stat, core);
    }
    return is_run;
}

void create_run_note_created(struct core *core, pid_t thread, const struct inode *inode,
                             bool has_stat_read)
{
    struct create_run *run = core->create_run;
    const struct inode *dir = inode->parent;
    int32_t cversion = dir->dir.deletions.cversion;
    if (run->dir == dir->ino && run->cversion > cversion) {
        cversion = run->cversion;
    }
    *run = (struct create_run){
        .thread = thread,
        .length = run->thread == thread && run->has_lookup ? run->length + 1 : 0,
        .created_ms = core->now.ms,
        .locks = core->lockers->count,
        .ino = inode->ino,
        .dir = dir->ino,
        .cversion = (int32_t)((uint32_t)cversion + 1),
        .awaits_stat = has_stat_read,
    };
}

bool create_run_has_created(const struct core *core, pid_t thread, const struct inode *inode)
{
    const struct create_run *run = core->create_run;
    return is_in_run(core, thread) && run->ino == inode->ino && inode->kind == INODE_FILE &&
           run->locks == core->lockers->count && inode->stat_known &&
           inode->stat.mzxid == inode->stat.czxid && open_files_of(inode)->writers > 0 &&
           !inode_local(inode)->closing;
}
