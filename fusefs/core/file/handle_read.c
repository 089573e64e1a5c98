/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/handle_read.h"

#include <fuse_lowlevel.h>

#include "common/assert.h"
#include "common/list.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/pass.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

bool handle_is_cached(const struct handle *h)
{
    return h->cached != NULL;
}

bool handle_is_stranded(const struct handle *h)
{
    return handle_is_deleted(h) && !h->node->value;
}

bool handle_is_old(const struct handle *h)
{
    bool is_bound = h->draft.base != DRAFT_APPENDS && (h->draft.is_dirty || h->commit.in_flight);
    return h->value && !h->is_text && !is_bound && h->value->mzxid != h->node->stat.mzxid;
}

bool handle_is_unread_stale(const struct handle *h)
{
    return handle_is_old(h) &&
           (handle_is_stranded(h) || pass_goes_on(&h->reader.pass, 0, h->core->now.ms));
}

bool handle_is_continued(const struct handle *h)
{
    return h->value && h->node->value && value_is_prefix(h->value, h->node->value);
}

void handle_open_reader(struct handle *h, struct fuse_file_info *fi)
{
    zk_assert(h->node->value);
    h->value = value_ref(h->node->value);
    cache_touch_value(&h->core->cache, h->node);
    h->reader.pass.opened_ms = h->core->now.ms;
    fi->direct_io = 1;
    fi->noflush = 1;
    h->core->compat->open_reader(h, fi);
}

static void drop_committed(struct handle *h)
{
    handle_drop_draft(h);
    h->writer.replaces = false;
}

void handle_advance(struct handle *h)
{
    dirty_note(&h->dirty);
    value_unref(h->value);
    h->value = h->node->value ? value_ref(h->node->value) : NULL;
}

void handle_take_present(struct handle *h)
{
    handle_advance(h);
    h->reader.was_read = false;
    if (h->draft.base != DRAFT_APPENDS) {
        drop_committed(h);
    }
}

/* Returns true if the file has a newer version than the one that h holds, and h can get it. */
static bool can_move_on(const struct handle *h)
{
    return handle_is_old(h) && !handle_is_stranded(h);
}

bool handle_start_over(struct handle *h)
{
    if (h->is_text || h->draft.is_dirty || h->commit.in_flight) {
        return false;
    }
    drop_committed(h);
    if (!h->cached) {
        pass_end(&h->reader.pass);
        dirty_note(&h->dirty);
    }
    if (!can_move_on(h)) {
        return false;
    }
    handle_take_present(h);
    return handle_is_cached(h);
}

/* Returns true if h is writable and the file has only been touched since h got its version. That
 * means that the znode's version has increased by one while its bytes are unchanged, as after
 * touch(1). */
static bool is_touched(const struct handle *h)
{
    const struct value *now = h->node->value;
    return h->is_writable && h->value && !h->is_text && !h->commit.in_flight && now &&
           (int64_t)now->version == (int64_t)h->value->version + 1 && now->len == h->value->len &&
           value_is_prefix(h->value, now);
}

void handle_outdate_readers(const struct core *core, struct inode *inode)
{
    core->compat->advance_cached_readers(inode);
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (is_touched(h)) {
            /* A touch on this host must not cause a version conflict for the handle's edit. */
            handle_advance(h);
        }
        h->reader.pass.is_outdated = true;
        dirty_note(&h->dirty);
    }
}

/* Returns true if a read at this offset meets the end of h's version a second time (pass.h). If the
 * latest value is not cached, it has to be fetched first, because it may be an append. */
static bool repeats_end(const struct handle *h, off_t offset)
{
    return (h->node->value || memfile_is(h->inode)) &&
           pass_repeats_end(&h->reader.pass, (size_t)offset);
}

/* Returns true if a read at this offset continues an unfinished read-through of the file, and so
 * must see the same version as the earlier reads. The offset is ignored for a handle that uses the
 * page cache, because the kernel then reads whole pages in any order. */
static bool goes_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return h->cached
               ? h->core->compat->is_in_cached_pass(h)
               : pass_goes_on(&h->reader.pass, (size_t)offset, now_ms) || repeats_end(h, offset);
}

bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return can_move_on(h) &&
           ((!h->cached && handle_is_continued(h)) || MUTANT(PASS) || !goes_on(h, offset, now_ms));
}

void handle_share(struct handle *h, const struct value *whole, int64_t now_ms)
{
    /* For a handle that uses the page cache, only the next GETATTR shows whether the reader is
     * partway through the file, so assume that it is. */
    bool may_go_on = h->cached || goes_on(h, 1, now_ms) || h->reader.pass.has_met_end;
    if (!handle_is_old(h) || value_is_prefix(h->value, whole) || !may_go_on) {
        handle_reset(h);
    }
}

void handle_hold_unstored(struct handle *h, const struct draft *draft)
{
    struct value *copy = h->is_writable ? NULL : value_new(draft->data, draft->len, 0, 0);
    if (copy) {
        value_unref(h->value);
        h->value = copy;
        dirty_note(&h->dirty);
    }
}

static void note_read(struct handle *h, off_t offset, size_t len)
{
    pass_note_read(&h->reader.pass, (size_t)offset, len);
    if (h->is_writable && h->reader.pass.is_over) {
        /* A writer does not linger on an old version, on which its changes would conflict. */
        pass_end(&h->reader.pass);
    }
}

const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len)
{
    if (memfile_is(h->inode) && h->value && !goes_on(h, offset, now_ms)) {
        handle_reset(h);
    }
    if (memfile_is(h->inode) && !h->value) {
        if (h->cached) {
            h->core->compat->note_cached_read(h, offset);
        }
        *len = handle_size(h);
        note_read(h, offset, *len);
        return *len ? h->inode->memfile->draft.data : "";
    }
    if (h->node->value && handle_moves_on(h, offset, now_ms)) {
        handle_take_present(h);
    }
    if (draft_is_whole(&h->draft)) {
        *len = h->draft.len;
        return draft_bytes(&h->draft);
    }
    const struct handle *creator = handle_follows_creator(h);
    if (creator) {
        h->is_fresh = false;
        *len = creator->draft.len;
        if (offset == 0 || !h->reader.pass.has_read) {
            handle_hold_unstored(h, &creator->draft);
        }
        note_read(h, offset, *len);
        return draft_bytes(&creator->draft);
    }
    if (!h->value) {
        return NULL;
    }
    h->reader.was_read = true;
    /* After a read, changes are stored only if the znode still has the version that was read. */
    h->writer.replaces = false;
    h->is_fresh = false;
    if (h->cached) {
        h->core->compat->note_cached_read(h, offset);
    } else {
        note_read(h, offset, h->value->len);
    }
    if (!h->is_text) {
        h->reader.seen = h->value->mzxid;
    }
    *len = h->value->len;
    return h->value->bytes;
}
