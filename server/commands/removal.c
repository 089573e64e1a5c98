/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/removal.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/opcode.h"
#include "common/proto/path.h"
#include "common/xalloc.h"

enum {
    PAUSE_MS_MAX = 10000,
    BUSY_PAUSE_MS_MAX = 1000,
    RECURSIVE_COUNT_MIN = 10,
    RELATED_MS_MAX = 60000,
    NEW_SESSIONS_MAX = 16,
};

struct series {
    struct removal removal;  /* must be the first member, for compare_sessions */
    struct series *earlier;  /* the previous series of deletes by any session */
    struct series *previous; /* the previous series of deletes by the same session */
    int64_t last_ms;
    int64_t writes_at_first; /* the finder's write_count at the first delete of this series */
    int64_t writes_at_last;  /* the finder's write_count at the last delete of this series */
    bool has_own_write; /* true if the session has written to the subtree since its last delete */
    /* A session's own write to the subtree can split its deletes into several short series. This
     * field points to the first such series before this one, or is NULL. The short series are
     * merged into this series once their deletes (interrupted_count) are numerous enough to count
     * as a recursive delete. */
    struct series *interrupted;
    int64_t interrupted_count;
    struct series *joined; /* the later series of deletes into which this one was merged, or NULL */
};

struct missing {
    char *path;
    struct series *series;
};

struct removal_finder {
    const char *root; /* the path of the subtree, or "" for the whole tree */
    /* The newest series of deletes, which is the head of the list of all series. The finder owns
     * the list. */
    struct series *latest;
    struct series *of_root; /* the last series of deletes that included the subtree's root */
    void *by_session;       /* a tsearch(3) tree of each session's latest series of deletes */
    void *missing;          /* a tsearch(3) tree of struct missing, ordered by path */
    struct removal best;    /* the result of removal_find_best */
    int64_t chosen_zxid;    /* the zxid at which the latest series of deletes in `best` began */
    /* True if the subtree's root was last deleted by the server, because it was a container or TTL
     * znode that had expired. */
    bool is_root_reaped;
    bool is_root_back; /* true if the subtree's root was created after a client last deleted it */
    int64_t write_count;
    int64_t writes_at_gap; /* the value of write_count at the last gap in the log */
    /* The time of the first txn after the last gap in the log. It is 0 if there has been no gap,
     * and INT64_MAX if no txn has followed the gap yet. */
    int64_t gap_end_ms;
    /* A ring buffer of the sessions that were created most recently since the last gap in the
     * log. */
    int64_t new_sessions[NEW_SESSIONS_MAX];
    size_t new_session_count;
    const struct data_tree *tree; /* valid only during removal_finder_take */
    /* The number of creates and updates that the current txn makes in the subtree. */
    int64_t op_writes;
    int64_t op_deletes; /* the number of deletes that the current txn makes in the subtree */
};

static int compare_sessions(const void *a, const void *b)
{
    int64_t x = ((const struct removal *)a)->session_id;
    int64_t y = ((const struct removal *)b)->session_id;
    return (x > y) - (x < y);
}

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct missing *)a)->path, ((const struct missing *)b)->path);
}

static void free_missing(void *arg)
{
    free(((struct missing *)arg)->path);
    free(arg);
}

static void keep(void *arg)
{
    (void)arg;
}

struct removal_finder *removal_finder_new(const char *root)
{
    struct removal_finder *f = xcalloc(1, sizeof(*f));
    f->root = strcmp(root, "/") == 0 ? "" : root;
    return f;
}

void removal_finder_free(struct removal_finder *f)
{
    tdestroy(f->missing, free_missing);
    tdestroy(f->by_session, keep);
    while (f->latest) {
        struct series *s = f->latest;
        f->latest = s->earlier;
        free(s);
    }
    free(f);
}

/* ---- grouping deletes into series ------------------------------------------------------------ */

static struct series *find_series(const struct removal_finder *f, int64_t session_id)
{
    const struct removal key = { .session_id = session_id };
    struct series *const *found = tfind(&key, &f->by_session, compare_sessions);
    return found ? *found : NULL;
}

static bool may_continue_from_gap(const struct removal_finder *f, const struct txn_header *hdr)
{
    for (size_t i = 0; i < f->new_session_count && i < NEW_SESSIONS_MAX; i++) {
        if (f->new_sessions[i] == hdr->session_id) {
            return false;
        }
    }
    bool was_busy = f->write_count > f->writes_at_gap;
    return f->gap_end_ms != 0 &&
           hdr->time_ms - f->gap_end_ms <= (was_busy ? BUSY_PAUSE_MS_MAX : PAUSE_MS_MAX);
}

static struct series *begin_series(struct removal_finder *f, const struct txn_header *hdr)
{
    struct series *s = xmalloc(sizeof(*s));
    *s = (struct series){
        .removal = { .zxid = hdr->zxid, .time_ms = hdr->time_ms, .session_id = hdr->session_id },
        .earlier = f->latest,
        .previous = find_series(f, hdr->session_id),
        .writes_at_first = f->write_count,
    };
    s->removal.is_cut_short = may_continue_from_gap(f, hdr);
    f->latest = s;
    struct series **slot = tsearch(s, &f->by_session, compare_sessions);
    if (slot) {
        *slot = s;
    }
    return s;
}

