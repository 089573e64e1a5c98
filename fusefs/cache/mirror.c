/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/mirror.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/htable.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "client/base/errno_map.h"
#include "fusefs/cache/record.h"
#include "fusefs/cache/scope.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"

/* How often the reads of one znode may be restarted. After that, the znode is left for the next
 * update of the cache. */
enum { RESTARTS_MAX = 3 };

/* When an ACL change is stored outside a regular update of the database, the znode's record may
 * grow by at most this many bytes. A larger record is replaced with a record that denies every
 * read. */
enum { WITHDRAWAL_SLACK_BYTES = 1024 };

/* An event takes about as many bytes as this many names in a listing. */
enum { NAMES_PER_EVENT = 4 };

/* What the mirror knows about a large directory since it last listed the directory. */
struct tally {
    /* The values that the directory's Stat has if every change has raised exactly one event. They
     * wrap as cversion does. */
    uint32_t cversion, children;
    /* How many more events the recursive watch may raise; 0 if no such watch is wanted. */
    uint32_t credit;
};

enum need { NEED_NOTHING, NEED_LATER_VISIT, NEED_CHECK, NEED_VISIT };

struct node {
    struct hlink hash; /* must be the first member */
    struct list all;
    struct list sibling;
    struct list children;
    /* Links the node into mirror.deferred, mirror.dirty or mirror.queue, unless need is
     * NEED_NOTHING. */
    struct list work;
    /* Links the node into mirror.withdrawn if the znode was deleted or its ACL changed, and the
     * znode has not been read again since. Empty at other times. */
    struct list withdrawn;
    struct node *parent;
    struct visit *visit; /* the reads in progress for this znode, or NULL */
    struct tally *tally; /* NULL unless the znode is a large directory */
    enum need need;
    /* The znode is named in cache_paths, or is an ancestor of such a znode. It is watched even
     * while it does not exist. */
    bool is_pinned;
    /* The znode is only an ancestor of a cached subtree, so its children are not listed. */
    bool is_ancestor;
    bool is_listed; /* temporary mark: the znode is in the listing that is being compared */
    /* Why the node is in mirror.withdrawn: true for a deletion, false for a new ACL. */
    bool is_deleted;
    /* True only if the record was read from the ensemble, and not merely loaded from the disk. Only
     * then does an unchanged Stat prove that the record is current. */
    bool is_verified;
    size_t record_bytes;  /* size of the znode's encoded record; 0 if it has none */
    uint64_t record_hash; /* hash of the encoded record; 0 if the record on disk may differ */
    unsigned parts;       /* the RECORD_ bits of the znode's record */
    struct Stat stat;     /* the Stat in the znode's record */
    char path[];
};

struct visit {
    struct mirror_read read; /* must be the first member */
    struct list link;        /* in mirror.ready while the next read waits to be sent */
    struct node *node;       /* NULL if the node was removed during the visit */
    /* If true, the znode's data are not read. Only its Stat is compared, and a changed Stat
     * schedules the znode for a full read. */
    bool only_checks;
    bool is_listed; /* getChildren has succeeded */
    int restarts;
    struct record record; /* the parts that have been read so far; owns its data */
};

/* A reply that was passed to mirror_observe before the existing records had been loaded. It is kept
 * until mirror_end_seed. */
struct observation {
    struct list link;
    int rc;
    bool has_stat;
    bool has_names;
    struct Stat stat;
    struct String_vector names; /* owned */
    char path[];
};

/* A directory whose recursive watch is to be removed. */
struct unwatch {
    struct list link;
    char *path;
};

struct mirror {
    const char *paths;
    size_t max_bytes;
    int large_count;
    uint64_t seed;
    struct htable nodes;
    struct list all;         /* every struct node, in the order in which they are rechecked */
    struct list deferred;    /* the nodes that wait for mirror_end_deferral */
    struct list dirty;       /* the nodes to read in the next round of reads */
    struct list queue;       /* the nodes to read in the current round of reads */
    struct list ready;       /* each struct visit whose next read can be sent */
    struct list unwatches;   /* list of struct unwatch */
    struct list changes;     /* list of struct mirror_change */
    struct list withdrawals; /* list of struct mirror_change: deletions and ACL changes */
    struct list withdrawn;   /* the nodes that were reported as deleted or as having a new ACL */
    struct list early;       /* list of struct observation */
    size_t visits;
    size_t outstanding;
    size_t path_bytes;
    size_t record_bytes;
    /* While every znode is being reread, the number of nodes at the front of the list `all` that
     * have not been queued yet. */
    size_t unvisited;
    bool is_all_dirty; /* the next round of reads must cover every znode */
    bool is_in_pass;
    bool is_seeded;
    /* The list `withdrawn` has nodes that mirror_take_withdrawals has yet to return. */
    bool has_untaken;
    bool has_failed; /* the mirror sends no more reads */
    int error;       /* the reason why the mirror is frozen, or ZOK */
};

/* ---- nodes ----------------------------------------------------------------------------------- */

