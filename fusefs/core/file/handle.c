/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/handle.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include <fuse_lowlevel.h>

#include "common/assert.h"
#include "common/list.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/pass.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* Its time, when it was made, is the present still. */
enum { JUST_MS = 1000 };

struct value *handle_first_value(const struct inode *node)
{
    if (node->value) {
        return value_ref(node->value);
    }
    if (node->kind == INODE_DIR && node->stat_known) {
        return value_new(NULL, 0, node->stat.mzxid, node->stat.version);
    }
    return NULL;
}

struct handle *handle_new(struct core *core, struct inode *inode, struct inode *node, int flags,
                          pid_t opener)
{
    struct handle *h = xcalloc(1, sizeof(*h));
    h->core = core;
    h->refs = 1;
    h->opener.thread = opener;
    h->changer = opener;
    h->is_fresh = true;
    h->inode = inode_ref(inode);
    h->node = inode_ref(node);
    h->is_writable = (flags & O_ACCMODE) != O_RDONLY;
    h->is_append = h->is_writable && (flags & O_APPEND);
    h->any_version = h->is_writable && !h->is_append && (flags & O_TRUNC);
    h->seen = node->stat.mzxid;
    inode->told = list_is_empty(&inode->handles) ? h->seen : inode->told;
    list_init(&h->waiters);
    list_init(&h->appenders);
    list_push_back(&inode->handles, &h->link);
    inode->writers += h->is_writable;
    return h;
}

void handle_start_new(struct handle *h, struct value *made)
{
    if (!h->is_writable || h->is_append || h->has_data || !made) {
        return;
    }
    value_unref(h->value);
    h->value = value_ref(made);
}

void handle_release(struct handle *h)
{
    list_remove(&h->link);
    list_remove(&h->appenders);
    h->inode->writers -= h->is_writable;
    if (h->inode->dead && list_is_empty(&h->inode->handles)) {
        memfile_free(&h->core->cache.table, h->inode);
    }
    handle_unref(h);
}

void handle_abandon(struct handle *h)
{
    if (h->ops && h->ops->abandon) {
        h->ops->abandon(h);
    } else if (h->is_writable && memfile_is_new(h->inode)) {
        deferred_create_start(h->core, h->inode, NULL, NULL);
    }
    handle_release(h);
}

void handle_release_all(struct core *core)
{
    struct list *all = &core->cache.table.all;
    list_for_each (l, all) {
        inode_ref(list_entry(l, struct inode, all)); /* none is freed before the table's end */
    }
    list_for_each (l, all) {
        list_for_each_safe (it, next, &list_entry(l, struct inode, all)->handles) {
            handle_release(list_entry(it, struct handle, link));
        }
    }
}

struct handle *handle_ref(struct handle *h)
{
    h->refs++;
    return h;
}

void handle_unref(struct handle *h)
{
    if (!h || --h->refs > 0) {
        return;
    }
    action_free_poll(h->core, h->poll);
    value_unref(h->value);
    value_unref(h->cached.left);
    core_unref(h->core, h->node);
    core_unref(h->core, h->inode);
    free(h->guard);
    free(h->data);
    free(h);
}

struct handle *handle_find(const struct inode *inode, bool (*is_it)(const struct handle *h))
{
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (is_it(h)) {
            return h;
        }
    }
    return NULL;
}

bool handle_is_cached(const struct handle *h)
{
    return h->cached.is_cached;
}

bool handle_is_polled(const struct handle *h)
{
    return h->is_polled;
}

/* ---- readers ------------------------------------------------------------------------------------------- */

bool handle_is_locked(const struct handle *h)
{
    return h->guard || !handle_is_lock_in_order(h);
}

static void drop_committed(struct handle *h)
{
    h->has_data = false;
    h->len = 0;
    h->any_version = false;
}

void handle_advance(struct handle *h)
{
    value_unref(h->value);
    h->value = h->node->value ? value_ref(h->node->value) : NULL;
}

void handle_take_present(struct handle *h)
{
    handle_advance(h);
    h->was_read = false;
    if (!h->is_append) {
        drop_committed(h);
    }
}

