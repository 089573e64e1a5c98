/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/page_cache.h"

#include <errno.h>
#include <stdlib.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/attr.h"
#include "fusefs/core/file/early_reader.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/pass.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* A file is expected to change again if it has changed twice, or was open for writing, within the
 * last CALM_MS milliseconds. */
enum { CALM_MS = 300 };
/* The longest expected pause between two READ requests that belong to the same read(2). */
enum { PAGED_MS = 10 };
/* A handle that is younger than this many microseconds is assumed to have read nothing yet. In so
 * short a time, a program cannot open a file, read it, learn of a remote change and read it
 * again. */
enum { JUST_OPENED_US = 250 };
enum { NS_PER_MS = 1000000 };

bool page_cache_is_stale(const struct handle *h)
{
    return h->cached && h->value && h->value->mzxid != h->node->stat.mzxid;
}

/* Returns true if the reader seems to have read nothing yet. If the kernel already had the pages,
 * reads are invisible to the daemon, and the only evidence is the time since the open. */
static bool is_unread(const struct handle *h)
{
    bool has_read_none = h->cached->had_no_pages && h->inode->pages->reads == h->cached->page_reads;
    int64_t age_us = h->core->now.us - h->cached->opened_us;
    return !h->reader.pass.is_outdated && !h->reader.pass.has_read &&
           (age_us < JUST_OPENED_US || (has_read_none && age_us < (int64_t)PASS_OPEN_MS * 1000));
}

static bool is_reading_on(const struct handle *h, int64_t now_ms)
{
    return (h->reader.pass.has_read && !h->reader.pass.is_over) ||
           now_ms - h->cached->paged_ms < PAGED_MS;
}

bool page_cache_is_in_pass(const struct handle *h)
{
    return is_unread(h) || is_reading_on(h, h->core->now.ms);
}

bool page_cache_keeps_size(const struct inode *inode)
{
    if (!open_files_of(inode)->has_cached) {
        return false;
    }
    list_for_each (l, &open_files_of(inode)->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        if (page_cache_is_stale(h) && is_reading_on(h, h->core->now.ms)) {
            return !inode->pages->size_moved;
        }
    }
    return false;
}

/* Returns true if the kernel may serve a reader cached pages of a version other than mzxid. Old
 * pages are assumed to be gone once the kernel reads new pages. */
static bool may_have_other_pages(const struct inode *inode, int64_t mzxid)
{
    bool may_have_pages = inode->pages->mzxid != 0 || inode->pages->invalidations > 0;
    return may_have_pages && inode->pages->mzxid != mzxid && handle_find(inode, handle_is_cached);
}

bool page_cache_is_current(const struct inode *inode)
{
    return !open_files_of(inode)->has_cached || (!handle_find(inode, page_cache_is_stale) &&
                                                 !may_have_other_pages(inode, inode->stat.mzxid));
}

bool page_cache_may_revert(const struct handle *h)
{
    return h->cached && h->cached->left && h->inode->pages->reads == h->cached->left_reads;
}

static bool may_cache(const struct inode *inode, int64_t now_ms)
{
    bool is_calm = inode->previous_change_ms == 0 || now_ms - inode->previous_change_ms > CALM_MS;
    return inode->kind == INODE_FILE && cache_is_watched(inode) &&
           !handle_has_writer(inode, now_ms - CALM_MS) && is_calm &&
           !handle_find(inode, page_cache_is_stale) && !handle_find(inode, page_cache_may_revert) &&
           !handle_find(inode, handle_is_polled) && !inode_has_stale_data(inode);
}

static struct inode_page_cache *need_pages(struct inode *inode)
{
    if (!inode->pages) {
        inode->pages = xcalloc(1, sizeof(*inode->pages));
    }
    return inode->pages;
}

static void make_cached(struct handle *h)
{
    h->cached = xcalloc(1, sizeof(*h->cached));
    h->inode->open->has_cached = true;
}

void page_cache_open(struct handle *h, struct fuse_file_info *fi)
{
    struct inode *inode = h->inode;
    if (!h->core->options->page_cache) {
        return;
    }
    bool is_cached = may_cache(inode, h->core->now.ms);
    struct inode_page_cache *pages = need_pages(inode);
    fi->direct_io = !is_cached;
    fi->keep_cache = pages->mzxid == h->value->mzxid && pages->invalidations == 0;
    if (!fi->keep_cache) {
        pages->mzxid = 0;
    }
    if (is_cached) {
        make_cached(h);
        *h->cached = (struct handle_page_cache){ .opened_us = h->core->now.us,
                                                 .page_reads = pages->reads,
                                                 .had_no_pages = !fi->keep_cache,
                                                 .paged_ms = h->core->now.ms };
        pages->invalidations = 0;
        pages->size_moved = false;
    }
}

