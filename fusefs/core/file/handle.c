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
#include "fusefs/core/base/planted.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/pass.h"
#include "fusefs/core/file/scratch.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* A file that was changed twice within this time is taken to be changing still, and one that somebody has opened for
 * write, or written to, to be about to. */
enum { CALM_MS = 300 };

/* Between two pages that the kernel reads for one read(2). */
enum { PAGED_MS = 10 };
/* Nobody opens a file, reads it, hears of a change that another host has made meanwhile, and reads again in that time. */
enum { JUST_OPENED_US = 250 };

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
    h->opener = opener;
    h->is_fresh = true;
    h->inode = inode_ref(inode);
    h->node = inode_ref(node);
    h->is_writable = (flags & O_ACCMODE) != O_RDONLY;
    h->is_append = h->is_writable && (flags & O_APPEND);
    h->any_version = h->is_writable && !h->is_append && (flags & O_TRUNC);
    h->seen = node->stat.mzxid;
    inode->told = list_is_empty(&inode->handles) ? h->seen : inode->told;
    list_init(&h->waiters);
    list_init(&h->added);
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
    list_remove(&h->added);
    h->inode->writers -= h->is_writable;
    if (h->inode->dead && list_is_empty(&h->inode->handles)) {
        scratch_free(&h->core->cache.table, h->inode);
    }
    handle_unref(h);
}

void handle_abandon(struct handle *h)
{
    if (h->ops && h->ops->abandon) {
        h->ops->abandon(h);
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
    move_free_poll(h->core, h->poll);
    value_unref(h->value);
    value_unref(h->left);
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
    return h->is_cached;
}

bool handle_is_polled(const struct handle *h)
{
    return h->is_polled;
}

/* ---- readers ------------------------------------------------------------------------------------------- */

bool handle_is_behind(const struct handle *h)
{
    return h->is_cached && h->value && h->value->mzxid != h->node->stat.mzxid;
}

/* Whether a reader through the page cache has read nothing yet. Then he is to get the version that he opened, whose size he may
 * know. If the kernel had its pages, it gave them to him without a word, and only the time tells. */
static bool is_unread(const struct handle *h)
{
    bool has_read_none = h->had_no_pages && h->inode->page_reads == h->page_reads;
    int64_t age_us = h->core->now.us - h->opened_us;
    return !h->pass.is_outdated && !h->pass.has_read &&
           (age_us < JUST_OPENED_US || (has_read_none && age_us < (int64_t)PASS_OPEN_MS * 1000));
}

/* A reader through the page cache is in the middle of a pass, as far as he was seen: or in the middle of a read(2), for
 * which the kernel wants one page after the other. */
static bool is_reading_on(const struct handle *h, int64_t now_ms)
{
    return (h->pass.has_read && !h->pass.is_over) || now_ms - h->paged_ms < PAGED_MS;
}

bool handle_keeps_size(const struct inode *inode)
{
    list_for_each (l, &inode->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        if (handle_is_behind(h) && is_reading_on(h, h->core->now.ms)) {
            return !inode->size_moved;
        }
    }
    return false;
}

bool handle_doubts_pages(const struct inode *inode, int64_t mzxid)
{
    bool may_have_pages = inode->page_mzxid != 0 || inode->page_drops > 0;
    return may_have_pages && inode->page_mzxid != mzxid && handle_find(inode, handle_is_cached);
}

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

/* Gives h the published version; none if its bytes are not kept. */
static void advance(struct handle *h)
{
    value_unref(h->value);
    h->value = h->node->value ? value_ref(h->node->value) : NULL;
}

static void take_present(struct handle *h)
{
    advance(h);
    h->was_read = false;
    if (!h->is_append) {
        drop_committed(h);
    }
}

/* Nobody will write it any more. */
static bool is_gone(const struct inode *node)
{
    return node->dead && !scratch_is(node);
}

/* Whether there is no version for h to move on to: the znode is gone, and its last bytes are not kept. */
static bool is_stranded(const struct handle *h)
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
    return handle_is_old(h) && !is_stranded(h);
}

bool handle_start_over(struct handle *h)
{
    if (h->is_text || h->is_dirty || h->committing) {
        return false;
    }
    drop_committed(h);
    if (!can_move_on(h)) {
        return false;
    }
    take_present(h);
    return h->is_cached;
}

