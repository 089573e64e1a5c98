/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the entries in a thread's read-ahead window, and pins their inodes in the cache so that
 * they are still there when the kernel requests them. */
#include "fusefs/core/read/readahead_window.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/readahead.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/refresh_plan.h"
#include "fusefs/core/tree/watch_state.h"

enum {
    PINNED_MAX = 2 * READAHEAD_TOTAL_MAX / READAHEAD_ENTRY_BYTES,
    PINNED_MS_MAX = 30000, /* how long an inode stays pinned while read-ahead is still active */
    /* The maximum number of directory levels that read-ahead descends. Each level takes one more
     * call of readahead_fill. */
    DEPTH_MAX = 32,
};

enum part { PART_NONE = 0, PART_ATTRIBUTES = 1, PART_VALUE = 2, PART_SUMMARY = 4, PART_ARM = 8 };

/* The read-ahead state of an inode that is pinned or has a read in flight. */
struct inode_readahead {
    struct list link; /* in readahead.pinned, which holds a reference to the inode */
    struct inode *inode;
    struct list waiters; /* callbacks that wait for the read that is in flight */
    int64_t pinned_ms;   /* monotonic time at which the inode was last pinned */
    uint64_t run;        /* id of the last read-ahead run that read this inode, or 0 */
    unsigned requested;  /* the bits of enum part that read-ahead run `run` has requested */
    enum part in_flight; /* PART_ATTRIBUTES, PART_VALUE or PART_NONE */
};

static struct inode_readahead *need_state(struct inode *inode)
{
    if (!inode->readahead) {
        inode->readahead = xcalloc(1, sizeof(*inode->readahead));
        inode->readahead->inode = inode;
        list_init(&inode->readahead->link);
        list_init(&inode->readahead->waiters);
    }
    return inode->readahead;
}

void readahead_free_part(struct inode *inode)
{
    if (inode->readahead) {
        list_remove(&inode->readahead->link);
        free(inode->readahead);
        inode->readahead = NULL;
    }
}

static enum part part_in_flight(const struct inode *inode)
{
    return inode->readahead ? inode->readahead->in_flight : PART_NONE;
}

static void free_if_unused(struct inode *inode)
{
    const struct inode_readahead *state = inode->readahead;
    if (state && list_is_empty(&state->link) && state->in_flight == PART_NONE) {
        readahead_free_part(inode);
    }
}

uint64_t readahead_last_run(const struct inode *inode)
{
    return inode->readahead ? inode->readahead->run : 0;
}

/* ---- pinning --------------------------------------------------------------------------------- */

static struct inode_readahead *oldest_pinned(const struct readahead *r)
{
    return list_entry(r->pinned.next, struct inode_readahead, link);
}

static void unpin_oldest(struct core *core)
{
    struct inode_readahead *state = oldest_pinned(core->readahead);
    struct inode *inode = state->inode;
    list_remove(&state->link);
    state->run = 0;
    core->readahead->pinned_count--;
    free_if_unused(inode);
    inode_unpin(&core->cache.table, inode);
}

static bool has_run(const struct core *core)
{
    bool found = false;
    for (size_t i = 0; i < READAHEAD_STREAMS; i++) {
        const struct readahead_stream *s = &core->readahead->streams[i];
        found = found || (s->run.hits > 0 && core->now.ms - s->used_ms < READAHEAD_IDLE_MS);
    }
    return found;
}

static void on_timer(void *arg, bool is_due)
{
    struct core *core = arg;
    struct readahead *r = core->readahead;
    int64_t age_ms = !is_due ? 0 : has_run(core) ? PINNED_MS_MAX : READAHEAD_IDLE_MS;
    while (r->pinned_count > 0 && core->now.ms - oldest_pinned(r)->pinned_ms >= age_ms) {
        unpin_oldest(core);
    }
    r->has_timer = r->pinned_count > 0;
    if (r->has_timer) {
        zk_request_timer(core, READAHEAD_IDLE_MS / 2, on_timer, core);
    }
}

static void pin(struct core *core, struct inode *inode)
{
    struct readahead *r = core->readahead;
    struct inode_readahead *state = need_state(inode);
    if (list_is_empty(&state->link)) {
        inode_pin(inode);
        r->pinned_count++;
    }
    list_remove(&state->link);
    list_push_back(&r->pinned, &state->link);
    state->pinned_ms = core->now.ms;
    if (r->pinned_count > PINNED_MAX) {
        unpin_oldest(core);
    }
    if (!r->has_timer) {
        r->has_timer = true;
        zk_request_timer(core, READAHEAD_IDLE_MS, on_timer, core);
    }
}

/* ---- one read -------------------------------------------------------------------------------- */

struct read {
    struct core *core;
    struct readahead_stream *stream; /* NULL if the read is for a readdir */
    struct inode *inode;             /* holds a reference */
    enum part part;
};