/* Nobody will write it any more. */
static bool is_gone(const struct inode *node)
{
    return node->dead && !memfile_is(node);
}

bool handle_is_stranded(const struct handle *h)
{
    return is_gone(h->node) && !h->node->value;
}

bool handle_is_old(const struct handle *h)
{
    bool is_bound = !h->is_append && (h->is_dirty || h->committing);
    return h->value && !h->is_text && !is_bound && h->value->mzxid != h->node->stat.mzxid;
}

/* Whether the file has a newer version than h, and h can get it. */
static bool can_move_on(const struct handle *h)
{
    return handle_is_old(h) && !handle_is_stranded(h);
}

bool handle_start_over(struct handle *h)
{
    if (h->is_text || h->is_dirty || h->committing) {
        return false;
    }
    drop_committed(h);
    h->pass.is_over = h->pass.is_over || !h->cached.is_cached;
    if (!can_move_on(h)) {
        return false;
    }
    handle_take_present(h);
    return h->cached.is_cached;
}

void handle_note_read(const struct handle *h)
{
    struct inode *inode = h->inode;
    if (inode->writers == 0 || inode->read_early) {
        return;
    }
    list_for_each (l, &inode->handles) {
        const struct handle *other = list_entry(l, struct handle, link);
        inode->read_early = inode->read_early || (other != h && handle_has_unstored(other));
    }
}

/* RELEASE comes some time after the last close; who opens the file in between need not be told of the writer. */
bool handle_has_writer(const struct inode *inode, int64_t since_ms)
{
    if (inode->writers == 0) {
        return false;
    }
    list_for_each (l, &inode->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        bool was_used = !h->is_flushed && h->used_ms >= since_ms;
        if (h->is_writable && (was_used || h->is_dirty || h->committing)) {
            return true;
        }
    }
    return false;
}

void handle_open_reader(struct handle *h, struct fuse_file_info *fi)
{
    zk_assert(h->node->value);
    h->value = value_ref(h->node->value);
    cache_touch_value(&h->core->cache, h->node);
    h->pass.opened_ms = h->core->now.ms;
    fi->direct_io = 1;
    fi->noflush = 1;
    h->core->compat->open_reader(h, fi);
}

bool handle_is_lost(const struct handle *h)
{
    const struct core *core = h->core;
    bool is_expired = h->session_id != 0 && (h->session_id != core->session.id ||
                                             h->session_id == core->expired_session_id);
    return is_expired || h->node->dead;
}

bool handle_is_continued(const struct handle *h)
{
    return h->value && h->node->value && value_is_prefix(h->value, h->node->value);
}

void handle_outdate_readers(const struct core *core, struct inode *inode)
{
    core->compat->advance_cached_readers(inode);
    list_for_each (l, &inode->handles) {
        list_entry(l, struct handle, link)->pass.is_outdated = true;
    }
}

/* Whether a read at this offset belongs to a pass that has begun. Through the page cache the kernel reads whole pages, from
 * wherever. */
static bool goes_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return h->cached.is_cached ? h->core->compat->is_in_cached_pass(h)
                               : pass_goes_on(&h->pass, (size_t)offset, now_ms);
}

bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return can_move_on(h) && ((!h->cached.is_cached && handle_is_continued(h)) || MUTANT(PASS) ||
                              !goes_on(h, offset, now_ms));
}

/* The file has bytes of its own by now, which all handles share (orphan.h). */
static void forget(struct handle *h)
{
    value_unref(h->value);
    h->value = NULL;
    h->has_data = false;
    h->len = 0;
    h->sticky_error = 0;
    h->is_dirty = false;
    h->is_append = h->is_append || h->is_at_end;
    h->is_at_end = false;
}

void handle_share(struct handle *h, const struct value *whole, int64_t now_ms)
{
    if (!handle_is_old(h) || value_is_prefix(h->value, whole) || !goes_on(h, 1, now_ms)) {
        forget(h);
    }
}