void handle_note_read(const struct handle *h)
{
    struct inode *inode = h->inode;
    if (inode->writers == 0 || inode->read_early) {
        return;
    }
    list_for_each (l, &inode->handles) {
        const struct handle *other = list_entry(l, struct handle, link);
        inode->read_early =
            inode->read_early || (other != h && (other->is_dirty || other->committing));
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

bool handle_may_be_recalled(const struct handle *h)
{
    return h->left && h->inode->page_reads == h->left_reads;
}

/* Whether a new reader can use the page cache. */
static bool may_cache(const struct inode *inode, int64_t now_ms)
{
    bool is_calm = inode->restless_ms == 0 || now_ms - inode->restless_ms > CALM_MS;
    return inode->kind == INODE_FILE && cache_is_covered(inode) &&
           !handle_has_writer(inode, now_ms - CALM_MS) && is_calm &&
           !handle_find(inode, handle_is_behind) && !handle_find(inode, handle_may_be_recalled) &&
           !handle_find(inode, handle_is_polled) && inode->telling == 0;
}

static void note_reader(struct inode *inode, pid_t thread, int64_t now_ms)
{
    if (inode->reader != thread) {
        inode->read_before_ms = inode->read_ms;
    }
    inode->reader = thread;
    inode->read_ms = now_ms;
}

bool handle_may_have_read(const struct inode *inode, pid_t thread, int64_t since_ms)
{
    return inode->reader == thread ||
           (inode->read_before_ms > 0 && inode->read_before_ms >= since_ms);
}

void handle_open_reader(struct handle *h, struct fuse_file_info *fi)
{
    int64_t now_ms = h->core->now.ms;
    struct inode *inode = h->inode;
    zk_assert(h->node->value);
    note_reader(inode, h->opener, now_ms);
    h->value = value_ref(h->node->value);
    cache_touch_value(&h->core->cache, h->node);
    h->is_cached = !h->core->options->direct_io && may_cache(inode, now_ms);
    fi->direct_io = !h->is_cached; /* sendfile and private mappings use pages all the same */
    fi->keep_cache = inode->page_mzxid == h->value->mzxid && inode->page_drops == 0;
    fi->noflush = 1;
    h->pass.opened_ms = h->paged_ms = now_ms;
    h->opened_us = h->core->now.us;
    h->had_no_pages = !fi->keep_cache;
    h->page_reads = inode->page_reads;
    inode->page_mzxid = fi->keep_cache ? inode->page_mzxid : 0;
    inode->page_drops = h->is_cached ? 0 : inode->page_drops;
    inode->size_moved = inode->size_moved && !h->is_cached;
}

bool handle_is_lost(const struct handle *h)
{
    const struct core *core = h->core;
    bool is_expired = h->session_id != 0 && (h->session_id != core->session.id ||
                                             h->session_id == core->expired_session_id);
    return is_expired || h->node->dead;
}

/* Whether the present version has all of h's, and perhaps more behind it: so moving on to it mixes nothing. */
static bool is_continued(const struct handle *h)
{
    return h->value && h->node->value && value_is_prefix(h->value, h->node->value);
}

void handle_advance_readers(struct inode *inode)
{
    if (!inode->value) {
        return;
    }
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (handle_is_behind(h) && (h->is_polled || is_continued(h))) {
            advance(h);
        }
    }
}

void handle_outdate_readers(struct inode *inode)
{
    handle_advance_readers(inode);
    list_for_each (l, &inode->handles) {
        list_entry(l, struct handle, link)->pass.is_outdated = true;
    }
}

/* Whether a read at this offset belongs to a pass that has begun. Through the page cache the kernel reads whole pages, from
 * wherever. */
static bool goes_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return h->is_cached ? is_unread(h) || is_reading_on(h, now_ms)
                        : pass_goes_on(&h->pass, (size_t)offset, now_ms);
}

bool handle_moves_on(const struct handle *h, off_t offset, int64_t now_ms)
{
    return can_move_on(h) &&
           ((!h->is_cached && is_continued(h)) || PLANTED(PASS) || !goes_on(h, offset, now_ms));
}