static struct node *find(const struct mirror *m, const char *path)
{
    uint64_t hash = hash_bytes(path, strlen(path), m->seed);
    for (struct hlink *l = htable_first(&m->nodes, hash); l; l = hlink_next(l, hash)) {
        if (strcmp(((struct node *)l)->path, path) == 0) {
            return (struct node *)l;
        }
    }
    return NULL;
}

/* Returns the node of path or else of its nearest ancestor. The root always has a node. */
static struct node *find_nearest(const struct mirror *m, const char *path)
{
    char *at = xstrdup(path);
    struct node *n;
    while (!(n = find(m, at))) {
        char *slash = strrchr(at, '/');
        slash[slash == at] = '\0';
    }
    free(at);
    return n;
}

static void schedule(struct list *list, struct node *n, enum need need)
{
    if (n->need == NEED_LATER_VISIT) {
        list_remove(&n->work);
        need = NEED_VISIT;
    }
    if (n->need <= NEED_LATER_VISIT) {
        list_push_back(list, &n->work);
    }
    n->need = need > n->need ? need : n->need;
}

static void fail(struct mirror *m, int rc)
{
    mirror_freeze(m, rc);
    m->has_failed = true;
}

/* Stops updating the cache (mirror_freeze) if the cached tree is larger than limit. While reads are
 * in progress, the callers pass twice the configured size. The reason is that a moved subtree may
 * be found under its new name before its old name is known to be gone. */
static void check_size(struct mirror *m, size_t limit)
{
    if (mirror_bytes(m) > limit) {
        mirror_freeze(m, ZKC_TOO_LARGE);
    }
}

/* Adds a node, and schedules its first visit in the list `work`. */
static struct node *add_node(struct mirror *m, struct node *parent, const char *path,
                             struct list *work)
{
    size_t len = strlen(path);
    struct node *n = xcalloc(1, sizeof(*n) + len + 1);
    memcpy(n->path, path, len);
    n->parent = parent;
    list_init(&n->sibling);
    list_init(&n->children);
    list_init(&n->withdrawn);
    if (parent) {
        list_push_back(&parent->children, &n->sibling);
    }
    list_push_back(&m->all, &n->all);
    htable_insert(&m->nodes, &n->hash, hash_bytes(path, len, m->seed));
    schedule(work, n, NEED_VISIT);
    m->path_bytes += len;
    return n;
}

/* Appends a change to the list, and takes ownership of the record's memory. An empty record means
 * that the znode is deleted. */
static void add_change(struct list *changes, const char *path, struct buf record)
{
    size_t path_bytes = strlen(path) + 1;
    struct mirror_change *change = xmalloc(sizeof(*change) + path_bytes);
    change->record = record;
    memcpy(change->path, path, path_bytes);
    list_push_back(changes, &change->link);
}

static void add_deletion(struct mirror *m, const char *path)
{
    add_change(&m->withdrawals, path, (struct buf)BUF_EMPTY);
    if (m->error == ZOK) {
        add_change(&m->changes, path, (struct buf)BUF_EMPTY);
    }
}

/* Returns an encoded record that makes the cache deny every read of the znode. */
static struct buf refusing_record(void)
{
    struct buf bytes = BUF_EMPTY;
    xalloc_check(record_encode(&(struct record){ .data = SLICE_NULL }, &bytes));
    return bytes;
}

static void note_record(struct mirror *m, struct node *n, const struct record *r,
                        struct slice bytes)
{
    m->record_bytes = m->record_bytes - n->record_bytes + slice_size(bytes);
    n->record_bytes = slice_size(bytes);
    n->record_hash = hash_bytes(bytes.data, slice_size(bytes), m->seed);
    n->parts = r->parts;
    n->stat = r->stat;
}

static void drop_record(struct mirror *m, struct node *n)
{
    if (n->record_bytes > 0) {
        add_deletion(m, n->path);
        m->record_bytes -= n->record_bytes;
        n->record_bytes = 0;
        n->record_hash = 0;
    }
}

static uint32_t full_credit(const struct tally *t)
{
    return t->children / NAMES_PER_EVENT + 1;
}

static bool wants_watch(const struct node *n)
{
    return n && n->tally && n->tally->credit > 0;
}

static void add_unwatch(struct mirror *m, const char *path)
{
    struct unwatch *u = xmalloc(sizeof(*u));
    u->path = xstrdup(path);
    list_push_back(&m->unwatches, &u->link);
}

static void drop_tally(struct mirror *m, struct node *n)
{
    if (wants_watch(n)) {
        add_unwatch(m, n->path);
    }
    free(n->tally);
    n->tally = NULL;
}

/* Starts to count the changes of a directory that has just been listed, if it is large. */
static void start_tally(struct mirror *m, struct node *n, const struct Stat *stat)
{
    if (m->large_count == 0 || stat->numChildren < m->large_count) {
        drop_tally(m, n);
        return;
    }
    n->tally = n->tally ? n->tally : xmalloc(sizeof(*n->tally));
    n->tally->cversion = (uint32_t)stat->cversion;
    n->tally->children = (uint32_t)stat->numChildren;
    n->tally->credit = full_credit(n->tally);
}

