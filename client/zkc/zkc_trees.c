/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_trees.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/clock.h"
#include "common/xalloc.h"
#include "client/libzookeeper/private_calls.h"
#include "client/zkc/zkc_call.h"
#include "client/reply_headers.h"
#include "client/libzookeeper/transport.h"
#include "client/zkc/zkc_quotas.h"

/* The opcodes of the requests that this module encodes itself, and the addWatch mode for a
 * recursive watch. */
enum { REMOVE_WATCHES = 18, SET_WATCHES = 101, ADD_WATCH = 106, RECURSIVE = 1 };
/* This is not a real opcode. It marks a batch of REMOVE_WATCHES requests for the children of a
 * znode that has a recursive watch. */
enum { THIN_WATCHES = -REMOVE_WATCHES };

/* No more paths are added to a setWatches request once it reaches SERIES_BYTES. This keeps the
 * request small, in case the server has a low size limit (jute.maxbuffer). */
enum { SERIES_BYTES = 8192, SERIES_PAUSE_MS = 600000 };

struct tree {
    struct hlink link; /* must be the first field */
    /* The server has confirmed the recursive watch; false while the request is pending. */
    bool is_confirmed;
    char path[];
};

/* A watch event for the callback on_child, on_entry or both. */
struct event {
    struct list link;
    int type;
    bool is_covered; /* the znode is in a directory that a recursive watch covers */
    char *name; /* the child's name, which is stored in path[] after the directory's path */
    char path[];
};

void zkc_trees_init(struct zkc_trees *t)
{
    htable_init(&t->table);
    list_init(&t->events);
    atomic_init(&t->refusals, 0);
    atomic_init(&t->rejections, 0);
    atomic_init(&t->heard_zxid, 0);
}

static void free_tree(struct hlink *link, void *arg)
{
    (void)arg;
    free(link);
}

static void forget_all(struct zkc_trees *t)
{
    htable_drain(&t->table, free_tree, NULL);
    htable_fini(&t->table);
}

void zkc_trees_fini(struct zkc_trees *t)
{
    for (struct list *l = list_pop_front(&t->events); l; l = list_pop_front(&t->events)) {
        free(list_entry(l, struct event, link));
    }
    forget_all(t);
}

/* ---- the table of recursive watches ---------------------------------------------------------- */

/* Empties the table if it belongs to an earlier connection, because recursive watches end with
 * their connection. */
static void forget_earlier_locked(struct zkc *z)
{
    struct zkc_trees *t = &z->trees;
    if (t->connection != z->connections) {
        forget_all(t);
        htable_init(&t->table);
        t->connection = z->connections;
    }
}

static struct tree *find_locked(struct zkc *z, const char *path, size_t len)
{
    forget_earlier_locked(z);
    uint64_t hash = hash_bytes(path, len, 0);
    for (struct hlink *l = htable_first(&z->trees.table, hash); l; l = hlink_next(l, hash)) {
        struct tree *t = (struct tree *)l;
        if (strncmp(t->path, path, len) == 0 && t->path[len] == '\0') {
            return t;
        }
    }
    return NULL;
}

static void forget_locked(struct zkc *z, const char *path)
{
    struct tree *t = find_locked(z, path, strlen(path));
    if (t) {
        htable_remove(&z->trees.table, &t->link);
        free(t);
    }
}

/* Returns true if the path's parent has a recursive watch that the server has confirmed. */
static bool is_child_locked(struct zkc *z, const char *path, size_t len)
{
    size_t parent = len;
    while (parent > 0 && path[parent - 1] != '/') {
        parent--;
    }
    const struct tree *t = parent > 0 ? find_locked(z, path, parent > 1 ? parent - 1 : 1) : NULL;
    return t && t->is_confirmed;
}

bool zkc_trees_cover_locked(struct zkc *z, const char *path)
{
    size_t len = strlen(path);
    /* Apache's servers before 3.9 keep only one kind of watch per path, the kind that was requested
     * last. So reads of the watched directory itself must stop setting watches as soon as the
     * recursive watch has been requested. */
    return z->trees.table.count > 0 && (find_locked(z, path, len) || is_child_locked(z, path, len));
}

/* ---- requests -------------------------------------------------------------------------------- */

static void put_int(struct buf *b, int32_t value)
{
    uint32_t bytes = htonl((uint32_t)value);
    buf_append(b, &bytes, sizeof(bytes));
}