const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len)
{
    if (memfile_is(h->inode) && h->value && !goes_on(h, offset, now_ms)) {
        forget(h);
    }
    if (memfile_is(h->inode) && !h->value) {
        *len = handle_size(h);
        return *len ? h->inode->memfile->data : "";
    }
    if (h->node->value && handle_moves_on(h, offset, now_ms)) {
        handle_take_present(h);
    }
    if (h->has_data && !h->is_append) {
        *len = h->len;
        return h->data ? h->data : "";
    }
    if (!h->value) {
        return NULL;
    }
    h->was_read = true;
    h->any_version = false; /* what he has seen he changes */
    h->is_fresh = false;
    if (h->cached.is_cached) {
        h->core->compat->note_cached_read(h, offset);
    } else {
        pass_note_read(&h->pass, (size_t)offset, h->value->len);
    }
    if (!h->is_text) {
        h->seen = h->value->mzxid;
        h->poll_reports = 0;
    }
    *len = h->value->len;
    return h->value->bytes;
}

/* ---- writers ------------------------------------------------------------------------------------------- */

static int reserve(struct handle *h, size_t len)
{
    if (len <= h->cap) {
        return 0;
    }
    size_t cap = len + len / 2 + 64;
    char *data = try_realloc(h->data, cap);
    if (!data) {
        return ENOMEM;
    }
    h->data = data;
    h->cap = cap;
    return 0;
}

struct handle *handle_find_made(const struct inode *inode, pid_t opener)
{
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->made_ms > 0 && thread_is_same(h->opener.thread, opener)) {
            return h;
        }
    }
    return NULL;
}

bool handle_is_just_made(const struct handle *h, int64_t now_ms)
{
    const struct Stat *stat = &h->node->stat;
    return h->made_ms > 0 && h->is_fresh && now_ms - h->made_ms < JUST_MS &&
           stat->mzxid == stat->czxid;
}

struct handle *handle_find_changed(const struct inode *inode, pid_t changer)
{
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (handle_has_unstored(h) && thread_is_same(h->changer, changer)) {
            return h;
        }
    }
    return NULL;
}

bool handle_has_unstored(const struct handle *h)
{
    return h->is_dirty || h->committing || (h->is_writable && memfile_is_new(h->inode));
}

bool handle_is_mapped_writer(const struct handle *h)
{
    return h->has_filled_pages && handle_has_unstored(h);
}

bool handle_is_unread_stale(const struct handle *h)
{
    return handle_is_old(h) &&
           (handle_is_stranded(h) || pass_goes_on(&h->pass, 0, h->core->now.ms));
}

const struct handle *handle_find_for_size(const struct inode *inode, pid_t thread)
{
    const struct handle *found = NULL;
    size_t size = memfile_is_new(inode) ? 0 : (size_t)inode->stat.dataLength;
    list_for_each (l, &inode->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        bool is_writer = handle_has_unstored(h);
        bool has_size = is_writer || handle_is_unread_stale(h);
        pid_t user = is_writer ? h->changer : h->opener.thread;
        if (thread_is_same(user, thread) && is_writer) {
            return h;
        }
        if (thread_is_same(user, thread)) {
            found = has_size ? h : NULL;
        } else if (thread == 0 && user == 0 && has_size && handle_size(h) > size) {
            found = h;
            size = handle_size(h);
        }
    }
    return found;
}

int handle_write_errno(const struct handle *h)
{
    return h->node->memfile ? h->node->memfile->error : is_gone(h->node) ? ESTALE : 0;
}

int handle_store_errno(const struct handle *h)
{
    bool has_bytes = h->is_writable && (h->is_dirty || h->node->memfile);
    return h->sticky_error ? h->sticky_error : has_bytes ? handle_write_errno(h) : 0;
}

int handle_make_private(struct handle *h)
{
    h->is_fresh = false;
    if (h->has_data || h->is_append) {
        h->has_data = true;
        return 0;
    }
    if (!h->value) {
        return HANDLE_NOT_LOADED;
    }
    if (reserve(h, h->value->len)) {
        return ENOMEM;
    }
    if (h->value->len > 0) {
        memcpy(h->data, h->value->bytes, h->value->len);
    }
    h->len = h->value->len;
    h->has_data = true;
    return 0;
}

