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

enum { FIRST_CHECK_MS = 10 };

/* ---- the bytes --------------------------------------------------------------------------------------------- */

static bool has_room(const struct core *core, size_t bytes)
{
    size_t max = (size_t)core->options->scratch_max;
    size_t used = core->cache.table.memfile_bytes;
    return used <= max && bytes <= max - used;
}

/* What is asked for and nothing more when the room is nearly used up, else with room to grow. */
static int reserve(struct core *core, struct memfile *s, size_t len)
{
    if (len <= s->cap) {
        return 0;
    }
    size_t cap = len + len / 2;
    if (!has_room(core, cap - s->cap)) {
        cap = len;
    }
    if (!s->is_new && !has_room(core, cap - s->cap)) {
        return ENOSPC;
    }
    char *data = try_realloc(s->data, cap);
    if (!data) {
        return ENOMEM;
    }
    s->data = data;
    core->cache.table.memfile_bytes += cap - s->cap;
    s->cap = cap;
    return 0;
}

static void note_change(struct core *core, struct inode *inode)
{
    struct memfile *s = inode->memfile;
    times_data_changed(inode);
    s->changes++;
    s->used_ms = core->now.ms;
    const struct Stat stat = { .dataLength = (int32_t)s->len,
                               .mtime = core->now.wall_ms,
                               .ctime = core->now.wall_ms };
    inode_set_stat(&core->cache.table, inode, &stat);
}

/* What is going to be stored has to fit a request, and who writes it is told now. */
static bool is_too_large(const struct core *core, const struct inode *inode, size_t len)
{
    return len > INT32_MAX ||
           (len > core_value_limit(core, inode->path) && !core->compat->is_size_exempt(inode));
}

static int resize(struct core *core, struct inode *inode, size_t len)
{
    struct memfile *s = inode->memfile;
    int err = is_too_large(core, inode, len) ? EFBIG : reserve(core, s, len);
    if (err) {
        return err;
    }
    if (len > s->len) {
        memset(s->data + s->len, 0, len - s->len);
        dirty_range_add(&s->unsaved, s->len, len);
    }
    s->len = len;
    return 0;
}

int memfile_write(struct core *core, struct inode *inode, const char *bytes, size_t len,
                  size_t offset)
{
    size_t old = inode->memfile->len;
    size_t end = offset + len;
    int err = end > old && len > 0 ? resize(core, inode, end) : 0;
    if (!err && len > 0) {
        memcpy(inode->memfile->data + offset, bytes, len);
        dirty_range_add(&inode->memfile->unsaved, offset, end);
        note_change(core, inode);
    }
    if (inode->memfile->is_new) {
        if (err) {
            inode->memfile->len = 0; /* a part of a value is none */
            note_change(core, inode);
        }
        if (inode->memfile->appends && old == 0) {
            writeback_timer_schedule(core, FIRST_CHECK_MS);
        }
        list_for_each (l, &inode->open.handles) {
            struct handle *h = list_entry(l, struct handle, link);
            h->writer.is_flushed = h->is_fresh = false;
            h->writer.sticky_error = h->is_writable ? err : 0;
            dirty_note(&h->dirty);
        }
    }
    return err;
}

int memfile_setattr(struct core *core, struct inode *inode, const struct stat *attr,
                    unsigned to_set)
{
    int err = 0;
    if (to_set & FUSE_SET_ATTR_SIZE) {
        err = resize(core, inode, (size_t)attr->st_size);
        inode->memfile->has_own_length |= err == 0;
    }
    if (!err && (to_set & (FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_MTIME_NOW))) {
        note_change(core, inode);
    }
    return err;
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
    struct memfile *s = try_calloc(1, sizeof(*s));
    int err = s ? reserve(core, s, len) : ENOMEM;
    if (err) {
        free(s);
        return err;
    }
    core->cache.table.memfile_bytes += MEMFILE_OVERHEAD_BYTES;
    core->cache.table.memfile_count++;
    cache_forget(&core->cache, inode);
    inode->memfile = s;
    s->inode = inode;
    s->maker = maker;
    s->has_maker = maker != 0;
    s->made_ms = core->now.ms;
    list_push_back(&core->creates.files, &s->link);
    writeback_timer_schedule(core, FIRST_CHECK_MS);
    inode_set_kind(inode, INODE_MEMFILE);
    inode->stat_known = true;
    inode->perms_known = true;
    inode->perms = PERMS_ALL;
    if (len > 0) {
        memcpy(s->data, bytes, len);
        dirty_range_add(&s->unsaved, 0, len);
        s->len = len;
    }
    note_change(core, inode);
    return 0;
}

void memfile_free(struct inode_table *t, struct inode *inode)
{
    struct memfile *s = inode->memfile;
    if (s) {
        t->memfile_bytes -= s->cap + MEMFILE_OVERHEAD_BYTES;
        t->memfile_count--;
        list_remove(&s->link);
        if (s->create) {
            deferred_create_cancel(s->create);
        }
        if (s->holder) {
            *s->holder = NULL;
        }
        acl_free(&s->acl);
        free(s->data);
        free(s);
        inode->memfile = NULL;
    }
}

void memfile_drop(struct core *core, struct inode *inode, int err)
{
    inode->memfile->error = err;
    if (inode->open.writers == 0) {
        commit_log_lost(core, inode, err);
    }
}

void memfile_end(struct inode_table *t, struct inode *inode)
{
    memfile_free(t, inode);
    inode_set_kind(inode, INODE_FILE);
}

void memfile_set_acl(struct memfile *s, struct ACL_vector *take_acl)
{
    acl_free(&s->acl);
    s->acl = acl_take(take_acl);
    s->is_acl_inherited = false;
    dirty_note(&s->inode->dirty);
}

void memfile_inherit_acl(struct memfile *s, struct ACL_vector *take_acl)
{
    memfile_set_acl(s, take_acl);
    s->is_acl_inherited = true;
}

int memfile_copy_acl(const struct memfile *s, struct ACL_vector *out)
{
    acl_free(out);
    if (s->is_acl_inherited) {
        return perms_copy_acl(&s->acl, out);
    }
    return s->acl.count == 0 || acl_copy(&s->acl, out) == 0 ? ZOK : ZKC_NO_MEMORY;
}

struct value *memfile_value(const struct inode *inode)
{
    return value_new(inode->memfile->data, inode->memfile->len, 0, 0);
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