/* Fills in the length prefix at offset `at` with the number of bytes that follow it in the
 * buffer. */
static void set_length(struct buf *b, size_t at)
{
    uint32_t len = htonl((uint32_t)(buf_readable(b) - at - sizeof(len)));
    memcpy(b->data + at, &len, sizeof(len));
}

/* Appends the path as the server knows it, that is, with the chroot in front. */
static void put_text(const struct zkc *z, struct buf *b, const char *path)
{
    const char *chroot = strchr(z->options->hosts, '/');
    buf_append(b, chroot, chroot ? strlen(chroot) : 0);
    buf_append(b, path, chroot && path[1] == '\0' ? 0 : strlen(path));
}

static void put_path(const struct zkc *z, struct buf *b, const char *path)
{
    size_t at = buf_readable(b);
    put_int(b, 0);
    put_text(z, b, path);
    set_length(b, at);
}

/* Appends a request header. Returns the offset of the length prefix, which the caller passes to
 * set_length. */
static size_t begin_request(struct buf *b, int type)
{
    size_t at = buf_readable(b);
    put_int(b, 0);
    put_int(b, TRANSPORT_OWN_XID);
    put_int(b, type);
    return at;
}

/* Appends an addWatch or removeWatches request. Both consist of a path and a kind of watch. */
static void put_request(const struct zkc *z, struct buf *b, int type, const char *path, int kind)
{
    size_t at = begin_request(b, type);
    put_path(z, b, path);
    put_int(b, kind);
    set_length(b, at);
}

static bool insert_locked(struct zkc *z, const void *requests, size_t len)
{
    /* Flush libzookeeper's queue first. On a new connection, that queue begins with the library's
     * own setWatches request, which must be sent before this module's requests. */
    libzookeeper_flush(z->zh, 0);
    return transport_insert(z->io.socket, requests, len);
}

int zkc_trees_hand_over_locked(struct zkc *z, struct zkc_call *call)
{
    if (call->connection != z->connections) {
        /* The call was made for an earlier connection, whose watches were different. */
        return ZBADARGUMENTS;
    }
    const struct tree *tree = find_locked(z, call->path, strlen(call->path));
    if (call->mode == THIN_WATCHES && !(tree && tree->is_confirmed)) {
        /* Keep the children's watches, because no confirmed recursive watch would replace them. */
        return ZBADARGUMENTS;
    }
    if (call->is_for_entries && call->mode == REMOVE_WATCHES && tree) {
        return ZBADARGUMENTS; /* reads rely on this recursive watch */
    }
    if (call->mode == ADD_WATCH && !tree && !call->is_for_entries) {
        size_t bytes = strlen(call->path) + 1;
        struct tree *t = xcalloc(1, sizeof(*t) + bytes);
        memcpy(t->path, call->path, bytes);
        htable_insert(&z->trees.table, &t->link, hash_bytes(t->path, bytes - 1, 0));
    }
    return insert_locked(z, call->data, (size_t)call->len) ? ZOK : ZBADARGUMENTS;
}

/* Registers a watch in libzookeeper's table only, without sending a request to the server. */
static void register_watch(struct zkc *z, const char *path, watcher_fn watcher,
                           enum libzookeeper_watch kind)
{
    if (!strchr(z->options->hosts, '/')) {
        libzookeeper_register_watch(z->zh, kind, path, watcher, z);
        return;
    }
    struct buf text = BUF_EMPTY;
    put_text(z, &text, path);
    buf_append(&text, "", 1);
    libzookeeper_register_watch(z->zh, kind, (const char *)text.data, watcher, z);
    buf_fini(&text);
}

void zkc_trees_stand_in(struct zkc *z, const struct zkc_call *read, const struct Stat *stat,
                        watcher_fn watcher)
{
    if (read->op == ZKC_OP_GET_ACL) {
        register_watch(z, read->path, watcher, LIBZOOKEEPER_DATA_WATCH);
    }
    if (stat->numChildren == 0) {
        register_watch(z, read->path, watcher, LIBZOOKEEPER_CHILD_WATCH);
    }
}

/* Appends a setWatches request that sets a child watch on each of the count encoded paths, and also
 * a data watch if has_data is true. A change after the given zxid fires the watch at once. */
