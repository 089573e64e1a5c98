/* SPDX-License-Identifier: Apache-2.0 */
/* Follows each thread's access pattern, and sizes its window. */
#include "fusefs/core/read/readahead.h"

#include <stdlib.h>
#include <string.h>

#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/readahead_window.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

enum {
    HITS_MIN = 2,
    WINDOW_MIN = 16 * READAHEAD_ENTRY_BYTES,
    GROWTH = 4,    /* bytes of window for each byte used */
    STRIDE_MAX = 4 /* a move over more entries is not sequential */
};

void readahead_init(struct readahead *r)
{
    list_init(&r->pinned);
}

static void end_run(struct readahead_stream *s)
{
    s->run = (struct readahead_run){ .id = ++s->core->readahead->last_run };
    s->end[0] = '\0';
    s->reads_values = false;
}

/* Returns the thread's stream, which replaces that of another thread with the same hash. */
static struct readahead_stream *stream_of(struct core *core, pid_t thread)
{
    struct readahead_stream *s = &core->readahead->streams[(unsigned)thread % READAHEAD_STREAMS];
    bool is_new = !s->core || s->thread != thread;
    if (is_new) {
        s->core = core;
        s->thread = thread;
        s->has_listed = s->is_walking = false;
    }
    if (is_new || core->now.ms - s->used_ms >= READAHEAD_IDLE_MS) {
        end_run(s);
        s->at[0] = '\0';
    }
    s->used_ms = core->now.ms;
    return s;
}

bool readahead_is_walking(struct core *core, pid_t thread)
{
    return stream_of(core, thread)->is_walking;
}

bool readahead_lists_only(struct core *core, pid_t thread)
{
    const struct readahead_stream *s = stream_of(core, thread);
    return s->has_listed && !s->is_walking;
}

/* ---- paths in depth-first order ---------------------------------------------------------------------------------------- */

enum relation { SAME, ABOVE, BELOW, BEFORE, AFTER };

/* Returns where path is, seen from base. For the last two, *dir_len is the length of their common directory; 0 for "/". */
static enum relation relate(const char *base, const char *path, size_t *dir_len)
{
    size_t i = 0;
    for (*dir_len = 0; base[i] && base[i] == path[i]; i++) {
        *dir_len = base[i] == '/' ? i : *dir_len;
    }
    if (!base[i] && (i <= 1 || !path[i] || path[i] == '/')) {
        return path[i] ? BELOW : SAME;
    }
    if (!path[i] && (i == 1 || base[i] == '/')) {
        return ABOVE;
    }
    unsigned char from = base[i] == '/' ? 0 : (unsigned char)base[i];
    unsigned char to = path[i] == '/' ? 0 : (unsigned char)path[i];
    return to > from ? AFTER : BEFORE;
}

/* Returns the index in the listing of the name that rest begins with. */
static size_t index_of_first(const struct listing *names, const char *rest)
{
    char name[READAHEAD_PATH_SIZE];
    *(char *)mempcpy(name, rest, (size_t)(strchrnul(rest, '/') - rest)) = '\0';
    return listing_index(names, name);
}

/* parent: the directory that path is in, or NULL if the caller does not have it. */
static const struct inode *find_prefix(const struct core *core, const char *path, size_t len,
                                       const struct inode *parent)
{
    if (parent && !strchr(path + len + 1, '/')) {
        return parent;
    }
    char prefix[READAHEAD_PATH_SIZE];
    *(char *)mempcpy(prefix, path, len > 0 ? len : 1) = '\0';
    return core_find_path(core, prefix);
}

/* ---- hits and misses --------------------------------------------------------------------------------------------------- */

/* Whether a forward move in dir skips few entries. A traversal may skip any number of files. */
static bool is_sequential(const struct readahead_stream *s, const struct inode *dir, size_t from,
                          size_t to)
{
    if (to - from <= STRIDE_MAX) {
        return true;
    }
    bool skips_files = s->has_listed && readahead_entry(s->core, dir, to).kind == INODE_DIR;
    for (size_t i = from + 1; skips_files && i < to; i++) {
        skips_files = readahead_entry(s->core, dir, i).kind == INODE_FILE;
    }
    return skips_files;
}

static bool is_in_window(const struct readahead_stream *s, const char *path)
{
    size_t dir_len = 0;
    return s->end[0] && relate(s->end, path, &dir_len) != AFTER;
}

/* Returns the part of READAHEAD_TOTAL_MAX that the stream may have. */
static size_t window_limit(const struct readahead_stream *s)
{
    size_t left = READAHEAD_TOTAL_MAX;
    for (size_t i = 0; i < READAHEAD_STREAMS; i++) {
        const struct readahead_stream *other = &s->core->readahead->streams[i];
        if (other != s && s->used_ms - other->used_ms < READAHEAD_IDLE_MS) {
            left -= other->run.window < left ? other->run.window : left;
        }
    }
    return left < READAHEAD_WINDOW_MAX ? left : READAHEAD_WINDOW_MAX;
}

static void note_used(struct readahead_stream *s, size_t bytes)
{
    struct readahead_run *run = &s->run;
    size_t limit = window_limit(s);
    size_t window = (run->window ? run->window : WINDOW_MIN) + GROWTH * bytes;
    run->window = window < limit ? window : limit;
    run->due -= bytes < run->due ? bytes : run->due;
    run->unread += bytes;
    s->reads_values = s->reads_values && run->unread <= run->window;
}

