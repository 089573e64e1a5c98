/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/memfile.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "common/try_alloc.h"
#include "client/base/acl_text.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/writeback_timer.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/options/options.h"

enum { FIRST_CHECK_MS = 10, CHANGE_CHECK_MS = 100, KEPT_BYTES_MAX = 1 << 20 };

/* ---- the bytes --------------------------------------------------------------------------------------------- */

static bool has_room(const struct core *core, size_t bytes)
{
    size_t max = (size_t)core->options->scratch_max;
    size_t used = core->cache.table.memfile_bytes;
    return used <= max && bytes <= max - used;
}

/* What is asked for and nothing more when the room is nearly used up, else with room to grow. */
static int reserve(struct core *core, struct memfile *file, size_t len)
{
    if (len <= file->draft.cap) {
        return 0;
    }
    size_t cap = len + len / 2;
    if (!has_room(core, cap - file->draft.cap)) {
        cap = len;
    }
    if (file->state == MEMFILE_SCRATCH && !has_room(core, cap - file->draft.cap)) {
        return ENOSPC;
    }
    size_t old_cap = file->draft.cap;
    if (!draft_reserve(&file->draft, cap)) {
        return ENOMEM;
    }
    core->cache.table.memfile_bytes += cap - old_cap;
    return 0;
}

void memfile_note_change(struct core *core, struct inode *inode)
{
    struct memfile *file = inode->memfile;
    times_data_changed(inode);
    file->changes++;
    if (inode->local) {
        inode->local->write_error = inode->local->save_error = 0;
    }
    /* The timer has skipped a log without bytes, and a file with an error. */
    writeback_timer_schedule(core, CHANGE_CHECK_MS);
    file->used_ms = core->now.ms;
    const struct Stat stat = { .dataLength = (int32_t)file->draft.len,
                               .mtime = core->now.wall_ms,
                               .ctime = core->now.wall_ms };
    inode_set_stat(&core->cache.table, inode, &stat);
}

/* What is going to be stored has to fit a request. */
int memfile_reserve(struct core *core, struct inode *inode, size_t len)
{
    bool is_too_large = len > INT32_MAX || (len > core_value_limit(core, inode->path) &&
                                            !core->compat->is_size_exempt(inode));
    if (is_too_large && len > inode->memfile->draft.len) {
        return EFBIG;
    }
    return reserve(core, inode->memfile, len);
}

void memfile_note_settled(const struct handle *h)
{
    struct memfile *file = h->inode->memfile;
    bool is_sole = h->writer.appends && open_files_of(h->inode)->writers == 1 && !file->draft.error;
    if (h->is_writable) {
        file->appended_at = is_sole ? (ssize_t)file->draft.len : -1;
        dirty_note(&h->inode->dirty);
    }
}

void memfile_take_back(struct core *core, struct inode *inode, struct failure failure)
{
    struct memfile *file = inode->memfile;
    commit_log_failed_append(core, inode, file->draft.len - (size_t)file->appended_at, failure);
    draft_resize(&file->draft, (size_t)file->appended_at);
    file->draft.error = 0;
    memfile_note_change(core, inode);
    inode_need_local(inode)->write_error = failure.err;
}

/* Truncating to 0 starts over; any other length would keep the hole of a failed write. */
static void forget_failed_write(struct inode *inode)
{
    inode->memfile->draft.error = 0;
    inode->memfile->retry_ms = 0;
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        h->draft.error = 0;
        dirty_note(&h->dirty);
    }
}

/* Whether the handle empties a new log of which no byte can have reached a server. What another client stores first is then kept. */
static bool empties_unsent_log(const struct handle *by, off_t size)
{
    if (!by || !by->writer.appends || size > 0) {
        return false;
    }
    const struct memfile *file = by->inode->memfile;
    return file->draft.base == DRAFT_APPENDS && file->draft.doubt.len == 0 && file->create &&
           !deferred_create_is_sent(by->inode);
}

int memfile_setattr(struct core *core, struct inode *inode, const struct handle *by,
                    const struct stat *attr, unsigned to_set)
{
    struct memfile *file = inode->memfile;
    if (to_set & FUSE_SET_ATTR_SIZE) {
        int err = memfile_reserve(core, inode, (size_t)attr->st_size);
        if (err) {
            return err;
        }
        if (!empties_unsent_log(by, attr->st_size)) {
            file->draft.base = DRAFT_REPLACES;
        }
        file->appended_at = -1;
        draft_resize(&file->draft, (size_t)attr->st_size);
        if (attr->st_size == 0 && file->draft.error) {
            forget_failed_write(inode);
        }
    }
    if (to_set & (FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_MTIME_NOW)) {
        memfile_note_change(core, inode);
    }
    return 0;
}

bool memfile_has_room(const struct core *core, size_t len)
{
    return has_room(core, MEMFILE_OVERHEAD_BYTES + len);
}