static void remove_leaf(struct mirror *m, struct node *n)
{
    drop_tally(m, n);
    drop_record(m, n);
    if (n->visit) {
        n->visit->node = NULL;
    }
    if (n->need != NEED_NOTHING) {
        list_remove(&n->work);
    }
    list_remove(&n->withdrawn);
    list_remove(&n->sibling);
    list_remove(&n->all);
    htable_remove(&m->nodes, &n->hash);
    m->path_bytes -= strlen(n->path);
    free(n);
}

static void remove_subtree(struct mirror *m, struct node *top)
{
    const struct node *end = top->parent;
    for (struct node *n = top; n != end;) {
        if (list_is_empty(&n->children)) {
            struct node *parent = n->parent;
            remove_leaf(m, n);
            n = parent;
        } else {
            n = list_entry(n->children.next, struct node, sibling);
        }
    }
}

/* Makes the children of dir match the listing in names; NULL means no children. Lock znodes are
 * recognised by name and skipped. Ephemeral znodes are left out of the cache later, once their Stat
 * is known. */
static void set_children(struct mirror *m, struct node *dir, const struct String_vector *names)
{
    if (!names) {
        drop_tally(m, dir);
    }
    for (int i = 0; names && i < names->count; i++) {
        if (!lock_name_is_hidden(names->data[i])) {
            char *path = name_join(dir->path, names->data[i]);
            struct node *child = find(m, path);
            if (!child && m->error == ZOK) {
                child = add_node(m, dir, path, &m->queue);
            }
            if (child) {
                child->is_listed = true;
            }
            free(path);
            check_size(m, 2 * m->max_bytes);
        }
    }
    list_for_each_safe (l, next, &dir->children) {
        struct node *child = list_entry(l, struct node, sibling);
        if (child->is_listed || child->is_pinned) {
            child->is_listed = false;
        } else {
            remove_subtree(m, child);
        }
    }
}

/* Adds permanent nodes for the path `top` and its ancestors. The function works down from the root,
 * and stops after the first node that lies inside a cached subtree. */
static void pin(struct mirror *m, const char *top, size_t top_len)
{
    struct node *n = NULL;
    for (size_t len = 1; len <= top_len && (!n || n->is_ancestor); len++) {
        if (len == 1 || len == top_len || top[len] == '/') {
            char *path = xstrndup(top, len);
            struct node *known = find(m, path);
            n = known ? known : add_node(m, n, path, &m->dirty);
            n->is_pinned = true;
            n->is_ancestor = scope_of(m->paths, path) == SCOPE_ANCESTOR;
            free(path);
        }
    }
}

/* ---- visits ---------------------------------------------------------------------------------- */

static void clear_record(struct visit *v)
{
    free((void *)v->record.data.data);
    v->record = (struct record){ .data = SLICE_NULL };
    v->is_listed = false;
}

static void end_visit(struct mirror *m, struct visit *v)
{
    if (v->node) {
        v->node->visit = NULL;
    }
    clear_record(v);
    free(v->read.path);
    free(v);
    m->visits--;
}

static void continue_with(struct mirror *m, struct visit *v, enum mirror_read_kind kind)
{
    v->read.kind = kind;
    list_push_back(&m->ready, &v->link);
}

static void read_first(struct mirror *m, struct visit *v)
{
    enum mirror_read_kind listing = v->node->tally ? MIRROR_COUNT : MIRROR_CHILDREN;
    continue_with(m, v, v->only_checks || v->node->is_ancestor ? MIRROR_EXISTS : listing);
}

/* Ends a visit after which the node's record is current. A recursive watch is added each time,
 * because the visit's own data watch replaces it on servers before 3.9. */
static void finish(struct mirror *m, struct visit *v)
{
    if (wants_watch(v->node)) {
        v->read.pzxid = v->node->stat.pzxid;
        continue_with(m, v, MIRROR_WATCH);
    } else {
        end_visit(m, v);
    }
}

static void start_visit(struct mirror *m, struct node *n)
{
    zk_assert(!n->visit);
    struct visit *v = xcalloc(1, sizeof(*v));
    v->read.path = xstrdup(n->path);
    v->node = n;
    v->only_checks = n->need == NEED_CHECK;
    v->record.data = SLICE_NULL;
    n->visit = v;
    n->need = NEED_NOTHING;
    m->visits++;
    read_first(m, v);
}

static void postpone(struct mirror *m, struct visit *v)
{
    schedule(&m->dirty, v->node, NEED_VISIT);
    end_visit(m, v);
}

/* Starts the reads of a znode again, because the znode was replaced or its ACL changed between two
 * replies. After RESTARTS_MAX restarts, the znode is left for the next update of the cache. */
static void restart(struct mirror *m, struct visit *v)
{
    clear_record(v);
    if (v->restarts++ < RESTARTS_MAX) {
        read_first(m, v);
    } else {
        postpone(m, v);
    }
}