static bool is_paused(const struct removal_finder *f, const struct series *s, int64_t time_ms)
{
    bool was_busy = f->write_count > s->writes_at_last;
    return time_ms - s->last_ms > (was_busy ? BUSY_PAUSE_MS_MAX : PAUSE_MS_MAX);
}

static int64_t first_zxid(const struct series *s)
{
    return s->interrupted ? s->interrupted->removal.zxid : s->removal.zxid;
}

/* Merges earlier series of deletes into the series s. They belong to the same session, and were
 * separated from s only by that session's own writes. */
static void join_interrupted(struct series *s)
{
    const struct series *first = s->interrupted;
    struct series *part;
    do {
        part = s->previous;
        part->joined = s;
        s->previous = part->previous;
        s->removal.deleted_count += part->removal.deleted_count;
        s->removal.missing_count += part->removal.missing_count;
    } while (part != first);
    s->removal.zxid = first->removal.zxid;
    s->removal.time_ms = first->removal.time_ms;
    s->removal.is_cut_short = first->removal.is_cut_short;
    s->writes_at_first = first->writes_at_first;
    s->interrupted = NULL;
    s->interrupted_count = 0;
}

/* Returns the series of deletes to which this delete belongs, and begins a new series if necessary.
 * May return NULL if the deleted znode was created after the session's current series began. Such a
 * delete is routine activity, and is not part of the subtree's removal. */
static struct series *assign_delete(struct removal_finder *f, const struct txn_header *hdr,
                                    int64_t czxid, bool is_root)
{
    struct series *last = find_series(f, hdr->session_id);
    if (!last || is_paused(f, last, hdr->time_ms)) {
        return begin_series(f, hdr);
    }
    bool is_recursive = last->removal.deleted_count >= RECURSIVE_COUNT_MIN;
    if (czxid < first_zxid(last) && (!last->has_own_write || is_recursive)) {
        return last;
    }
    if (!last->has_own_write || (is_recursive && !is_root)) {
        return is_root ? begin_series(f, hdr) : NULL;
    }
    struct series *s = begin_series(f, hdr);
    if (czxid < first_zxid(last)) {
        s->interrupted = last->interrupted ? last->interrupted : last;
        s->interrupted_count = last->interrupted_count + last->removal.deleted_count;
    }
    if (s->interrupted_count >= RECURSIVE_COUNT_MIN) {
        join_interrupted(s);
    }
    return s;
}

/* ---- txns ------------------------------------------------------------------------------------ */

/* Returns true if op affects the subtree and matters for finding a removal. Operations on ephemeral
 * znodes do not matter, because locks create and delete such znodes all the time, and they are
 * never restored. The server's own deletes of expired znodes do not matter either. */
static bool is_relevant(const struct removal_finder *f, const struct txn_op *op)
{
    struct slice path = path_normal(op->path);
    if (!slice_eq_str(path, f->root) && !path_is_below(path, f->root)) {
        return false;
    }
    if (op->txn.hdr.type == OP_CREATE || op->txn.hdr.type == OP_CREATE2) {
        return !op->txn.body.create.ephemeral;
    }
    const struct znode *n = data_tree_find(f->tree, path);
    return op->txn.hdr.type != OP_DELETE_CONTAINER &&
           (!n || znode_kind(n->stat.ephemeral_owner) != ZNODE_EPHEMERAL);
}

static char *path_of(const struct txn_op *op)
{
    return xasprintf("%.*s", (int)slice_size(op->path), (const char *)op->path.data);
}

static void forget_missing(struct removal_finder *f, const struct txn_op *op)
{
    const struct missing key = { .path = path_of(op) };
    struct missing *const *found = tfind(&key, &f->missing, compare_paths);
    if (found) {
        struct missing *m = *found;
        struct series *s = m->series;
        while (s->joined) {
            s = s->joined;
        }
        s->removal.missing_count--;
        tdelete(&key, &f->missing, compare_paths);
        free_missing(m);
    }
    free(key.path);
}

static void take_write(void *arg, const struct txn_op *op)
{
    struct removal_finder *f = arg;
    if (!is_relevant(f, op)) {
        return;
    }
    if (op->kind == TXN_OP_DELETE) {
        f->op_deletes++;
        return;
    }
    f->op_writes++;
    if (op->kind == TXN_OP_CREATE) {
        f->is_root_back |= slice_eq_str(op->path, f->root);
        forget_missing(f, op);
    }
}