/* Records that one read of a read-ahead stream has completed. When no read is left in flight, calls
 * readahead_fill again, because the replies may have revealed the entries of a directory or the
 * size of a value. DEPTH_MAX limits the number of these repeated calls. */
static void end_request(struct readahead_stream *s)
{
    if (--s->in_flight == 0 && s->end[0] && s->run.refills++ < DEPTH_MAX) {
        readahead_fill(s);
    }
}

static void on_read(void *arg, int rc)
{
    struct read *r = arg;
    if (part_in_flight(r->inode) == r->part) {
        r->inode->readahead->in_flight = PART_NONE;
        wait_queue_wake(&r->inode->readahead->waiters, rc);
        free_if_unused(r->inode);
    }
    core_unref(r->core, r->inode);
    if (r->stream) {
        end_request(r->stream);
    }
    free(r);
}

static void start_read(struct core *core, struct readahead_stream *s, struct inode *inode,
                       enum part part)
{
    struct read *r = xmalloc(sizeof(*r));
    *r = (struct read){ core, s, inode_ref(inode), part };
    pin(core, inode);
    if (part == PART_ATTRIBUTES) {
        inode->readahead->in_flight = part;
        fetch_attributes(core, inode, on_read, r);
    } else if (part == PART_VALUE) {
        inode->readahead->in_flight = part;
        fetch_value_ahead(core, inode, on_read, r);
    } else {
        if (part == PART_ARM && !inode->perms_known) {
            /* Read the directory's ACL now. Normally a lookup of the directory reads the ACL. But
             * once the directory's children are watched, the kernel may learn of the directory
             * without a lookup. */
            fetch_perms(core, inode, NULL, NULL);
        }
        (part == PART_SUMMARY ? fetch_summary : fetch_arm)(core, inode, on_read, r);
    }
}

static bool wait_for(struct inode *inode, enum part part, done_fn done, void *arg)
{
    bool is_in_flight = part_in_flight(inode) == part;
    if (is_in_flight) {
        wait_queue_add(&inode->readahead->waiters, done, arg);
    }
    return is_in_flight;
}

bool readahead_wait_for_attributes(struct inode *inode, done_fn done, void *arg)
{
    return wait_for(inode, PART_ATTRIBUTES, done, arg);
}

bool readahead_wait_for_value(struct inode *inode, done_fn done, void *arg)
{
    /* Do not use the read-ahead reply during a local write, which may have been sent after the
     * read. */
    return !inode_local(inode)->closing && !inode_local(inode)->writing &&
           wait_for(inode, PART_VALUE, done, arg);
}

bool readahead_fetch_entry(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    bool is_known = inode->stat_known && inode->kind != INODE_UNKNOWN && inode->perms_known;
    if (!is_known && inode_is_znode(inode) && part_in_flight(inode) == PART_NONE) {
        start_read(core, NULL, inode, PART_ATTRIBUTES);
    }
    return wait_for(inode, PART_ATTRIBUTES, done, arg);
}

/* ---- the window ------------------------------------------------------------------------------ */

struct fill {
    struct core *core;
    struct readahead_stream *stream;
    size_t left;     /* the number of bytes that may still be read ahead */
    bool summarizes; /* read only a summary of each directory, and do not watch its children */
    bool is_full;    /* the read-ahead window is full, so stream->end will not change */
    unsigned depth;  /* number of directory levels that the fill has descended */
};

/* Deducts the bytes from the space left in the read-ahead window. Returns false, and deducts
 * nothing, if they do not fit. */
static bool take(struct fill *f, size_t bytes)
{
    bool fits = bytes <= f->left;
    f->left -= fits ? bytes : 0;
    return fits;
}

/* Starts reading one part of the inode, such as its attributes or its value. A read-ahead run does
 * not request the same part again, even if the read fails, unless the inode has been unpinned or
 * read by another run in between. */
static void request(struct fill *f, struct inode *inode, enum part part)
{
    /* The structure that need_state allocates does not leak. Either it is already in use, or
     * start_read below pins the inode, and the structure is freed after the inode is unpinned. */
    struct inode_readahead *state = need_state(inode);
    if (state->run != f->stream->run.id) {
        state->requested = 0;
    }
    if (!(state->requested & part) && state->in_flight == PART_NONE) {
        state->run = f->stream->run.id;
        state->requested |= part;
        f->stream->in_flight++;
        start_read(f->core, f->stream, inode, part);
    }
}

/* Returns the cached kind, child count and data size of the inode, which may be NULL. */
static struct readahead_entry entry_of(const struct inode *inode)
{
    if (inode && inode->kind != INODE_UNKNOWN) {
        return (struct readahead_entry){ inode->kind, (size_t)inode->stat.numChildren,
                                         (size_t)inode->stat.dataLength };
    }
    return (struct readahead_entry){ .kind = INODE_UNKNOWN };
}

struct readahead_entry readahead_entry(const struct core *core, const struct inode *dir,
                                       size_t index)
{
    return entry_of(inode_find_entry(&core->cache.table, dir, dir->dir.listing, index));
}