static void put_set_watches(struct buf *b, const struct buf *paths, int32_t count, bool has_data,
                            int64_t zxid)
{
    size_t at = begin_request(b, SET_WATCHES);
    put_int(b, (int32_t)(zxid >> 32));
    put_int(b, (int32_t)zxid);
    put_int(b, has_data ? count : 0); /* dataWatches */
    buf_append(b, paths->data, has_data ? buf_readable(paths) : 0);
    put_int(b, 0);     /* existWatches */
    put_int(b, count); /* childWatches */
    buf_append(b, paths->data, buf_readable(paths));
    set_length(b, at);
}

/* Sends such a request, whose watches no past change fires. Returns false if the request cannot be
 * sent now. */
static bool set_watches_locked(struct zkc *z, const struct buf *paths, int32_t count, bool has_data)
{
    struct buf b = BUF_EMPTY;
    put_set_watches(&b, paths, count, has_data, INT64_MAX);
    bool is_sent = insert_locked(z, b.data, buf_readable(&b));
    if (!is_sent && transport_flush(z->io.socket)) {
        is_sent = insert_locked(z, b.data, buf_readable(&b));
    }
    buf_fini(&b);
    return is_sent;
}

bool zkc_trees_watch_children_locked(struct zkc *z, const char *path, watcher_fn watcher)
{
    struct buf paths = BUF_EMPTY;
    put_path(z, &paths, path);
    bool is_sent = set_watches_locked(z, &paths, 1, false);
    if (is_sent) {
        register_watch(z, path, watcher, LIBZOOKEEPER_CHILD_WATCH);
    }
    buf_fini(&paths);
    return is_sent;
}

/* ---- watches for a series of getACL requests ------------------------------------------------- */

bool zkc_trees_watch_series_locked(struct zkc *z, struct zkc_call *first, size_t followers)
{
    if (clock_now_ms() < z->trees.series_ms) {
        return false;
    }
    struct zkc_call *series[ZKC_BATCH] = { first };
    size_t count = 1;
    struct buf paths = BUF_EMPTY;
    put_path(z, &paths, first->path);
    for (struct list *l = z->parked.next;
         count <= followers && count < ZKC_BATCH && 2 * buf_readable(&paths) < SERIES_BYTES;
         l = l->next) {
        struct zkc_call *next = list_entry(l, struct zkc_call, link);
        if (!zkc_call_is_watching_acl(next) || zkc_trees_cover_locked(z, next->path)) {
            break;
        }
        put_path(z, &paths, next->path);
        series[count++] = next;
    }
    bool is_sent = set_watches_locked(z, &paths, (int32_t)count, true);
    for (size_t i = 0; is_sent && i < count; i++) {
        series[i]->follows_watches = true;
        series[i]->refusals = atomic_load(&z->trees.refusals);
        series[i]->watched_zxid = atomic_load(&z->trees.heard_zxid);
    }
    buf_fini(&paths);
    return is_sent;
}

void zkc_trees_check_watches_locked(struct zkc *z, const struct zkc_call *call,
                                    struct zkc_result *result, watcher_fn watcher)
{
    if (result->rc == ZNONODE) {
        return;
    }
    /* Register the watches even if the getACL failed, because libzookeeper can remove only the
     * watches that it knows about. */
    register_watch(z, call->path, watcher, LIBZOOKEEPER_DATA_WATCH);
    register_watch(z, call->path, watcher, LIBZOOKEEPER_CHILD_WATCH);
    if (result->rc != ZOK) {
        return;
    }
    /* If the znode changed between the setWatches and the getACL, a watch may have fired already,
     * and libzookeeper would have dropped the event. */
    bool may_have_fired = zkc_newest_zxid(result->stat) > call->watched_zxid;
    if (may_have_fired || atomic_load(&z->trees.refusals) != call->refusals) {
        *result = (struct zkc_result){ .rc = ZBADARGUMENTS };
    } else {
        result->has_no_children = result->stat->numChildren == 0;
    }
}

void zkc_trees_pause_series_locked(struct zkc *z)
{
    z->trees.series_ms = clock_now_ms() + SERIES_PAUSE_MS;
}

/* ---- replies --------------------------------------------------------------------------------- */

/* Queues an event that a recursive watch has raised for a child. libzookeeper would report the
 * event only if it had a watch of its own on that child. */
