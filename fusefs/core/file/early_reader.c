/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/early_reader.h"

#include <stdlib.h>

#include "common/assert.h"
#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

/* ---- waiting for a store --------------------------------------------------------------------- */

/* The longest time that a reader waits for a file to be saved to ZooKeeper. The time counts from
 * the start of the save, so that an unresponsive server does not delay every call. */
enum { WAIT_MS = 250 };

/* The readers that wait for one save to ZooKeeper. The timer's callback frees this struct, because
 * a timer cannot be cancelled. */
struct store_wait {
    struct handle *writer; /* the handle that is being stored, or NULL once the wait has ended */
    struct list waiters;   /* the callbacks of the waiting readers; see wait_queue.h */
};

static int64_t left_ms(const struct handle *h)
{
    return h->commit.began_ms + WAIT_MS - h->core->now.ms;
}

static bool has_young_store(const struct handle *h)
{
    return h->commit.in_flight && left_ms(h) > 0 && h->core->session.is_connected;
}

struct handle *early_reader_find_store(const struct inode *inode, pid_t thread)
{
    struct handle *h = handle_find_writer(inode, has_young_store);
    return h && !thread_is_same(h->writer.thread, thread) ? h : NULL;
}

static void on_timeout(void *arg, bool is_due)
{
    struct store_wait *wait = arg;
    (void)is_due;
    if (wait->writer) {
        early_reader_wake(wait->writer);
    }
    free(wait);
}

void early_reader_wait(struct handle *writer, done_fn done, void *arg)
{
    zk_assert(has_young_store(writer));
    struct store_wait *wait = writer->commit.readers;
    if (!wait) {
        wait = writer->commit.readers = xmalloc(sizeof(*wait));
        wait->writer = writer;
        list_init(&wait->waiters);
        zk_request_timer(writer->core, (int)left_ms(writer), on_timeout, wait);
    }
    wait_queue_add(&wait->waiters, done, arg);
}

void early_reader_wake(struct handle *writer)
{
    struct store_wait *wait = writer->commit.readers;
    if (wait) {
        writer->commit.readers = NULL;
        wait->writer = NULL;
        wait_queue_wake(&wait->waiters, ZOK);
    }
}

/* ---- repeating the event --------------------------------------------------------------------- */

enum { LONG_PAUSE_MS = 3 * EARLY_READER_PAUSE_MS };

void early_reader_note_read(const struct handle *h)
{
    struct inode *inode = h->inode;
    if (open_files_of(inode)->writers == 0 || inode_local(inode)->read_early) {
        return;
    }
    list_for_each (l, &open_files_of(inode)->active_writers) {
        const struct handle *other = list_entry(l, struct handle, writer_link);
        if (other != h && handle_has_unstored(other)) {
            inode_need_local(inode)->read_early = true;
        }
    }
}

static bool has_other_writer(const struct inode *inode, pid_t thread)
{
    list_for_each (l, &open_files_of(inode)->active_writers) {
        const struct handle *h = list_entry(l, struct handle, writer_link);
        if (handle_has_unstored(h) && !thread_is_same(h->writer.thread, thread)) {
            return true;
        }
    }
    return false;
}

void early_reader_note_stat(struct inode *inode, pid_t thread)
{
    pid_t earlier = inode_local(inode)->early_stat;
    bool is_recorded = earlier == EARLY_STAT_ANY || thread_is_same(earlier, thread);
    if (!is_recorded && inode->kind == INODE_FILE && has_other_writer(inode, thread)) {
        inode_need_local(inode)->early_stat = earlier == 0 && thread != 0 ? thread : EARLY_STAT_ANY;
    }
}

void early_reader_note_write(struct inode *inode, pid_t thread)
{
    if (thread_is_same(inode_local(inode)->early_stat, thread)) {
        inode_need_local(inode)->early_stat = 0;
    }
}

static bool is_dirty(const struct handle *h)
{
    return h->draft.is_dirty;
}

/*
 * Returns true if a save must be followed by a delayed inotify ATTRIB event, and sets the time at
 * which that event is due.
 *
 * A delayed ATTRIB can itself make a watcher drop the events of the next save. A save that closely
 * follows one therefore gets a second delayed ATTRIB. The second has a longer delay, so that it
 * comes after a periodic writer has stopped. There is no third, because it would endlessly restart
 * a script that rewrites the file it watches.
 */
static bool plan_late_attrib(struct late_attrib *late, bool was_seen, int64_t began_ms,
                             int64_t now_ms)
{
    bool is_pending = now_ms < late->due_ms;
    bool follows_one =
        late->pause_ms == EARLY_READER_PAUSE_MS && began_ms < late->due_ms + EARLY_READER_PAUSE_MS;
    if (!was_seen && !is_pending && !follows_one) {
        return false;
    }
    if (!is_pending) {
        late->pause_ms = follows_one ? LONG_PAUSE_MS : EARLY_READER_PAUSE_MS;
    }
    late->due_ms = now_ms + late->pause_ms;
    return true;
}

void early_reader_notify(struct core *core, struct inode *inode, struct finished_store store)
{
    if (inode->dead || !inode->local) {
        return;
    }
    const struct cache *cache = &core->cache;
    struct inode_local_writes *local = inode_need_local(inode);
    bool was_seen = local->read_early || local->early_stat != 0;
    /* The extra event after an early stat, and the delayed ATTRIB event, are raised only if the
     * save changes the bytes. Otherwise these events could endlessly restart a script that rewrites
     * the file it watches. */
    bool is_changed = store.changes_bytes && inode->kind == INODE_FILE;
    /* A second CLOSE_WRITE would make a watcher run its job twice, so the mount raises CLOSE_WRITE
     * (CHANGE_DATA) only if the kernel is not going to raise it. */
    if (local->read_early) {
        cache->on_change(cache->owner, store.precedes_close ? CHANGE_STORED : CHANGE_DATA, inode);
    } else if (was_seen && is_changed) {
        cache->on_change(cache->owner, CHANGE_STORED, inode);
    }
    if (is_changed && !MUTANT(LATE) &&
        plan_late_attrib(&local->late, was_seen, store.began_ms, core->now.ms)) {
        cache->on_change(cache->owner, CHANGE_STORED_LATE, inode);
    }
    bool is_still_early = was_seen && !store.changes_bytes &&
                          (local->writing > 0 || handle_find_writer(inode, is_dirty));
    local->read_early = false;
    local->early_stat = is_still_early ? EARLY_STAT_ANY : 0;
}