/* The file has bytes of its own by now, which all handles share (orphan.h). */
static void forget(struct handle *h)
{
    value_unref(h->value);
    h->value = NULL;
    h->has_data = false;
    h->len = 0;
    h->spoiled = 0;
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

/* The kernel gets pages of the version that h has. Older ones have gone if it has been told to drop them, or if it lacks
 * the first one. */
static void note_pages(struct handle *h, off_t offset)
{
    struct inode *inode = h->inode;
    bool has_none = inode->page_mzxid == 0 && (offset == 0 || inode->page_drops > 0);
    bool is_first = offset == 0 && !handle_find(inode, handle_is_behind);
    inode->page_reads++;
    if (inode->page_mzxid != h->value->mzxid) {
        inode->page_mzxid = has_none || is_first ? h->value->mzxid : PAGES_UNSURE;
    }
}

const char *handle_read(struct handle *h, off_t offset, int64_t now_ms, size_t *len)
{
    if (scratch_is(h->inode) && h->value && !goes_on(h, offset, now_ms)) {
        forget(h);
    }
    if (scratch_is(h->inode) && !h->value) {
        *len = h->inode->scratch->len;
        return *len ? h->inode->scratch->data : "";
    }
    if (h->node->value && handle_moves_on(h, offset, now_ms)) {
        take_present(h);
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
    if (h->is_cached) {
        note_pages(h, offset);
        h->paged_ms = now_ms;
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

/* ---- who asks for the size ----------------------------------------------------------------------------------- */

struct handle *handle_find_asker(const struct inode *inode, pid_t thread)
{
    struct handle *own = NULL;
    struct handle *old = NULL;
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->opener == thread) {
            own = h;
            h->paged_ms = 0; /* who asks does not read */
        }
        old = handle_is_old(h) ? h : old;
    }
    return own ? own : old;
}

bool handle_keeps_version(const struct handle *h, off_t offset, int64_t now_ms)
{
    struct pass pass = h->pass;
    pass.has_read = pass.has_read || offset > 0;
    pass.is_outdated = pass.is_outdated || (h->is_cached && !is_unread(h));
    return is_stranded(h) || pass_keeps_size(&pass, (size_t)offset, h->value->len, now_ms);
}

/* Keeps the version for handle_recall, unless the kernel has pages of the present one, and need not read any. */
static void leave(struct handle *h)
{
    if (handle_may_be_recalled(h)) {
        return;
    }
    value_unref(h->left);
    bool must_read = h->inode->page_mzxid != h->node->stat.mzxid;
    h->left = must_read && h->value ? value_ref(h->value) : NULL;
    h->left_reads = h->inode->page_reads;
}

bool handle_look(struct handle *h, off_t offset)
{
    bool goes_on = offset > 0 && !h->pass.is_over;
    if (is_stranded(h) || (offset == 0 && is_unread(h))) {
        return true;
    }
    if (goes_on && is_continued(h)) {
        advance(h);
        return false;
    }
    if (goes_on) {
        h->pass.has_read = true; /* from pages, of which nobody was told */
        h->pass.is_over = (size_t)offset >= h->value->len; /* he is told so now */
    } else {
        leave(h);
        take_present(h);
        h->pass = (struct pass){ 0 };
    }
    return goes_on;
}

void handle_look_in_vain(struct handle *h)
{
    h->pass = (struct pass){ .has_read = true };
}

bool handle_recall(struct handle *h, off_t offset)
{
    bool has_missed = handle_may_be_recalled(h);
    if (!h->left || (offset == 0 && has_missed)) {
        return false;
    }
    if (has_missed) {
        value_unref(h->value);
        h->value = h->left;
        h->pass = (struct pass){ .has_read = true };
    } else {
        value_unref(h->left);
    }
    h->left = NULL;
    return has_missed;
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

struct handle *handle_find_opened(const struct inode *inode, pid_t opener)
{
    for (struct list *l = inode->handles.prev; l != &inode->handles; l = l->prev) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->is_writable && h->is_fresh && h->opener == opener) {
            return h;
        }
    }
    return NULL;
}

struct handle *handle_find_made(const struct inode *inode, pid_t opener)
{
    list_for_each (l, &inode->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->made_ms > 0 && h->opener == opener) {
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
        if (h->is_dirty && h->changer == changer) {
            return h;
        }
    }
    return NULL;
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
    h->spoiled = 0;
    if (len == 0) {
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

void handle_drop_added(struct handle *h)
{
    h->len = 0;
    h->spoiled = 0;
    h->is_dirty = false;
}

size_t handle_added_lines(const struct handle *h)
{
    if (!h->is_append || h->len == 0 || h->spoiled) {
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
    bool has_changed = h->is_dirty || (h->has_data && !h->is_append);
    return handle_is_old(h) || (has_changed && !handle_find(h->inode, handle_is_cached));
}

size_t handle_size(const struct handle *h)
{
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