/* Sets a flag that widens what is read, so that the window has to be filled again. */
static void widen(struct readahead_stream *s, bool *flag, bool is_seen)
{
    if (is_seen && !*flag) {
        *flag = true;
        s->run.due = 0;
    }
}

static void note_hit(struct readahead_stream *s, const struct readahead_entry *entry,
                     size_t dir_len)
{
    struct readahead_run *run = &s->run;
    if (run->hits++ == 0 || dir_len < run->root_len) {
        run->root_len = dir_len;
        run->due = 0;
    }
    widen(s, &run->visits_dirs, entry->kind == INODE_DIR);
    widen(s, &run->descends, strchr(s->at + run->root_len + 1, '/') != NULL);
    note_used(s, READAHEAD_ENTRY_BYTES * (1 + (s->has_listed ? entry->children : 0)));
}

static void note_miss(struct readahead_stream *s, size_t dir_len)
{
    s->run.window /= 2;
    s->run.due = 0;
    s->end[0] = '\0';
    if (s->run.window < WINDOW_MIN || dir_len < s->run.root_len) {
        end_run(s);
    }
}

/* Records a move to another entry of a common directory, and returns whether it is a hit. */
static bool note_move(struct readahead_stream *s, const char *path, const struct inode *parent,
                      size_t dir_len, bool is_forward)
{
    const struct inode *dir = is_forward ? find_prefix(s->core, path, dir_len, parent) : NULL;
    const struct listing *names = dir ? dir->dir.listing : NULL;
    size_t from = names ? index_of_first(names, s->at + dir_len + 1) : 0;
    size_t to = names ? index_of_first(names, path + dir_len + 1) : 0;
    if (!names || to == names->count ||
        !(is_in_window(s, path) || is_sequential(s, dir, from, to))) {
        note_miss(s, dir_len);
        return false;
    }
    const struct readahead_entry entry = readahead_entry(s->core, dir, to);
    note_hit(s, &entry, dir_len);
    return true;
}

static bool is_quiet_at(const struct core *core, const char *path)
{
    const struct inode *inode = core_find_path(core, path);
    return inode && (inode->dir.is_quiet || inode_is_in_quiet_dir(inode));
}

/* Whether a move enters or leaves a quiet directory. Its user visits it to coordinate, and walks no tree. */
static bool crosses_quiet(const struct readahead_stream *s, const char *path, size_t dir_len,
                          enum readahead_access access)
{
    bool is_among_files = access != READAHEAD_LIST && !strchr(s->at + dir_len + 1, '/') &&
                          !strchr(path + dir_len + 1, '/');
    return !is_among_files && (is_quiet_at(s->core, s->at) || is_quiet_at(s->core, path));
}

/* Records what a run does with the entry at its position. */
static void note_access(struct readahead_stream *s, enum readahead_access access)
{
    struct readahead_run *run = &s->run;
    const struct inode *inode = core_find_path(s->core, s->at);
    if (inode && access == READAHEAD_READ) {
        note_used(s, (size_t)inode->stat.dataLength);
        run->unread = 0;
        widen(s, &s->reads_values, true);
    } else if (inode && access == READAHEAD_LIST) {
        widen(s, &run->descends, true);
        if (readahead_last_run(inode) != run->id && inode->dir.listed_ms >= run->filled_ms) {
            run->due = 0; /* it was read on demand, so its entries are not in the window */
        }
    }
}

void readahead_note_arming(struct core *core, pid_t thread)
{
    struct readahead_stream *s = stream_of(core, thread);
    widen(s, &s->is_walking, s->has_listed);
}

/* parent: see find_prefix. */
static void note_path(struct core *core, pid_t thread, const char *path, const struct inode *parent,
                      enum readahead_access access)
{
    struct readahead_stream *s = stream_of(core, thread);
    size_t size = strlen(path) + 1;
    size_t dir_len = 0;
    enum relation relation = relate(s->at, path, &dir_len);
    s->has_listed = s->has_listed || access == READAHEAD_LIST;
    if (relation == ABOVE || size > sizeof(s->at)) {
        return; /* a path walk passes the ancestors again */
    }
    if (relation >= BEFORE && crosses_quiet(s, path, dir_len, access)) {
        end_run(s);
        memcpy(s->at, path, size);
        return;
    }
    bool is_miss = relation >= BEFORE && !note_move(s, path, parent, dir_len, relation == AFTER);
    memcpy(s->at, path, size);
    if (s->run.hits > 0 && access != READAHEAD_LOOKUP) {
        note_access(s, access);
    }
    s->run.refills = 0;
    /* For a thread that reads the files which it has listed, one hit is enough. */
    unsigned hits_min = s->has_listed && s->reads_values ? 1 : HITS_MIN;
    if (s->run.hits >= hits_min && s->run.due == 0 && !is_miss) {
        readahead_fill(s);
    }
}

void readahead_note(struct core *core, pid_t thread, const char *path, enum readahead_access access)
{
    note_path(core, thread, path, NULL, access);
}

void readahead_note_entry(struct core *core, pid_t thread, const struct inode *dir,
                          const char *name)
{
    char *path = name_join(dir->path, name);
    note_path(core, thread, path, dir->dead ? NULL : dir, READAHEAD_LOOKUP);
    free(path);
}