static bool has_same_acl(const struct Stat *a, const struct Stat *b)
{
    return a->czxid == b->czxid && a->ctime == b->ctime && a->aversion == b->aversion;
}

/* Returns true if the node's record is still current according to stat, which is NULL if the mount
 * may not read the Stat. The timestamps are compared too, because a rebuilt ensemble can repeat
 * zxids. */
static bool is_current(const struct node *n, const struct Stat *stat)
{
    if (!n->is_verified) {
        return false;
    }
    if (n->record_bytes == 0 || !stat || !(n->parts & RECORD_STAT)) {
        return n->record_bytes > 0 && !stat && n->parts == 0;
    }
    return has_same_acl(&n->stat, stat) && n->stat.mzxid == stat->mzxid &&
           n->stat.mtime == stat->mtime && (n->is_ancestor || n->stat.pzxid == stat->pzxid);
}

/* Stores a reply's Stat in v->record. If the record already has a Stat, that Stat is kept, so that
 * its fields about children still match the list of children that was read. Returns false if the
 * two Stats belong to different znodes or ACL versions. */
static bool merge_stat(struct visit *v, const struct Stat *stat)
{
    struct record *r = &v->record;
    if (!(r->parts & RECORD_STAT)) {
        r->parts |= RECORD_STAT;
        r->stat = *stat;
    }
    return has_same_acl(&r->stat, stat);
}

static void on_missing(struct mirror *m, struct visit *v)
{
    struct node *n = v->node;
    if (!n->is_pinned) {
        remove_subtree(m, n);
        end_visit(m, v);
        return;
    }
    drop_record(m, n);
    set_children(m, n, NULL);
    if (v->read.kind == MIRROR_EXISTS) {
        end_visit(m, v);
    } else {
        v->only_checks = true;
        /* Only an exists request can set a watch for the creation of a missing znode. */
        read_first(m, v);
    }
}

/* Drops the record of a znode that turned out to be ephemeral. The node stays in memory, so that
 * the next listing of its directory does not cause the znode to be read again. */
static void on_ephemeral(struct mirror *m, struct visit *v)
{
    drop_record(m, v->node);
    set_children(m, v->node, NULL);
    end_visit(m, v);
}

static bool has_sibling(const struct mirror *m, const struct node *n, const char *name)
{
    char *path = name_join(n->parent->path, name);
    bool has = find(m, path) != NULL;
    free(path);
    return has;
}

/* Returns true if the znode is the roster of a group of `zkfsctl follow`. Each host rewrites its
 * file there with every version, so copying those files would cost a fleet quadratically many
 * requests. Nothing reads them during an outage. */
static bool is_roster(const struct mirror *m, const struct node *n)
{
    return strcmp(strrchr(n->path, '/'), "/members") == 0 && has_sibling(m, n, "hosts") &&
           has_sibling(m, n, "turns") && has_sibling(m, n, "retry");
}

/* Continues a visit once the node's children are known to match stat. */
static void read_data(struct mirror *m, struct visit *v, const struct Stat *stat)
{
    v->is_listed = true;
    (void)merge_stat(v, stat);
    v->only_checks = (v->node->parts & RECORD_DATA) && is_current(v->node, stat);
    continue_with(m, v, v->only_checks ? MIRROR_EXISTS : MIRROR_GET);
}

static void on_children(struct mirror *m, struct visit *v, const struct zkc_result *result)
{
    struct node *n = v->node;
    bool has_names = result->rc == ZOK && !is_roster(m, n);
    set_children(m, n, has_names ? result->names : NULL);
    if (has_names) {
        start_tally(m, n, result->stat);
    }
    if (result->rc == ZOK) {
        read_data(m, v, result->stat);
    } else {
        continue_with(m, v, MIRROR_EXISTS);
    }
}

static void on_count(struct mirror *m, struct visit *v, const struct zkc_result *result)
{
    const struct node *n = v->node;
    struct tally *t = n->tally;
    const struct Stat *stat = result->stat;
    if (result->rc != ZOK || !t || !(n->parts & RECORD_DATA) || !has_same_acl(&n->stat, stat) ||
        t->cversion != (uint32_t)stat->cversion || t->children != (uint32_t)stat->numChildren ||
        is_roster(m, n)) {
        continue_with(m, v, MIRROR_CHILDREN);
        return;
    }
    if (stat->pzxid != n->stat.pzxid) {
        t->credit = full_credit(t); /* the events have saved a listing */
    }
    read_data(m, v, stat);
}

static void on_exists(struct mirror *m, struct visit *v, const struct zkc_result *result)
{
    const struct Stat *stat = result->rc == ZOK ? result->stat : NULL;
    if (!v->only_checks) {
        if (stat) {
            (void)merge_stat(v, stat);
        }
        continue_with(m, v, MIRROR_GET);
    } else if (is_current(v->node, stat)) {
        finish(m, v);
    } else {
        postpone(m, v);
    }
}