static void note_event(struct zkc *z, const struct reply_header_fields *head)
{
    const char *chroot = strchr(z->options->hosts, '/');
    size_t skip = chroot ? strlen(chroot) : 0;
    size_t dir_len = head->path_len;
    while (dir_len > skip && head->path[dir_len - 1] != '/') {
        dir_len--;
    }
    if (dir_len <= skip || dir_len == head->path_len) {
        return; /* the event is for the mount's root, or its path names no child */
    }
    if (head->path[skip] != '/' || (chroot && memcmp(head->path, chroot, skip) != 0)) {
        return; /* the znode is outside the chroot, as /zookeeper/config is */
    }
    const char *path = head->path + skip;
    size_t name_at = dir_len - skip;
    dir_len = name_at > 1 ? name_at - 1 : 1;
    pthread_mutex_lock(&z->lock);
    /* Ignore delete events until the server has confirmed the recursive watch. Until then they may
     * come from one-shot watches that were restored after a reconnect, which can report one
     * deletion twice. Counting that deletion twice would hide another change to the directory
     * (listing_delta.h). */
    const struct tree *t = find_locked(z, path, dir_len);
    bool is_below = (t && (t->is_confirmed || head->event_type != ZOO_DELETED_EVENT)) ||
                    is_child_locked(z, path, dir_len);
    pthread_mutex_unlock(&z->lock);
    if (is_below || z->callbacks.on_entry) {
        size_t len = head->path_len - skip;
        struct event *e = xcalloc(1, sizeof(*e) + len + 2);
        e->type = head->event_type;
        e->is_covered = is_below;
        memcpy(e->path, path, dir_len);
        e->name = e->path + dir_len + 1;
        memcpy(e->name, path + name_at, len - name_at);
        list_push_back(&z->trees.events, &e->link);
    }
}

void zkc_trees_note_reply(struct zkc *z, const struct reply_header_fields *head)
{
    if (head->xid == 0) {
        /* This is the ConnectResponse of a new connection, which has other data in place of a
         * zxid. */
        atomic_store(&z->trees.heard_zxid, 0);
    } else if (head->zxid > atomic_load(&z->trees.heard_zxid)) {
        atomic_store(&z->trees.heard_zxid, head->zxid);
    }
    if (head->path && head->event_type != ZOO_CHILD_EVENT) {
        note_event(z, head);
    } else if (head->xid == TRANSPORT_OWN_XID && head->err != ZOK && head->err != ZNOWATCHER) {
        /* ZNOWATCHER does not count as a refusal, because the watches on children may already be
         * gone. */
        atomic_fetch_add(&z->trees.refusals, 1);
        atomic_fetch_add(&z->trees.rejections, head->err != ZTHROTTLEDOP);
    }
}

void zkc_trees_dispatch_events(struct zkc *z)
{
    struct list *events = &z->trees.events;
    for (struct list *l = list_pop_front(events); l; l = list_pop_front(events)) {
        struct event *e = list_entry(l, struct event, link);
        if (z->callbacks.on_entry) {
            z->callbacks.on_entry(z->callbacks.owner, e->type, e->path, e->name);
        }
        if (e->is_covered) {
            z->callbacks.on_child(z->callbacks.owner, e->type, e->path, e->name);
        }
        free(e);
    }
}

/* ---- calls ----------------------------------------------------------------------------------- */

struct tree_request {
    struct zkc *z;
    /* The values of trees.refusals and trees.rejections when the request was submitted. */
    unsigned refusals;
    unsigned rejections;
    int type;
    bool is_for_entries;
    char *path; /* owned */
    zkc_done_fn done;
    void *arg;
};

