/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/compat.h"

#include "common/list.h"
#include "fusefs/core/compat/deferred_unlink.h"
#include "fusefs/core/compat/names.h"
#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/compat/replacers.h"
#include "fusefs/core/compat/scratch.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"

static void open_reader(struct handle *h, struct fuse_file_info *fi)
{
    replacers_note_reader(h->inode, h->opener.thread, h->core->now.ms);
    page_cache_open(h, fi);
}

static void query_processes(struct core *core)
{
    deferred_unlink_query(core);
    scratch_query_creators(core);
}

static void note_exit(struct core *core, pid_t thread)
{
    deferred_unlink_note_exit(core, thread);
    scratch_note_exit(core, thread);
}

static bool has_pending(const struct core *core)
{
    return !list_is_empty(&core->unlinks->all);
}

bool compat_keeps_pages(const struct inode *inode, bool is_selected)
{
    return handle_keeps_pages(inode, is_selected || names_needs_new_inode(inode->path));
}

const struct compat_hooks compat_hook_table = {
    .open_reader = open_reader,
    .note_cached_read = page_cache_note_read,
    .is_in_cached_pass = page_cache_is_in_pass,
    .advance_cached_readers = page_cache_advance_readers,
    .are_pages_current = page_cache_is_current,
    .is_size_exempt = scratch_is_session,
    .is_shown_read_only = scratch_is_vim_probe,
    .scratch_origin = names_origin,
    .scratch_due_in_ms = scratch_due_in_ms,
    .query_processes = query_processes,
    .note_exit = note_exit,
    .start_due = deferred_unlink_start_due,
    .has_pending = has_pending,
};