static void take_delete(void *arg, const struct txn_op *op)
{
    struct removal_finder *f = arg;
    if (op->kind == TXN_OP_DELETE && slice_eq_str(op->path, f->root)) {
        f->is_root_reaped = op->txn.hdr.type == OP_DELETE_CONTAINER;
    }
    if (op->kind != TXN_OP_DELETE || !is_relevant(f, op)) {
        return;
    }
    /* The znode may already be missing from the tree if the replay started from a fuzzy
     * snapshot. */
    const struct znode *n = data_tree_find(f->tree, op->path);
    bool is_root = slice_eq_str(op->path, f->root);
    struct series *s = assign_delete(f, &op->txn.hdr, n ? n->stat.czxid : 0, is_root);
    if (!s) {
        return;
    }
    s->last_ms = op->txn.hdr.time_ms;
    s->writes_at_last = f->write_count;
    s->has_own_write = false;
    s->removal.write_count = f->write_count - s->writes_at_first;
    s->removal.deleted_count++;
    s->removal.missing_count++;
    if (is_root) {
        f->of_root = s;
        f->is_root_back = false;
    }
    /* The path may still be recorded as missing, if the znode was created again in a gap of the
     * log. */
    forget_missing(f, op);
    struct missing *m = xmalloc(sizeof(*m));
    *m = (struct missing){ path_of(op), s };
    if (!tsearch(m, &f->missing, compare_paths)) {
        free_missing(m);
    }
}

void removal_finder_take_gap(struct removal_finder *f)
{
    f->gap_end_ms = INT64_MAX;
    f->writes_at_gap = f->write_count;
    f->new_session_count = 0;
}

/* A txn that renames znodes does not count as a removal. A rename deletes as many znodes as it
 * creates, or one more if it replaces its target. */
void removal_finder_take(struct removal_finder *f, const struct data_tree *tree,
                         const struct txn *txn)
{
    if (f->gap_end_ms == INT64_MAX) {
        f->gap_end_ms = txn->hdr.time_ms;
    }
    if (txn->hdr.type == OP_CREATE_SESSION) {
        f->new_sessions[f->new_session_count++ % NEW_SESSIONS_MAX] = txn->hdr.session_id;
    }
    f->tree = tree;
    f->op_writes = 0;
    f->op_deletes = 0;
    txn_for_each_op(txn, take_write, f);
    if (f->op_writes > 0) {
        f->write_count++;
    }
    if (f->op_writes == 0 || f->op_deletes > f->op_writes + 1) {
        txn_for_each_op(txn, take_delete, f);
        return;
    }
    struct series *s = find_series(f, txn->hdr.session_id);
    if (s) {
        s->has_own_write = true;
    }
}

/* ---- results --------------------------------------------------------------------------------- */

static const struct series *choose_series(const struct removal_finder *f, bool has_root)
{
    const struct series *best = f->of_root;
    while (best && best->joined) {
        best = best->joined;
    }
    if (!has_root && !f->is_root_reaped) {
        /* If the subtree's root was created again but is missing now, it must have been deleted by
         * txns that the log lacks. That removal cannot be found. */
        return f->is_root_back ? NULL : best;
    }
    int64_t since_zxid = best ? best->removal.zxid : 0;
    for (const struct series *s = f->latest; s; s = s->earlier) {
        const struct removal *r = &s->removal;
        if (!s->joined && r->zxid > since_zxid &&
            (!best || r->missing_count > best->removal.missing_count)) {
            best = s;
        }
    }
    return best;
}

const struct removal *removal_find_best(struct removal_finder *f, bool has_root)
{
    const struct series *chosen = choose_series(f, has_root);
    if (!chosen) {
        return NULL;
    }
    struct removal *best = &f->best;
    *best = chosen->removal;
    best->is_final = !has_root && !f->is_root_reaped;
    f->chosen_zxid = best->zxid;
    for (const struct series *s = f->latest; s && !best->is_cut_short; s = s->earlier) {
        const struct removal *r = &s->removal;
        if (!s->joined && r->zxid < best->zxid && s->writes_at_first == chosen->writes_at_first &&
            best->time_ms - s->last_ms <= PAUSE_MS_MAX) {
            best->zxid = r->zxid;
            best->time_ms = r->time_ms;
            best->session_id = r->session_id;
            best->is_cut_short = r->is_cut_short;
            best->deleted_count += r->deleted_count;
            best->missing_count += r->missing_count;
        }
    }
    return best;
}

const struct removal *removal_find_previous(const struct removal_finder *f, const struct removal *r)
{
    const struct removal *previous = NULL;
    for (const struct series *s = f->latest; s; s = s->earlier) {
        bool is_related = !s->joined && s->removal.zxid < r->zxid && s->removal.missing_count > 0 &&
                          r->time_ms - s->last_ms <= RELATED_MS_MAX;
        if (is_related && (!previous || s->removal.zxid < previous->zxid)) {
            previous = &s->removal;
        }
    }
    return previous;
}

const struct removal *removal_find_later(const struct removal_finder *f)
{
    for (const struct series *s = f->latest; s; s = s->earlier) {
        if (!s->joined && s->removal.zxid > f->chosen_zxid && s->removal.missing_count > 0) {
            return &s->removal;
        }
    }
    return NULL;
}