static void on_request_done(void *arg, const struct zkc_result *answer)
{
    struct tree_request *e = arg;
    struct zkc *z = e->z;
    bool is_answered = answer->rc == ZOK || answer->rc == ZNONODE || answer->rc == ZNOAUTH;
    bool is_refused = atomic_load(&z->trees.rejections) != e->rejections;
    struct zkc_result result = { .rc = is_answered ? ZOK : answer->rc };
    if (is_refused) {
        result.rc = ZUNIMPLEMENTED;
    } else if (atomic_load(&z->trees.refusals) != e->refusals) {
        /* The server throttled this request, or a setWatches just before it. */
        result.rc = ZTHROTTLEDOP;
    }
    if (e->type == ADD_WATCH) {
        pthread_mutex_lock(&z->lock);
        if (is_refused && is_answered && !z->trial.is_redialing) {
            zkc_features_on_rejected(&z->trial.features, ZKC_FEATURE_ADD_WATCH);
        }
        struct tree *t = e->is_for_entries ? NULL : find_locked(z, e->path, strlen(e->path));
        if (t && result.rc == ZOK) {
            t->is_confirmed = true;
        } else if (t && !t->is_confirmed) {
            forget_locked(z, e->path);
        }
        pthread_mutex_unlock(&z->lock);
    } else if (e->is_for_entries && (is_answered || answer->rc == ZTHROTTLEDOP)) {
        z->callbacks.on_watch(z->callbacks.owner, ZOO_CHANGED_EVENT, e->path);
        z->callbacks.on_watch(z->callbacks.owner, ZOO_CHILD_EVENT, e->path);
    }
    e->done(e->arg, &result);
    free(e->path);
    free(e);
}

static void submit(struct zkc *z, int type, bool is_for_entries, const char *path,
                   struct buf *take_requests, zkc_done_fn done, void *arg)
{
    pthread_mutex_lock(&z->lock);
    bool is_unsupported = zkc_features_lack(&z->trial.features, ZKC_FEATURE_ADD_WATCH);
    uint64_t connection = z->connections;
    pthread_mutex_unlock(&z->lock);
    if (is_unsupported && (type == ADD_WATCH || is_for_entries)) {
        buf_fini(take_requests);
        done(arg, &(struct zkc_result){ .rc = ZUNIMPLEMENTED });
        return;
    }
    zkc_quotas_note_unwatch(z, path);
    struct tree_request *e = xcalloc(1, sizeof(*e));
    *e = (struct tree_request){ z,
                                atomic_load(&z->trees.refusals),
                                atomic_load(&z->trees.rejections),
                                type,
                                is_for_entries,
                                xstrdup(path),
                                done,
                                arg };
    struct zkc_call *call = zkc_call_new(z, ZKC_OP_TREE, path, ZKC_PATIENT, on_request_done, e);
    call->connection = connection;
    call->mode = type;
    call->is_for_entries = is_for_entries;
    call->len = (int)buf_readable(take_requests);
    call->data = take_requests->data;
    zkc_call_submit(z, call);
}

void zkc_watch_tree(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    struct buf request = BUF_EMPTY;
    put_request(z, &request, ADD_WATCH, path, RECURSIVE);
    submit(z, ADD_WATCH, false, path, &request, done, arg);
}

void zkc_unwatch_tree(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    struct buf request = BUF_EMPTY;
    pthread_mutex_lock(&z->lock);
    forget_locked(z, path);
    pthread_mutex_unlock(&z->lock);
    put_request(z, &request, REMOVE_WATCHES, path, ZWATCHTYPE_ANY);
    submit(z, REMOVE_WATCHES, false, path, &request, done, arg);
}

void zkc_thin_watches(struct zkc *z, const char *path, const char *const *names, size_t count,
                      zkc_done_fn done, void *arg)
{
    struct buf requests = BUF_EMPTY;
    struct buf child = BUF_EMPTY;
    for (size_t i = 0; i < count; i++) {
        buf_reset(&child);
        buf_printf(&child, "%s/%s", path[1] ? path : "", names[i]);
        buf_append(&child, "", 1);
        put_request(z, &requests, REMOVE_WATCHES, (const char *)child.data, ZWATCHTYPE_ANY);
    }
    buf_fini(&child);
    submit(z, THIN_WATCHES, false, path, &requests, done, arg);
}

void zkc_watch_entries(struct zkc *z, const char *path, int64_t pzxid, zkc_done_fn done, void *arg)
{
    struct buf requests = BUF_EMPTY;
    struct buf paths = BUF_EMPTY;
    put_request(z, &requests, ADD_WATCH, path, RECURSIVE);
    /* On servers before 3.9, addWatch replaces the child watch. */
    put_path(z, &paths, path);
    put_set_watches(&requests, &paths, 1, false, pzxid);
    buf_fini(&paths);
    submit(z, ADD_WATCH, true, path, &requests, done, arg);
}

void zkc_unwatch_entries(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    struct buf request = BUF_EMPTY;
    put_request(z, &request, REMOVE_WATCHES, path, ZWATCHTYPE_ANY);
    submit(z, REMOVE_WATCHES, true, path, &request, done, arg);
}
