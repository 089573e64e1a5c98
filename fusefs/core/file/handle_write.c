/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/handle_write.h"

#include <errno.h>
#include <string.h>

#include "common/assert.h"
#include "common/list.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/tree/inode.h"

static enum write_state state_of(bool is_dirty, bool is_flushed)
{
    if (is_flushed) {
        return is_dirty ? WRITE_FLUSHING : WRITE_FLUSHED;
    }
    return is_dirty ? WRITE_DIRTY : WRITE_CLEAN;
}

void writer_step(struct handle_writer *writer, enum write_event event)
{
    bool is_flushed = writer_is_flushed(writer);
    switch (event) {
    case WRITE_ON_COPIED:
        writer->mode = writer_writes_at_end(writer) ? WRITE_WHOLE_APPEND : WRITE_WHOLE;
        break;
    case WRITE_ON_DROPPED:
        writer->mode = writer_writes_at_end(writer) ? WRITE_APPEND : WRITE_UNBUFFERED;
        writer->state = state_of(false, is_flushed);
        writer->buffer.len = 0;
        break;
    case WRITE_ON_CHANGED:
        writer->state = WRITE_DIRTY;
        break;
    case WRITE_ON_SHARED:
        writer->state = state_of(writer_is_dirty(writer), false);
        break;
    case WRITE_ON_SENT:
        writer->state = state_of(false, is_flushed);
        break;
    case WRITE_ON_REFUSED:
        /* The buffer may have been dropped meanwhile, see orphan.h. */
        writer->state = state_of(writer->mode != WRITE_UNBUFFERED, is_flushed);
        break;
    case WRITE_ON_CLOSED:
        writer->state = state_of(writer_is_dirty(writer), true);
        break;
    }
    if (writer->mode == WRITE_UNBUFFERED) {
        zk_assert(!writer_is_dirty(writer));
        zk_assert(writer->buffer.len == 0);
    }
}

bool handle_has_unstored(const struct handle *h)
{
    return writer_is_dirty(&h->writer) || h->commit.in_flight ||
           (h->is_writable && memfile_is_new(h->inode));
}

bool handle_is_mapped_writer(const struct handle *h)
{
    return (h->reader.has_filled_pages || h->writer.has_pages) && handle_has_unstored(h);
}

static bool holds_pages(const struct handle *h)
{
    return h->writer.has_pages && handle_has_unstored(h);
}

/* The pages are of the version that was last read for them, or that a lock has brought. */
struct handle *handle_for_page(struct handle *h)
{
    struct handle *holder = handle_find_writer(h->inode, holds_pages);
    if (holder) {
        return holder;
    }
    struct handle *newest = writer_writes_at_end(&h->writer) ? NULL : h;
    list_for_each (l, &open_files_of(h->inode)->handles) {
        struct handle *other = list_entry(l, struct handle, link);
        bool can_take =
            other->is_writable && other->value && !other->writer.sticky_error &&
            !writer_writes_at_end(&other->writer) && handle_is_lock_in_order(other) &&
            (other == h || !handle_has_unstored(other) || other->reader.has_filled_pages);
        if (can_take && handle_guard(other) && !handle_is_old(other)) {
            return other;
        }
        bool may_be_mapped = other->reader.has_filled_pages || other->writer.has_pages;
        if (can_take && may_be_mapped &&
            (!newest || !newest->value || other->value->mzxid > newest->value->mzxid)) {
            newest = other;
        }
    }
    return newest ? newest : h;
}

struct handle *handle_find_page_holder(const struct handle *h)
{
    if (!h->is_writable || handle_has_unstored(h) || memfile_is(h->inode)) {
        return NULL;
    }
    return handle_find_writer(h->inode, holds_pages);
}

static bool has_first_contents(const struct handle *h)
{
    return h->made_ms > 0 && h->writer.mode != WRITE_UNBUFFERED && !h->writer.sticky_error &&
           handle_has_unstored(h);
}

const struct handle *handle_find_creator(const struct inode *inode)
{
    bool is_blank =
        inode->kind == INODE_FILE && inode->stat.version == 0 && inode->stat.dataLength == 0;
    return is_blank && !inode->dead ? handle_find_writer(inode, has_first_contents) : NULL;
}

const struct handle *handle_follows_creator(const struct handle *h)
{
    return h->writer.mode == WRITE_UNBUFFERED ? handle_find_creator(h->inode) : NULL;
}

/* RELEASE comes some time after the last close; the handle does not count as a writer in between. */
bool handle_has_writer(const struct inode *inode, int64_t since_ms)
{
    if (open_files_of(inode)->writers == 0) {
        return false;
    }
    list_for_each (l, &open_files_of(inode)->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        bool was_used = !writer_is_flushed(&h->writer) && h->writer.used_ms >= since_ms;
        if (h->is_writable && (was_used || writer_is_dirty(&h->writer) || h->commit.in_flight)) {
            return true;
        }
    }
    return false;
}