static void on_data(struct mirror *m, struct visit *v, const struct zkc_result *result)
{
    struct record *r = &v->record;
    bool is_readable = result->rc == ZOK;
    if ((!v->node->is_ancestor && is_readable != v->is_listed) ||
        (is_readable && !merge_stat(v, result->stat))) {
        restart(m, v);
        return;
    }
    if (is_readable) {
        r->parts |= RECORD_DATA;
        r->stat.mzxid = result->stat->mzxid;
        r->stat.mtime = result->stat->mtime;
        r->stat.version = result->stat->version;
        r->stat.dataLength = result->stat->dataLength;
    }
    if (is_readable && result->value && result->value_len >= 0) {
        r->data.data = (const uint8_t *)try_strndup(result->value, (size_t)result->value_len);
        r->data.len = result->value_len;
        if (!r->data.data) {
            fail(m, ZKC_NO_MEMORY);
        }
    }
    continue_with(m, v, MIRROR_GET_ACL);
}

/* Makes r the node's record, and queues any resulting change for the database. bytes is the
 * encoding of r, and the function takes ownership of it. */
static void set_record(struct mirror *m, struct node *n, const struct record *r, struct buf bytes)
{
    const struct slice encoded = { buf_head(&bytes), (int32_t)buf_readable(&bytes) };
    bool is_withdrawal =
        n->record_bytes > 0 && (n->parts != r->parts || !has_same_acl(&n->stat, &r->stat));
    if (is_withdrawal) {
        struct buf copy = BUF_EMPTY;
        size_t len = slice_size(encoded);
        if (len <= n->record_bytes + WITHDRAWAL_SLACK_BYTES && buf_try_reserve(&copy, len)) {
            buf_append(&copy, encoded.data, len);
        } else {
            copy = refusing_record();
        }
        add_change(&m->withdrawals, n->path, copy);
    }
    uint64_t old_hash = n->record_hash;
    note_record(m, n, r, encoded);
    n->is_verified = true;
    if (n->record_hash != old_hash && m->error == ZOK) {
        add_change(&m->changes, n->path, bytes);
    } else {
        buf_fini(&bytes);
    }
}

static void on_acl(struct mirror *m, struct visit *v, const struct zkc_result *result)
{
    struct record *r = &v->record;
    struct buf bytes = BUF_EMPTY;
    if (result->rc == ZOK ? !merge_stat(v, result->stat) : r->parts & RECORD_DATA) {
        restart(m, v);
        return;
    }
    if (result->rc == ZOK) {
        r->parts |= RECORD_ACL;
        r->acl = *result->acl;
    }
    if (record_encode(r, &bytes)) {
        set_record(m, v->node, r, bytes);
        check_size(m, 2 * m->max_bytes);
    } else {
        fail(m, ZKC_NO_MEMORY);
    }
    finish(m, v);
}

void mirror_on_reply(struct mirror *m, struct mirror_read *read, const struct zkc_result *result)
{
    static void (*const handlers[])(struct mirror *, struct visit *, const struct zkc_result *) = {
        [MIRROR_CHILDREN] = on_children, [MIRROR_EXISTS] = on_exists, [MIRROR_GET] = on_data,
        [MIRROR_GET_ACL] = on_acl,       [MIRROR_COUNT] = on_count,
    };
    struct visit *v = (struct visit *)read;
    m->outstanding--;
    if (result->rc != ZOK && result->rc != ZNONODE && result->rc != ZNOAUTH &&
        !mirror_is_optional(read->kind)) {
        fail(m, result->rc);
    }
    if (read->kind == MIRROR_WATCH && !wants_watch(v->node)) {
        add_unwatch(m, read->path); /* an earlier removal may have overtaken the request */
    }
    if (!v->node || m->has_failed || read->kind == MIRROR_WATCH) {
        end_visit(m, v);
    } else if (result->rc == ZNONODE) {
        on_missing(m, v);
    } else if (result->rc == ZOK && stat_is_ephemeral(result->stat)) {
        on_ephemeral(m, v);
    } else {
        handlers[read->kind](m, v, result);
    }
    if (mirror_state(m) == MIRROR_READ) {
        check_size(m, m->max_bytes);
    }
}

/* Moves the first node of m->all to the end of that list, and returns the node. */
static struct node *rotate(struct mirror *m)
{
    struct node *n = list_entry(list_take_front(&m->all), struct node, all);
    list_push_back(&m->all, &n->all);
    return n;
}

static void queue_unvisited(struct mirror *m)
{
    struct node *n = rotate(m);
    m->unvisited--;
    /* The new session has no recursive watch, and a restored ensemble can repeat a cversion. */
    free(n->tally);
    n->tally = NULL;
    if (n->need != NEED_NOTHING) {
        list_remove(&n->work);
        n->need = NEED_NOTHING;
    }
    schedule(n->visit ? &m->dirty : &m->queue, n, NEED_VISIT);
}