void page_cache_resume(struct handle *h)
{
    make_cached(h);
    need_pages(h->inode)->mzxid = PAGES_UNSURE;
}

void page_cache_free_part(struct handle *h)
{
    if (h->cached) {
        value_unref(h->cached->left);
        free(h->cached);
        h->cached = NULL;
    }
}

void page_cache_forget(struct inode *inode)
{
    inode->pages->mzxid = 0;
}

void page_cache_note_write(struct inode *inode)
{
    if (inode->pages) {
        inode->pages->size_moved = true;
    }
}

/* Records that the kernel is reading new pages of the file. From now on, page_cache_may_revert is
 * false for every handle of the inode. This affects which version of the file save_file records for
 * a handle, so the affected handles are marked as dirty. */
static void note_new_pages(struct inode *inode)
{
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (page_cache_may_revert(h)) {
            dirty_note(&h->dirty);
        }
    }
    inode->pages->reads++;
}

int page_cache_find_truncated(const struct inode *inode, pid_t thread, struct handle **out)
{
    unsigned candidates = 0;
    *out = NULL;
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (h->is_writable && h->is_fresh && h->opener.thread == thread) {
            *out = h;
            candidates++;
        }
    }
    return thread == 0 && candidates > 1 ? ESTALE : 0;
}

void page_cache_advance_readers(struct inode *inode)
{
    if (!inode->value) {
        return;
    }
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (page_cache_is_stale(h) && (handle_is_polled(h) || handle_is_continued(h))) {
            handle_advance(h);
        }
    }
}

/* Records which version of the file the kernel's cached pages now belong to. Pages of older
 * versions are assumed to be gone if they were invalidated, or if the kernel has to request the
 * file's first page while no handle reads an older version through the page cache. */
void page_cache_note_read(struct handle *h, off_t offset)
{
    struct inode *inode = h->inode;
    bool has_none = inode->pages->mzxid == 0 && (offset == 0 || inode->pages->invalidations > 0);
    bool is_first = offset == 0 && !handle_find(inode, page_cache_is_stale);
    h->cached->paged_ms = h->core->now.ms;
    h->cached->poll_reports = 0;
    note_new_pages(inode);
    int64_t mzxid = h->value ? h->value->mzxid : inode->stat.mzxid;
    if (inode->pages->mzxid != mzxid) {
        inode->pages->mzxid = has_none || is_first ? mzxid : PAGES_UNSURE;
    }
}

bool page_cache_revert(struct handle *h, off_t offset)
{
    bool has_missed = page_cache_may_revert(h);
    if (!h->cached->left || (offset == 0 && has_missed)) {
        return false;
    }
    if (has_missed) {
        value_unref(h->value);
        h->value = h->cached->left;
        h->reader.pass = (struct pass){ .has_read = true };
    } else {
        value_unref(h->cached->left);
    }
    h->cached->left = NULL;
    return has_missed;
}

void page_cache_before_entry(struct core *core, struct inode *inode)
{
    if (page_cache_keeps_size(inode)) {
        action_inval_attr(core, inode->ino);
    } else {
        inode->kernel.size_mzxid = inode->stat.mzxid;
    }
}

/* ---- GETATTR --------------------------------------------------------------------------------- */

bool page_cache_needs_offset(const struct inode *inode, const struct handle *h)
{
    return handle_find(inode, handle_is_old) || (h && h->cached && h->cached->left);
}

/* Returns the handle that this thread's fstat probably refers to. That is the newest handle that
 * the thread has opened. If the thread has opened none, returns a handle that reads an older
 * version of the file, or NULL if there is no such handle. */
static struct handle *find_for_fstat(const struct inode *inode, pid_t thread)
{
    struct handle *own = NULL;
    struct handle *old = NULL;
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (thread_is_same(h->opener.thread, thread)) {
            own = h;
            if (h->cached) {
                h->cached->paged_ms = 0; /* the thread is not inside a read(2) */
            }
        }
        old = handle_is_old(h) ? h : old;
    }
    return own ? own : old;
}

/* Returns true if a handle on an older version of the file will keep that version when it reads at
 * this offset. */
static bool keeps_version(const struct handle *h, off_t offset, int64_t now_ms)
{
    struct pass pass = h->reader.pass;
    pass.has_read = pass.has_read || offset > 0;
    pass.is_outdated = pass.is_outdated || (h->cached && !is_unread(h));
    return handle_is_stranded(h) || pass_keeps_size(&pass, (size_t)offset, h->value->len, now_ms);
}