size_t handle_limit(const struct handle *h)
{
    const struct core *core = h->core;
    size_t limit = core_value_limit(core, h->node->path);
    size_t used =
        handle_guard(h) ? MULTI_OVERHEAD_BYTES + core_path_bytes(core, handle_guard(h)) : 0;
    return limit > used ? limit - used : 0;
}

int handle_write_errno(const struct handle *h)
{
    if (h->writer.sticky_error == EIO) {
        return EIO;
    }
    if (h->node->memfile) {
        return h->node->memfile->error;
    }
    return handle_is_deleted(h) ? ESTALE : 0;
}

int handle_store_errno(const struct handle *h)
{
    if (h->writer.sticky_error) {
        return h->writer.sticky_error;
    }
    bool has_bytes = h->is_writable && (writer_is_dirty(&h->writer) || h->node->memfile);
    return has_bytes ? handle_write_errno(h) : 0;
}

void handle_start_new(struct handle *h, struct value *made)
{
    if (!h->is_writable || h->writer.mode != WRITE_UNBUFFERED || !made) {
        return;
    }
    value_unref(h->value);
    h->value = value_ref(made);
    dirty_note(&h->dirty);
}

/* Makes room for that length, and for growth. False without memory. */
static bool reserve(struct handle *h, size_t len)
{
    struct write_buffer *buffer = &h->writer.buffer;
    dirty_note(&h->dirty);
    return len <= buffer->cap || write_buffer_reserve(buffer, len + len / 2 + 64);
}

int handle_make_private(struct handle *h)
{
    h->is_fresh = false;
    return h->writer.mode == WRITE_APPEND ? 0 : handle_make_whole(h);
}

int handle_make_whole(struct handle *h)
{
    if (writer_is_whole(&h->writer)) {
        return 0;
    }
    if (!h->value) {
        return HANDLE_NOT_LOADED;
    }
    const struct handle *creator = handle_follows_creator(h);
    const char *bytes = creator ? creator->writer.buffer.data : h->value->bytes;
    size_t len = creator ? creator->writer.buffer.len : h->value->len;
    if (!reserve(h, len + h->writer.buffer.len)) {
        return ENOMEM;
    }
    write_buffer_prepend(&h->writer.buffer, bytes, len);
    writer_step(&h->writer, WRITE_ON_COPIED);
    return 0;
}

int handle_write(struct handle *h, const char *bytes, size_t len, off_t offset)
{
    struct handle_writer *writer = &h->writer;
    size_t at = writer_writes_at_end(writer) ? writer->buffer.len : (size_t)offset;
    if (!reserve(h, at + len)) {
        return ENOMEM;
    }
    write_buffer_write(&writer->buffer, at, bytes, len);
    writer->has_one_write = !writer_is_dirty(writer) && !h->commit.in_flight;
    writer_step(writer, WRITE_ON_CHANGED);
    handle_note_writer(h);
    return 0;
}

int handle_truncate(struct handle *h, size_t len)
{
    struct handle_writer *writer = &h->writer;
    zk_assert(len == 0 || writer_is_whole(writer));
    h->is_fresh = false;
    if (!reserve(h, len)) {
        return ENOMEM;
    }
    if (len == 0) {
        writer->sticky_error = 0; /* any other length would keep the hole of a failed write */
        /* The write is conditional if the old value was read. */
        writer->any_version = !h->reader.was_read;
        writer_step(writer, WRITE_ON_COPIED);
    }
    write_buffer_resize(&writer->buffer, len);
    writer->has_one_write = false;
    writer_step(writer, WRITE_ON_CHANGED);
    handle_note_writer(h);
    return 0;
}

size_t handle_appended_lines(const struct handle *h)
{
    const struct write_buffer *buffer = &h->writer.buffer;
    if (h->writer.mode != WRITE_APPEND || buffer->len == 0 || h->writer.sticky_error) {
        return 0;
    }
    const char *last = memrchr(buffer->data, '\n', buffer->len);
    return last ? (size_t)(last - buffer->data) + 1 : 0;
}

void handle_discard_appended(struct handle *h)
{
    zk_assert(h->writer.mode == WRITE_APPEND);
    h->writer.sticky_error = 0;
    writer_step(&h->writer, WRITE_ON_DROPPED);
}

void handle_take_back(struct handle *h, size_t len)
{
    struct write_buffer *buffer = &h->writer.buffer;
    if (h->writer.mode != WRITE_APPEND || buffer->len < len) {
        return;
    }
    write_buffer_resize(buffer, buffer->len - len);
    writer_step(&h->writer, buffer->len > 0 ? WRITE_ON_REFUSED : WRITE_ON_DROPPED);
}

void handle_undo_write(struct handle *h, size_t len)
{
    if (h->writer.has_one_write) {
        handle_reset(h);
    } else {
        handle_take_back(h, len);
    }
}