struct mirror_read *mirror_next_read(struct mirror *m)
{
    while (!m->has_failed) {
        if (!list_is_empty(&m->ready)) {
            struct visit *v = list_entry(list_take_front(&m->ready), struct visit, link);
            m->outstanding++;
            return &v->read;
        }
        if (m->visits >= MIRROR_VISITS_MAX) {
            break;
        }
        if (!list_is_empty(&m->queue)) {
            start_visit(m, list_entry(list_take_front(&m->queue), struct node, work));
        } else if (m->unvisited > 0) {
            queue_unvisited(m);
        } else {
            break;
        }
    }
    return NULL;
}

char *mirror_next_unwatch(struct mirror *m)
{
    if (list_is_empty(&m->unwatches)) {
        return NULL;
    }
    struct unwatch *u = list_entry(list_take_front(&m->unwatches), struct unwatch, link);
    char *path = u->path;
    free(u);
    return path;
}

/* ---- passes ---------------------------------------------------------------------------------- */

void mirror_begin_pass(struct mirror *m)
{
    m->is_in_pass = true;
    if (m->is_all_dirty) {
        m->is_all_dirty = false;
        m->unvisited = m->nodes.count;
    } else {
        list_move_all(&m->dirty, &m->queue);
    }
}

void mirror_end_pass(struct mirror *m, struct list *changes, struct list *withdrawals)
{
    m->is_in_pass = false;
    list_move_all(&m->changes, changes);
    list_move_all(&m->withdrawals, withdrawals);
    list_for_each_safe (l, next, &m->withdrawn) {
        if (list_entry(l, struct node, withdrawn)->need <= NEED_LATER_VISIT) {
            list_remove(l);
        }
    }
    /* The nodes that remain in m->withdrawn were deleted or got a new ACL, and still need to be
     * read. The list `changes` may hold outdated records of them, so mirror_take_withdrawals must
     * report these nodes again. */
    m->has_untaken = !list_is_empty(&m->withdrawn);
}

void mirror_free_changes(struct list *changes)
{
    for (struct list *l = list_pop_front(changes); l; l = list_pop_front(changes)) {
        struct mirror_change *change = list_entry(l, struct mirror_change, link);
        buf_fini(&change->record);
        free(change);
    }
}

void mirror_invalidate(struct mirror *m, const char *path)
{
    struct node *n = find(m, path);
    if (n) {
        schedule(&m->dirty, n, NEED_VISIT);
    }
}

void mirror_defer(struct mirror *m, const char *path)
{
    struct node *n = find(m, path);
    if (!n || n->need == NEED_LATER_VISIT) {
        return;
    }
    if (n->need != NEED_NOTHING) {
        schedule(&m->dirty, n, NEED_VISIT);
    } else if (n->record_bytes > 0 || n->visit || n->is_pinned) {
        /* An ephemeral znode has a node but no record, so it reaches this branch only while it is
         * being read, or if its node is permanent (is_pinned). */
        schedule(&m->deferred, n, NEED_LATER_VISIT);
    }
}

void mirror_end_deferral(struct mirror *m)
{
    while (!list_is_empty(&m->deferred)) {
        schedule(&m->dirty, list_entry(m->deferred.next, struct node, work), NEED_VISIT);
    }
}

bool mirror_has_deferred(const struct mirror *m)
{
    return !list_is_empty(&m->deferred);
}

void mirror_invalidate_dir(struct mirror *m, const char *path)
{
    struct node *dir = find(m, path);
    if (dir) {
        schedule(&m->dirty, dir, NEED_VISIT);
        list_for_each (l, &dir->children) {
            schedule(&m->dirty, list_entry(l, struct node, sibling), NEED_VISIT);
        }
    }
}

/* Counts the creation or deletion of an entry of a large directory, and schedules the entry. */
static void count_entry(struct mirror *m, struct node *dir, const char *name, bool is_created)
{
    dir->tally->cversion++;
    dir->tally->children += is_created ? 1 : UINT32_MAX;
    if (lock_name_is_hidden(name)) {
        return;
    }
    char *path = name_join(dir->path, name);
    struct node *child = find(m, path);
    if (child) {
        child->is_deleted = child->is_deleted && !is_created;
        schedule(&m->dirty, child, NEED_VISIT);
    } else if (is_created && m->error == ZOK) {
        add_node(m, dir, path, &m->dirty);
        check_size(m, 2 * m->max_bytes);
    }
    free(path);
}

void mirror_on_entry(struct mirror *m, int type, const char *dir, const char *name)
{
    struct node *n = find_nearest(m, dir);
    if (n->tally && type != ZOO_CHANGED_EVENT && strcmp(n->path, dir) == 0) {
        count_entry(m, n, name, type == ZOO_CREATED_EVENT);
    }
    for (; n; n = n->parent) {
        if (wants_watch(n) && --n->tally->credit == 0) {
            add_unwatch(m, n->path);
        }
    }
}

void mirror_invalidate_all(struct mirror *m)
{
    m->is_all_dirty = true;
}

void mirror_recheck(struct mirror *m, size_t count)
{
    for (size_t i = 0; i < count && i < m->nodes.count; i++) {
        schedule(&m->dirty, rotate(m), NEED_CHECK);
    }
}