/* Remembers the version of the file that h is reading, just before h switches to the current
 * version, so that page_cache_revert can undo the switch. Nothing is remembered if the kernel
 * already has pages of the current version. */
static void leave(struct handle *h)
{
    if (page_cache_may_revert(h)) {
        return;
    }
    value_unref(h->cached->left);
    bool must_read = h->inode->pages->mzxid != h->node->stat.mzxid;
    h->cached->left = must_read && h->value ? value_ref(h->value) : NULL;
    h->cached->left_reads = h->inode->pages->reads;
}

/* Decides which version of the file the handle h, which holds an older version, reads next at this
 * offset. Returns true if h keeps the older version. Otherwise switches h to the current version,
 * and returns false. */
static bool continues_at(struct handle *h, off_t offset)
{
    bool goes_on = offset > 0 && !h->reader.pass.is_over;
    if (handle_is_stranded(h) || (offset == 0 && is_unread(h))) {
        return true;
    }
    if (goes_on && handle_is_continued(h)) {
        handle_advance(h);
        return false;
    }
    if (goes_on) {
        h->reader.pass.has_read = true; /* the earlier reads were served from cached pages */
        h->reader.pass.is_over = (size_t)offset >= h->value->len;
    } else {
        leave(h);
        handle_take_present(h);
        h->reader.pass = (struct pass){ 0 };
    }
    return goes_on;
}

/* Returns the handle whose version of the file the GETATTR reply should describe, or NULL if it
 * should describe the current version. */
static const struct handle *choose(struct inode *inode, struct handle *h,
                                   const struct proc_query *where, bool is_discarded,
                                   bool *is_reverted)
{
    /* If the reader's offset is unknown, assume that it reads from the beginning. */
    off_t at = where->found < 0 ? 0 : where->found;
    bool is_reading = h && h->cached && !where->only_asks;
    *is_reverted = is_reading && page_cache_revert(h, at);
    struct handle *own = h ? h : handle_find_changed(inode, where->thread);
    struct handle *subject = own || where->found < 0 ? own : find_for_fstat(inode, where->thread);
    if (!subject || !handle_is_old(subject)) {
        return own;
    }
    if (h && handle_has_unread_lines(h)) {
        return NULL;
    }
    bool has_new_size = inode->kernel.size_mzxid == inode->stat.mzxid;
    if (is_reading && is_discarded && !has_new_size) {
        h->reader.pass = (struct pass){ .has_read = true };
        return h;
    }
    bool is_kept =
        is_reading ? continues_at(subject, at) : keeps_version(subject, at, subject->core->now.ms);
    return is_kept ? subject : NULL;
}

/*
 * Returns the nanoseconds to report in the file's mtime. The value is altered if the kernel may
 * hold outdated pages, because a changed mtime makes the kernel drop them (FUSE_AUTO_INVAL_DATA).
 * The true mtime is not enough, since two versions of a file can have the same time and size.
 *
 * The kernel may discard a reply. So the altered value is repeated until the kernel has read new
 * pages and no handle reads an older version.
 */
static long invalidating_nsec(struct inode *inode, int64_t wanted, long nsec)
{
    bool is_in_doubt = may_have_other_pages(inode, wanted);
    if (is_in_doubt && inode->pages->mzxid != 0) {
        inode->pages->mzxid = 0;
        inode->pages->invalidations++;
    } else if (!is_in_doubt && !handle_find(inode, handle_is_old)) {
        inode->pages->invalidations = 0;
    }
    return nsec - nsec % NS_PER_MS + (nsec + inode->pages->invalidations) % NS_PER_MS;
}

double page_cache_getattr(struct core *core, struct inode *inode, struct handle *h,
                          const struct proc_query *where, bool is_discarded, struct stat *out)
{
    if (h && h->cached) {
        early_reader_note_read(h); /* the handle is about to read from cached pages */
    }
    bool is_reverted;
    const struct handle *seen_by = choose(inode, h, where, is_discarded, &is_reverted);
    bool is_old = seen_by && handle_is_old(seen_by);
    int64_t wanted = is_old ? seen_by->value->mzxid : inode->stat.mzxid;
    double timeout = is_old ? 0 : attr_timeout(core, inode);
    attr_fill(core, inode, seen_by, out);
    if (h && h->cached) {
        out->st_mtim.tv_nsec = invalidating_nsec(inode, wanted, out->st_mtim.tv_nsec);
    }
    if (is_reverted || (!h && (is_old || page_cache_keeps_size(inode)))) {
        action_inval_attr(core, inode->ino);
    } else if (!is_discarded) {
        inode->kernel.size_mzxid = wanted;
    }
    return timeout;
}