int memfile_start(struct core *core, struct inode *inode, const char *bytes, size_t len,
                  pid_t maker)
{
    if (!memfile_has_room(core, len)) {
        return ENOSPC;
    }
    struct memfile *file = try_calloc(1, sizeof(*file));
    int err = file ? reserve(core, file, len) : ENOMEM;
    if (err) {
        free(file);
        return err;
    }
    core->cache.table.memfile_bytes += MEMFILE_OVERHEAD_BYTES;
    core->cache.table.memfile_count++;
    cache_forget(&core->cache, inode);
    inode->memfile = file;
    file->inode = inode;
    file->maker = maker;
    file->has_maker = maker != 0;
    file->made_ms = core->now.ms;
    list_push_back(&core->creates->files, &file->link);
    writeback_timer_schedule(core, FIRST_CHECK_MS);
    inode_set_kind(inode, INODE_MEMFILE);
    inode->stat_known = true;
    inode->perms_known = true;
    inode->perms = PERMS_ALL;
    file->appended_at = -1;
    draft_make_whole(&file->draft, DRAFT_REPLACES, bytes, len);
    memfile_note_change(core, inode);
    return 0;
}

/* A bind mount of a deleted file goes on reading it. Without one the kernel forgets the inode at once. */
static void keep_last_bytes(struct inode_table *t, struct inode *inode)
{
    const struct memfile *file = inode->memfile;
    if (!inode->dead || inode->nlookup == 0 || file->state != MEMFILE_SCRATCH ||
        file->draft.len > KEPT_BYTES_MAX || inode->value) {
        return;
    }
    inode->value =
        value_new(file->draft.data, file->draft.len, inode->stat.mzxid, inode->stat.version);
    if (inode->value) {
        t->value_bytes += inode->value->len;
    }
}

void memfile_free(struct inode_table *t, struct inode *inode)
{
    struct memfile *file = inode->memfile;
    if (file) {
        keep_last_bytes(t, inode);
        t->memfile_bytes -= file->draft.cap + MEMFILE_OVERHEAD_BYTES;
        t->memfile_count--;
        list_remove(&file->link);
        if (file->create) {
            deferred_create_cancel(file->create);
        }
        if (file->holder) {
            *file->holder = NULL;
        }
        acl_free(&file->acl);
        draft_fini(&file->draft);
        free(file);
        inode->memfile = NULL;
    }
    if (inode->dead && memfile_is(inode)) {
        inode_set_kind(inode, INODE_FILE);
    }
}

static bool is_appender(const struct handle *h)
{
    return h->writer.appends;
}

void memfile_drop(struct core *core, struct inode *inode, struct failure failure)
{
    inode->memfile->error = failure.err;
    inode->memfile->cause = failure.cause;
    if (open_files_of(inode)->writers == 0) {
        commit_log_unreported(core, inode, failure);
    } else if (handle_find(inode, is_appender)) {
        commit_log_failed_append(core, inode, inode->memfile->draft.len, failure);
    } else {
        commit_log_failed_save(core, inode, failure);
    }
}

void memfile_end(struct inode_table *t, struct inode *inode, struct draft *rest)
{
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        const struct pass *pass = &h->reader.pass;
        if (inode->memfile && !h->value && pass->has_read &&
            (!pass->is_over || pass->has_met_end)) {
            handle_hold_unstored(h, &inode->memfile->draft);
        }
    }
    if (rest) {
        *rest = inode->memfile->draft;
        t->memfile_bytes -= rest->cap;
        inode->memfile->draft = (struct draft){ .base = DRAFT_NONE };
    }
    memfile_free(t, inode);
    inode_set_kind(inode, INODE_FILE);
}

void memfile_set_acl(struct memfile *file, struct ACL_vector *take_acl)
{
    acl_free(&file->acl);
    file->acl = acl_take(take_acl);
    file->is_acl_inherited = false;
    dirty_note(&file->inode->dirty);
}

void memfile_inherit_acl(struct memfile *file, struct ACL_vector *take_acl)
{
    memfile_set_acl(file, take_acl);
    file->is_acl_inherited = true;
}

int memfile_copy_acl(const struct memfile *file, struct ACL_vector *out)
{
    acl_free(out);
    if (file->is_acl_inherited) {
        return perms_copy_acl(&file->acl, out);
    }
    return file->acl.count == 0 || acl_copy(&file->acl, out) == 0 ? ZOK : ZKC_NO_MEMORY;
}

struct value *memfile_value(const struct inode *inode)
{
    return value_new(inode->memfile->draft.data, inode->memfile->draft.len, 0, 0);
}

/* ---- names --------------------------------------------------------------------------------------------------- */

bool memfile_add_names(const struct inode *dir, struct listing **names)
{
    if (dir->dir.memfiles == 0) {
        return true;
    }
    list_for_each (l, &dir->children) {
        const struct inode *child = list_entry(l, struct inode, sibling);
        if (memfile_is(child) && !child->dead && !listing_add(names, inode_name(child))) {
            return false;
        }
    }
    return true;
}