/* ---- withdrawals ----------------------------------------------------------------------------- */

static void withdraw_node(struct mirror *m, struct node *n, bool is_deleted)
{
    schedule(&m->dirty, n, NEED_VISIT);
    if (n->record_bytes == 0) {
        return;
    }
    if (list_is_empty(&n->withdrawn)) {
        list_push_back(&m->withdrawn, &n->withdrawn);
        n->is_deleted = false;
    }
    n->is_deleted = n->is_deleted || is_deleted;
    m->has_untaken = true;
}

/* Returns the node after n in a preorder walk of top's subtree, or NULL at the end. */
static struct node *next_below(struct node *n, const struct node *top)
{
    if (!list_is_empty(&n->children)) {
        return list_entry(n->children.next, struct node, sibling);
    }
    for (; n != top; n = n->parent) {
        if (n->sibling.next != &n->parent->children) {
            return list_entry(n->sibling.next, struct node, sibling);
        }
    }
    return NULL;
}

static void withdraw_subtree(struct mirror *m, struct node *top)
{
    for (struct node *n = top; n; n = next_below(n, top)) {
        withdraw_node(m, n, true);
    }
}

void mirror_withdraw(struct mirror *m, const char *path, bool is_deleted)
{
    struct node *n = find(m, path);
    if (!m->is_seeded) {
        add_change(&m->withdrawals, path, is_deleted ? (struct buf)BUF_EMPTY : refusing_record());
    } else if (n && is_deleted) {
        withdraw_subtree(m, n);
    } else if (n) {
        withdraw_node(m, n, false);
    }
}

void mirror_note_created(struct mirror *m, const char *path)
{
    struct node *n = find(m, path);
    if (n) {
        n->is_deleted = false;
        schedule(&m->dirty, n, NEED_VISIT);
    }
}

static void withdraw_unlisted(struct mirror *m, struct node *dir, const struct String_vector *names)
{
    for (int i = 0; i < names->count; i++) {
        char *path = name_join(dir->path, names->data[i]);
        struct node *child = find(m, path);
        if (child) {
            child->is_listed = true;
            child->is_deleted = false;
        }
        free(path);
    }
    list_for_each (l, &dir->children) {
        struct node *child = list_entry(l, struct node, sibling);
        if (!child->is_listed && child->record_bytes > 0) {
            withdraw_subtree(m, child);
        }
        child->is_listed = false;
    }
}

/* Copies a list of names. Returns false if memory runs out; the caller must free `to` even then. */
static bool copy_names(struct String_vector *to, const struct String_vector *from)
{
    to->data = try_calloc((size_t)from->count + 1, sizeof(*to->data));
    while (to->data && to->count < from->count) {
        const char *name = from->data[to->count];
        to->data[to->count] = try_strndup(name, strlen(name));
        if (!to->data[to->count]) {
            return false;
        }
        to->count++;
    }
    return to->data != NULL;
}

static void keep_observation(struct mirror *m, const char *path, const struct zkc_result *result)
{
    size_t path_bytes = strlen(path) + 1;
    struct observation *o = xcalloc(1, sizeof(*o) + path_bytes);
    memcpy(o->path, path, path_bytes);
    o->rc = result->rc;
    list_push_back(&m->early, &o->link);
    if (result->rc == ZOK && result->stat) {
        o->has_stat = true;
        o->stat = *result->stat;
    }
    if (result->rc == ZOK && result->names) {
        o->has_names = copy_names(&o->names, result->names);
        if (!o->has_names) {
            /* The list of children could not be copied, so a deleted child would go unnoticed. Make
             * the directory unreadable in the cache. */
            mirror_withdraw(m, path, false);
        }
    }
}

static void free_observations(struct mirror *m)
{
    for (struct list *l = list_pop_front(&m->early); l; l = list_pop_front(&m->early)) {
        struct observation *o = list_entry(l, struct observation, link);
        for (int i = 0; i < o->names.count; i++) {
            free(o->names.data[i]);
        }
        free(o->names.data);
        free(o);
    }
}

void mirror_observe(struct mirror *m, const char *path, const struct zkc_result *result)
{
    if (!m->is_seeded) {
        keep_observation(m, path, result);
        return;
    }
    struct node *n = find(m, path);
    if (!n || n->record_bytes == 0) {
        return;
    }
    const struct Stat *stat = result->rc == ZOK && (n->parts & RECORD_STAT) ? result->stat : NULL;
    if (result->rc == ZNONODE || (stat && stat->czxid != n->stat.czxid)) {
        withdraw_subtree(m, n);
    } else if (stat ? !has_same_acl(&n->stat, stat)
                    : result->rc == ZNOAUTH && (n->parts & RECORD_DATA)) {
        withdraw_node(m, n, false);
    } else if (result->rc == ZOK && !(n->parts & RECORD_STAT)) {
        schedule(&m->dirty, n, NEED_VISIT); /* the znode has become readable */
    }
    if (result->rc == ZOK || result->rc == ZNOAUTH) {
        /* The znode exists, although it may have been replaced, so the cache must not report it as
         * missing. */
        n->is_deleted = false;
    }
    if (stat && result->names && stat->pzxid != n->stat.pzxid) {
        withdraw_unlisted(m, n, result->names);
    }
}

