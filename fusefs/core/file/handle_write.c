/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/handle_write.h"

#include <errno.h>
#include <string.h>

#include "common/list.h"
#include "common/try_alloc.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/tree/inode.h"

bool handle_has_unstored(const struct handle *h)
{
    return h->writer.is_dirty || h->commit.in_flight ||
           (h->is_writable && memfile_is_new(h->inode));
}

bool handle_is_mapped_writer(const struct handle *h)
{
    return h->reader.has_filled_pages && handle_has_unstored(h);
}

/* RELEASE comes some time after the last close; the handle does not count as a writer in between. */
bool handle_has_writer(const struct inode *inode, int64_t since_ms)
{
    if (inode->open.writers == 0) {
        return false;
    }
    list_for_each (l, &inode->open.handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        bool was_used = !h->writer.is_flushed && h->writer.used_ms >= since_ms;
        if (h->is_writable && (was_used || h->writer.is_dirty || h->commit.in_flight)) {
            return true;
        }
    }
    return false;
}

size_t handle_limit(const struct handle *h)
{
    const struct core *core = h->core;
    size_t limit = core_value_limit(core, h->node->path);
    size_t used = h->lock.guard ? MULTI_OVERHEAD_BYTES + core_path_bytes(core, h->lock.guard) : 0;
    return limit > used ? limit - used : 0;
}

int handle_write_errno(const struct handle *h)
{
    if (h->writer.sticky_error == EIO) {
        return EIO;
    }
    return h->node->memfile ? h->node->memfile->error : handle_is_deleted(h) ? ESTALE : 0;
}

int handle_store_errno(const struct handle *h)
{
    bool has_bytes = h->is_writable && (h->writer.is_dirty || h->node->memfile);
    return h->writer.sticky_error ? h->writer.sticky_error : has_bytes ? handle_write_errno(h) : 0;
}

void handle_start_new(struct handle *h, struct value *made)
{
    if (!h->is_writable || h->writer.is_append || h->writer.has_data || !made) {
        return;
    }
    value_unref(h->value);
    h->value = value_ref(made);
    dirty_note(&h->dirty);
}

static void note_bytes(struct handle *h, size_t from, size_t to)
{
    dirty_note(&h->dirty);
    dirty_range_add(&h->writer.unsaved, from, to);
}

static int reserve(struct handle *h, size_t len)
{
    if (len <= h->writer.cap) {
        return 0;
    }
    size_t cap = len + len / 2 + 64;
    char *data = try_realloc(h->writer.data, cap);
    if (!data) {
        return ENOMEM;
    }
    h->writer.data = data;
    h->writer.cap = cap;
    return 0;
}

int handle_make_private(struct handle *h)
{
    h->is_fresh = false;
    if (h->writer.has_data || h->writer.is_append) {
        h->writer.has_data = true;
        return 0;
    }
    if (!h->value) {
        return HANDLE_NOT_LOADED;
    }
    if (reserve(h, h->value->len)) {
        return ENOMEM;
    }
    if (h->value->len > 0) {
        memcpy(h->writer.data, h->value->bytes, h->value->len);
    }
    h->writer.len = h->value->len;
    note_bytes(h, 0, h->writer.len);
    h->writer.has_data = true;
    return 0;
}

int handle_make_whole(struct handle *h)
{
    if (!h->writer.is_append) {
        return handle_make_private(h);
    }
    if (!h->value) {
        return HANDLE_NOT_LOADED;
    }
    size_t old = h->value->len;
    if (reserve(h, old + h->writer.len)) {
        return ENOMEM;
    }
    memmove(h->writer.data + old, h->writer.data, h->writer.len);
    memcpy(h->writer.data, h->value->bytes, old);
    h->writer.len += old;
    note_bytes(h, 0, h->writer.len);
    h->writer.has_data = true;
    h->writer.is_append = false;
    h->writer.is_at_end = true;
    return 0;
}

static int extend(struct handle *h, size_t len)
{
    int err = reserve(h, len);
    if (!err && len > h->writer.len) {
        memset(h->writer.data + h->writer.len, 0, len - h->writer.len);
        note_bytes(h, h->writer.len, len);
        h->writer.len = len;
    }
    return err;
}

int handle_write(struct handle *h, const char *bytes, size_t len, off_t offset)
{
    size_t at = h->writer.is_append || h->writer.is_at_end ? h->writer.len : (size_t)offset;
    if (extend(h, at + len)) {
        return ENOMEM;
    }
    if (len > 0) {
        memcpy(h->writer.data + at, bytes, len);
    }
    note_bytes(h, at, at + len);
    h->writer.has_one_write = !h->writer.is_dirty && !h->commit.in_flight;
    h->writer.is_dirty = true;
    handle_note_writer(h);
    h->writer.is_flushed = false;
    h->writer.only_truncated = false;
    return 0;
}

int handle_truncate(struct handle *h, size_t len)
{
    dirty_note(&h->dirty);
    h->is_fresh = false;
    if (len > 0 && extend(h, len)) {
        return ENOMEM;
    }
    if (len == 0) {
        h->writer.sticky_error = 0; /* any other length would keep the hole of a failed write */
        /* The write is conditional if the old value was read. */
        h->writer.any_version = !h->reader.was_read;
        h->writer.only_truncated = true;
        h->writer.has_data = true;
        h->writer.is_at_end = h->writer.is_at_end || h->writer.is_append;
        h->writer.is_append = false;
        h->writer.len = 0;
    } else {
        h->writer.len = len;
        h->writer.only_truncated = false;
    }
    h->writer.has_one_write = false;
    h->writer.is_dirty = true;
    handle_note_writer(h);
    h->writer.is_flushed = false;
    return 0;
}

size_t handle_appended_lines(const struct handle *h)
{
    if (!h->writer.is_append || h->writer.len == 0 || h->writer.sticky_error) {
        return 0;
    }
    const char *last = memrchr(h->writer.data, '\n', h->writer.len);
    return last ? (size_t)(last - h->writer.data) + 1 : 0;
}

void handle_discard_appended(struct handle *h)
{
    h->writer.len = 0;
    h->writer.sticky_error = 0;
    h->writer.is_dirty = false;
}

void handle_take_back(struct handle *h, size_t len)
{
    if (h->writer.is_append && h->writer.len >= len) {
        h->writer.len -= len;
        h->writer.is_dirty = h->writer.len > 0;
    }
}

void handle_undo_write(struct handle *h, size_t len)
{
    if (h->writer.has_one_write) {
        handle_reset(h);
    } else {
        handle_take_back(h, len);
    }
}