int handle_make_whole(struct handle *h)
{
    if (!h->is_append) {
        return handle_make_private(h);
    }
    if (!h->value) {
        return HANDLE_NOT_LOADED;
    }
    size_t old = h->value->len;
    if (reserve(h, old + h->len)) {
        return ENOMEM;
    }
    memmove(h->data + old, h->data, h->len);
    memcpy(h->data, h->value->bytes, old);
    h->len += old;
    h->has_data = true;
    h->is_append = false;
    h->is_at_end = true;
    return 0;
}

static int extend(struct handle *h, size_t len)
{
    int err = reserve(h, len);
    if (!err && len > h->len) {
        memset(h->data + h->len, 0, len - h->len);
        h->len = len;
    }
    return err;
}

int handle_write(struct handle *h, const char *bytes, size_t len, off_t offset)
{
    size_t at = h->is_append || h->is_at_end ? h->len : (size_t)offset;
    if (extend(h, at + len)) {
        return ENOMEM;
    }
    if (len > 0) {
        memcpy(h->data + at, bytes, len);
    }
    h->has_one_write = !h->is_dirty && !h->committing;
    h->is_dirty = true;
    h->is_flushed = false;
    h->only_truncated = false;
    return 0;
}

int handle_truncate(struct handle *h, size_t len)
{
    h->is_fresh = false;
    if (len > 0 && extend(h, len)) {
        return ENOMEM;
    }
    if (len == 0) {
        h->sticky_error = 0; /* any other length would keep the hole of a failed write */
        /* Who has not looked at the old value replaces it; who has, changes it. */
        h->any_version = !h->was_read;
        h->only_truncated = true;
        h->has_data = true;
        h->is_at_end = h->is_at_end || h->is_append;
        h->is_append = false;
        h->len = 0;
    } else {
        h->len = len;
        h->only_truncated = false;
    }
    h->has_one_write = false;
    h->is_dirty = true;
    h->is_flushed = false;
    return 0;
}

void handle_discard_appended(struct handle *h)
{
    h->len = 0;
    h->sticky_error = 0;
    h->is_dirty = false;
}

size_t handle_appended_lines(const struct handle *h)
{
    if (!h->is_append || h->len == 0 || h->sticky_error) {
        return 0;
    }
    const char *last = memrchr(h->data, '\n', h->len);
    return last ? (size_t)(last - h->data) + 1 : 0;
}

void handle_take_back(struct handle *h, size_t len)
{
    if (h->is_append && h->len >= len) {
        h->len -= len;
        h->is_dirty = h->len > 0;
    }
}

void handle_undo_write(struct handle *h, size_t len)
{
    if (h->has_one_write) {
        forget(h);
    } else {
        handle_take_back(h, len);
    }
}

bool handle_has_own_size(const struct handle *h)
{
    bool has_changed = handle_has_unstored(h) || (h->has_data && !h->is_append);
    return handle_is_old(h) || (has_changed && !handle_find(h->inode, handle_is_cached));
}

size_t handle_size(const struct handle *h)
{
    if (h->inode->memfile && !h->value) {
        return h->inode->memfile->is_new && !h->is_writable ? 0 : h->inode->memfile->len;
    }
    if (h->has_data && !h->is_append) {
        return h->len;
    }
    /* What is added goes behind what is there by now. */
    bool is_held = h->value && (h->is_text || !h->is_append);
    size_t base = is_held ? h->value->len : (size_t)h->node->stat.dataLength;
    return base + h->len;
}

size_t handle_limit(const struct handle *h)
{
    const struct core *core = h->core;
    size_t limit = core_value_limit(core, h->node->path);
    size_t used = h->guard ? MULTI_OVERHEAD_BYTES + core_path_bytes(core, h->guard) : 0;
    return limit > used ? limit - used : 0;
}