bool mirror_has_withdrawals(const struct mirror *m)
{
    return m->has_untaken || !list_is_empty(&m->withdrawals);
}

void mirror_take_withdrawals(struct mirror *m, struct list *withdrawals)
{
    list_move_all(&m->withdrawals, withdrawals);
    list_for_each (l, &m->withdrawn) {
        struct node *n = list_entry(l, struct node, withdrawn);
        add_change(withdrawals, n->path, n->is_deleted ? (struct buf)BUF_EMPTY : refusing_record());
        n->is_verified = false;
        n->record_hash = 0;
        schedule(&m->dirty, n, NEED_VISIT);
    }
    m->has_untaken = false;
    /* Discard any replies that mirror_observe has saved. They remain only if the records on disk
     * were never loaded, so there is nothing to compare them with. */
    free_observations(m);
}

/* ---- life cycle and state -------------------------------------------------------------------- */

struct mirror *mirror_new(const char *paths, size_t max_bytes, int large_count, uint64_t seed)
{
    struct mirror *m = xmalloc(sizeof(*m));
    *m = (struct mirror){
        .paths = paths, .max_bytes = max_bytes, .large_count = large_count, .seed = seed
    };
    htable_init(&m->nodes);
    list_init(&m->all);
    list_init(&m->deferred);
    list_init(&m->dirty);
    list_init(&m->queue);
    list_init(&m->ready);
    list_init(&m->unwatches);
    list_init(&m->changes);
    list_init(&m->withdrawals);
    list_init(&m->withdrawn);
    list_init(&m->early);
    for (const char *top = paths; *top;) {
        size_t len = strcspn(top, ":");
        pin(m, top, len);
        top += len + (top[len] == ':');
    }
    return m;
}

void mirror_seed(struct mirror *m, const char *path, const struct record *r, struct slice bytes)
{
    zk_assert(!m->is_seeded);
    char *parent_path = scope_parent(path);
    struct node *parent = find(m, parent_path);
    struct node *n = find(m, path);
    free(parent_path);
    if (!n && parent && !parent->is_ancestor) {
        n = add_node(m, parent, path, &m->dirty);
    }
    if (n) {
        note_record(m, n, r, bytes);
    } else {
        add_deletion(m, path); /* the znode is no longer covered by cache_paths */
    }
}

void mirror_end_seed(struct mirror *m)
{
    m->is_seeded = true;
    list_for_each (l, &m->withdrawals) {
        const struct mirror_change *early = list_entry(l, struct mirror_change, link);
        mirror_withdraw(m, early->path, buf_readable(&early->record) == 0);
    }
    list_for_each (l, &m->early) {
        const struct observation *o = list_entry(l, struct observation, link);
        mirror_observe(m, o->path,
                       &(struct zkc_result){ .rc = o->rc,
                                             .stat = o->has_stat ? &o->stat : NULL,
                                             .names = o->has_names ? &o->names : NULL });
    }
    free_observations(m);
}

void mirror_free(struct mirror *m)
{
    if (!m) {
        return;
    }
    zk_assert(m->outstanding == 0);
    for (char *path = mirror_next_unwatch(m); path; path = mirror_next_unwatch(m)) {
        free(path);
    }
    for (struct list *l = list_pop_front(&m->ready); l; l = list_pop_front(&m->ready)) {
        end_visit(m, list_entry(l, struct visit, link));
    }
    for (struct list *l = list_pop_front(&m->all); l; l = list_pop_front(&m->all)) {
        struct node *n = list_entry(l, struct node, all);
        free(n->tally);
        free(n);
    }
    mirror_free_changes(&m->changes);
    mirror_free_changes(&m->withdrawals);
    free_observations(m);
    htable_fini(&m->nodes);
    free(m);
}

enum mirror_state mirror_state(const struct mirror *m)
{
    if (!m->is_seeded) {
        return MIRROR_NEW;
    }
    if (m->has_failed) {
        return m->outstanding > 0 ? MIRROR_READING : MIRROR_FAILED;
    }
    if (m->is_in_pass) {
        bool has_work = m->visits > 0 || !list_is_empty(&m->queue) || m->unvisited > 0;
        return has_work ? MIRROR_READING : MIRROR_READ;
    }
    return list_is_empty(&m->dirty) && !m->is_all_dirty ? MIRROR_CLEAN : MIRROR_DIRTY;
}

int mirror_error(const struct mirror *m)
{
    return m->error;
}

void mirror_freeze(struct mirror *m, int rc)
{
    if (m->error == ZOK) {
        m->error = rc;
        mirror_free_changes(&m->changes);
    }
}

size_t mirror_bytes(const struct mirror *m)
{
    return m->nodes.count * MIRROR_ZNODE_BYTES + m->path_bytes + m->record_bytes;
}