/* fill_entries, fill_dir and fill_entry return false when the read-ahead window is full. */
static bool fill_entries(struct fill *f, struct inode *dir, size_t from);

static bool fill_dir(struct fill *f, struct inode *dir, size_t children)
{
    const struct readahead_stream *s = f->stream;
    bool is_armed = watch_is_armed(dir->watch);
    if (is_armed && s->run.descends && f->depth < DEPTH_MAX) {
        f->depth++;
        bool has_room = fill_entries(f, dir, 0);
        f->depth--;
        return has_room;
    }
    if (!take(f, children * READAHEAD_ENTRY_BYTES)) {
        return false;
    }
    if (!is_armed && !(f->summarizes && dir_summary_is_current(dir, f->core->now.ms))) {
        request(f, dir, f->summarizes ? PART_SUMMARY : PART_ARM);
    }
    return true;
}

static bool fill_entry(struct fill *f, struct inode *dir, struct listing *names, size_t index)
{
    const struct readahead_stream *s = f->stream;
    struct inode_table *t = &f->core->cache.table;
    if (!take(f, READAHEAD_ENTRY_BYTES)) {
        return false;
    }
    struct inode *inode = inode_get_entry(t, dir, names, index);
    const struct readahead_entry e = entry_of(inode);
    /* A thread that has not listed any directory is probably only resolving paths, so large
     * directories are not read ahead for it. */
    bool wants_dir = e.kind == INODE_DIR && s->run.visits_dirs &&
                     (s->has_listed || e.children < FETCH_NAMES_PER_PASS);
    bool wants_value =
        e.kind == INODE_FILE && s->reads_values && e.value_bytes <= REFRESH_EAGER_BYTES;
    if (wants_value && !take(f, e.value_bytes)) {
        f->left += READAHEAD_ENTRY_BYTES;
        return false;
    }
    if (!wants_dir && !wants_value && e.kind != INODE_UNKNOWN) {
        return true;
    }
    inode_pin(inode);
    bool has_room = !wants_dir || fill_dir(f, inode, e.children);
    if (!wants_dir && !inode->stat_known && !inode->perms_known) {
        request(f, inode, PART_ATTRIBUTES);
    } else if (wants_value && !inode->value && inode->stat_known) {
        request(f, inode, PART_VALUE);
    }
    inode_unpin(t, inode);
    return has_room;
}

static bool fill_entries(struct fill *f, struct inode *dir, size_t from)
{
    if (!dir->dir.listing) {
        return true;
    }
    struct listing *names = listing_ref(dir->dir.listing);
    size_t i = from;
    bool has_room = true;
    for (; has_room && i < names->count; i++) {
        has_room = fill_entry(f, dir, names, i);
    }
    if (i > from && !f->is_full) {
        f->is_full = !has_room;
        snprintf(f->stream->end, READAHEAD_PATH_SIZE, "%s/%s", dir->parent ? dir->path : "",
                 names->names[i - 1]);
    }
    listing_unref(names);
    return has_room;
}

/* Continues filling the read-ahead window with entries of the directory at path. Starts after the
 * entry `name`, or at the first entry if name is NULL. Returns false when the window is full. */
static bool fill_after(struct fill *f, const char *path, const char *name)
{
    struct inode *dir = core_find_path(f->core, path[0] ? path : "/");
    if (!dir || !dir->dir.listing) {
        return true;
    }
    const struct listing *names = dir->dir.listing;
    size_t from = name ? listing_index(names, name) + listing_has(names, name) : 0;
    bool has_room = fill_entries(f, inode_ref(dir), from);
    core_unref(f->core, dir);
    return has_room;
}

void readahead_fill(struct readahead_stream *s)
{
    struct core *core = s->core;
    if (!core->session.is_connected || core->phase != CORE_SERVING) {
        return;
    }
    struct fill f = { .core = core, .stream = s, .left = s->run.window };
    f.summarizes = s->has_listed && !s->is_walking && !s->reads_values;
    char path[READAHEAD_PATH_SIZE];
    memcpy(path, s->at, sizeof(path));
    const struct inode *at = core_find_path(core, path);
    /* Read-ahead descends into the directory that the thread is accessing only after the thread's
     * own request has read that directory. */
    bool enters = at && s->run.descends && watch_is_armed(at->watch);

    s->in_flight++; /* prevents a nested refill if a read completes at once */
    bool has_room = !enters || fill_after(&f, path, NULL);
    for (char *slash = strrchr(path, '/');
         has_room && slash && (size_t)(slash - path) >= s->run.root_len;
         slash = strrchr(path, '/')) {
        *slash = '\0';
        has_room = fill_after(&f, path, slash + 1);
    }
    s->in_flight--;
    s->run.due = (s->run.window - f.left) / 2 + 1;
    s->run.filled_ms = core->now.ms;
}
