/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client_extra.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "cli/client_parts.h"
#include "cli/tree_paths.h"
#include "cli/tree_walk.h"
#include "client/probe_connection.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"

/* ---- the side session ------------------------------------------------------------------------ */

/* The server's name for path. */
static char *full_path(const struct client *c, const char *path)
{
    return xasprintf("%s%s", c->chroot, *c->chroot && strcmp(path, "/") == 0 ? "" : path);
}

static int ask_on_path(struct client *c, int32_t op, const char *path, int32_t type,
                       struct sync_reply *reply)
{
    char *full = full_path(c, path);
    struct buf body = BUF_EMPTY;
    if (op == OP_GET_ALL_CHILDREN_NUMBER) {
        path_request_encode(&body, &(struct path_request){ slice_of_str(full) });
    } else {
        watch_request_encode(&body, &(struct watch_request){ slice_of_str(full), type });
    }
    int rc = sync_session_call(&c->side, op, &body, reply);
    buf_fini(&body);
    free(full);
    return rc == SYNC_SESSION_LOST ? ZCONNECTIONLOSS : rc;
}

static int ask_for_watch(struct client *c, const char *path, enum watch_kind kind)
{
    struct sync_reply reply;
    return ask_on_path(c, OP_ADD_WATCH, path,
                       kind == WATCH_RECURSIVE ? ADD_WATCH_RECURSIVE : ADD_WATCH_PERSISTENT,
                       &reply);
}

/* Both kinds, if both are there: servers since 3.9 keep them apart. False: the session is lost. */
static bool ask_again(struct client *c, const struct watch_entry *entry)
{
    static const enum watch_kind kinds[] = { WATCH_PERSISTENT, WATCH_RECURSIVE };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (entry->kinds & kinds[i] && ask_for_watch(c, entry->path, kinds[i]) == ZCONNECTIONLOSS) {
            return false;
        }
    }
    return true;
}

/* To the server that libzookeeper is connected with. It only has a name for a read-only one. */
static bool connect_side(struct client *c)
{
    const char *server = c->zh ? zoo_get_current_server(c->zh) : NULL;
    for (size_t i = 0; server && i < c->address_count; i++) {
        const struct address *address = &c->addresses[i];
        if (strcmp(address->text, server) == 0) {
            const struct connection_plan plan = {
                .tls = c->tls, .security = &c->security, .may_wait = true, .host = address->host
            };
            int fd = probe_connection_dial(address->text, SIDE_TIMEOUT_S);
            return fd >= 0 && sync_session_open(&c->side, fd, &plan);
        }
    }
    return false;
}

bool client_open_side(struct client *c)
{
    if (!connect_side(c)) {
        return false;
    }
    for (size_t i = 0; i < c->security.auths.count; i++) {
        const struct auth *auth = &c->security.auths.entry[i];
        if (strcmp(auth->scheme, "sasl") != 0) {
            sync_session_auth(&c->side, auth->scheme, auth->credentials);
        }
    }
    for (size_t i = 0; i < c->watches.count; i++) {
        if (!ask_again(c, &c->watches.entry[i])) {
            return false;
        }
    }
    return true;
}

/* For one request. */
static bool borrow_side(struct client *c)
{
    return client_wait_connected(c, c->timeout_ms) &&
           (sync_session_is_open(&c->side) || client_open_side(c));
}

static void give_back_side(struct client *c)
{
    if (!client_has_persistent_watches(c)) {
        sync_session_close(&c->side);
    }
}

/* ---- watches --------------------------------------------------------------------------------- */

int client_add_watch(struct client *c, const char *path, enum watch_kind kind)
{
    if (!borrow_side(c)) {
        return ZCONNECTIONLOSS;
    }
    int rc = ask_for_watch(c, path, kind);
    if (rc == ZOK) {
        watch_list_add(&c->watches, path, kind);
    }
    give_back_side(c);
    return rc;
}

static int remove_one_shots(struct client *c, const char *path, unsigned kinds, bool is_local)
{
    ZooWatcherType type = kinds == WATCH_DATA       ? ZWATCHTYPE_DATA
                          : kinds == WATCH_CHILDREN ? ZWATCHTYPE_CHILD
                                                    : ZWATCHTYPE_ANY;
    return zoo_remove_all_watches(c->zh, path, type, is_local);
}

/* One of two by its type, which servers since 3.9 know, who have both. */
static int remove_persistent(struct client *c, const char *path, unsigned kinds)
{
    unsigned all = watch_list_kinds(&c->watches, path) & (WATCH_PERSISTENT | WATCH_RECURSIVE);
    int32_t type = kinds == all                ? WATCHER_ANY
                   : kinds == WATCH_PERSISTENT ? WATCHER_PERSISTENT
                                               : WATCHER_RECURSIVE;
    struct sync_reply reply;
    return sync_session_is_open(&c->side) ? ask_on_path(c, OP_REMOVE_WATCHES, path, type, &reply)
                                          : ZCONNECTIONLOSS;
}

int client_remove_watches(struct client *c, const char *path, unsigned kinds, bool is_local)
{
    static const struct {
        unsigned kinds;
        const char *event;
    } told[] = { { WATCH_CHILDREN, "ChildWatchRemoved" },
                 { WATCH_DATA, "DataWatchRemoved" },
                 { WATCH_PERSISTENT | WATCH_RECURSIVE, "PersistentWatchRemoved" } };
    unsigned there = watch_list_kinds(&c->watches, path) & kinds;
    unsigned one_shot = there & (WATCH_DATA | WATCH_CHILDREN);
    if (!there) {
        return ZNOWATCHER;
    }
    int rc = one_shot ? remove_one_shots(c, path, one_shot, is_local) : ZOK;
    if (rc == ZOK && there != one_shot) {
        rc = remove_persistent(c, path, there & ~one_shot);
        rc = is_local ? ZOK : rc;
    }
    if (rc != ZOK) {
        return rc;
    }
    watch_list_remove(&c->watches, path, there);
    for (size_t i = 0; i < sizeof(told) / sizeof(told[0]); i++) {
        if (there & told[i].kinds) {
            c->on_event(c->arg, "SyncConnected", told[i].event, path, EVENT_ZXID_UNKNOWN);
        }
    }
    give_back_side(c);
    return ZOK;
}

/* ---- what is asked once ---------------------------------------------------------------------- */

int client_count_descendants(struct client *c, const char *path, int32_t *count)
{
    if (!borrow_side(c)) {
        return ZCONNECTIONLOSS;
    }
    struct sync_reply reply;
    int rc = ask_on_path(c, OP_GET_ALL_CHILDREN_NUMBER, path, 0, &reply);
    if (rc == ZOK) {
        *count = wire_int(&reply.body);
    }
    give_back_side(c);
    return rc;
}

int client_who_am_i(struct client *c, void (*fn)(void *arg, const char *scheme, const char *user),
                    void *arg)
{
    if (!borrow_side(c)) {
        return ZCONNECTIONLOSS;
    }
    struct sync_reply reply;
    int rc = sync_session_call(&c->side, OP_WHO_AM_I, NULL, &reply);
    int32_t count = rc == ZOK ? wire_int(&reply.body) : 0;
    for (int32_t i = 0; i < count && wire_ok(&reply.body); i++) {
        struct slice scheme = wire_slice(&reply.body);
        struct slice user = wire_slice(&reply.body);
        char *own_scheme = xstrndup((const char *)scheme.data, slice_size(scheme));
        char *own_user = xstrndup((const char *)user.data, slice_size(user));
        fn(arg, own_scheme, own_user);
        free(own_scheme);
        free(own_user);
    }
    give_back_side(c);
    return rc == SYNC_SESSION_LOST ? ZCONNECTIONLOSS : rc;
}

/* ---- quotas ---------------------------------------------------------------------------------- */

/* op: getData or getChildren. path is the server's. */
static int32_t queue_on_side(struct client *c, int32_t op, const char *path)
{
    struct buf body = BUF_EMPTY;
    put_slice(&body, slice_of_str(path));
    put_bool(&body, false);
    int32_t xid = sync_session_queue(&c->side, op, &body);
    buf_fini(&body);
    return xid;
}

static int await_on_side(struct client *c, int32_t xid, struct sync_reply *reply)
{
    int rc = sync_session_await(&c->side, xid, reply);
    return rc == SYNC_SESSION_LOST ? ZCONNECTIONLOSS : rc;
}

struct quota_reads {
    int32_t limits_xid;
    int32_t children_xid;
};

static struct quota_reads queue_quota_reads(struct client *c, const char *dir)
{
    char *limits_path = tree_path_join(dir, QUOTA_LIMITS_NAME);
    int32_t limits_xid = queue_on_side(c, OP_GET_DATA, limits_path);
    free(limits_path);
    return (struct quota_reads){ limits_xid, queue_on_side(c, OP_GET_CHILDREN, dir) };
}

/* Reports the quota that dir, a path below QUOTA_ROOT, holds; or else adds dir's children to pending. Quotas do not nest. */
static int visit_quota_dir(struct client *c, const char *dir, struct quota_reads reads,
                           struct path_list *pending, client_quota_fn fn, void *arg)
{
    struct sync_reply reply;
    int rc = await_on_side(c, reads.limits_xid, &reply);
    if (rc == ZOK) {
        struct slice text = wire_slice(&reply.body);
        struct quota_limits limits = QUOTA_NO_LIMITS;
        if (text.len > 0) {
            limits = quota_text_parse((const char *)text.data, slice_size(text));
        }
        const char *path = dir + strlen(QUOTA_ROOT) + strlen(c->chroot);
        fn(arg, *path ? path : "/", &limits);
        return ZOK;
    }
    if (rc == ZNONODE) {
        rc = await_on_side(c, reads.children_xid, &reply);
    }
    int32_t count = rc == ZOK ? wire_int(&reply.body) : 0;
    for (int32_t i = 0; i < count; i++) {
        struct slice name = wire_slice(&reply.body);
        if (!wire_ok(&reply.body) || name.len <= 0) {
            return ZMARSHALLINGERROR;
        }
        pending->path = xrealloc(pending->path, (pending->count + 1) * sizeof(char *));
        pending->path[pending->count++] =
            xasprintf("%s/%.*s", dir, (int)name.len, (const char *)name.data);
    }
    return rc == ZNONODE ? ZOK : rc;
}

/* Breadth first. tree_walk.h cannot serve here: the quotas are outside the main session's chroot. */
static int visit_quota_dirs(struct client *c, struct path_list *pending, client_quota_fn fn,
                            void *arg)
{
    enum { WINDOW_DIRS = 128 };
    struct quota_reads reads[WINDOW_DIRS] = { 0 };
    int rc = ZOK;
    for (size_t i = 0, queued = 0; i < pending->count && rc == ZOK; i++) {
        for (; queued < pending->count && queued < i + WINDOW_DIRS; queued++) {
            reads[queued % WINDOW_DIRS] = queue_quota_reads(c, pending->path[queued]);
        }
        rc = visit_quota_dir(c, pending->path[i], reads[i % WINDOW_DIRS], pending, fn, arg);
    }
    return rc;
}

/* Saves the side session in the usual case. */
static bool lacks_quotas(struct client *c, const char *dir)
{
    if (*c->chroot) {
        return false;
    }
    struct answer *a = client_exists(c, dir, false);
    int rc = client_wait(c, a, 0);
    bool is_empty = rc == ZNONODE || (rc == ZOK && a->stat.numChildren == 0);
    answer_free(a);
    return is_empty;
}

int client_list_quotas(struct client *c, const char *path, client_quota_fn fn, void *arg)
{
    struct path_list pending = { xmalloc(sizeof(char *)), 1 };
    pending.path[0] = xasprintf("%s%s%s", QUOTA_ROOT, c->chroot, path[1] ? path : "");
    int rc = ZOK;
    if (!lacks_quotas(c, pending.path[0])) {
        rc = borrow_side(c) ? visit_quota_dirs(c, &pending, fn, arg) : ZCONNECTIONLOSS;
        give_back_side(c);
    }
    path_list_free(&pending);
    return rc;
}

/* ---- ephemerals ------------------------------------------------------------------------------ */

void client_note_ephemeral(struct client *c, const char *path)
{
    c->ephemeral = xrealloc(c->ephemeral, (c->ephemeral_count + 1) * sizeof(*c->ephemeral));
    c->ephemeral[c->ephemeral_count++] = xstrdup(path);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Is the i-th still there, and this session's? */
static int look_at_ephemeral(struct client *c, size_t i, bool *is_ours)
{
    struct answer *a = client_exists(c, c->ephemeral[i], false);
    int rc = client_wait(c, a, 0);
    *is_ours = rc == ZOK && a->stat.ephemeralOwner == zoo_client_id(c->zh)->client_id;
    answer_free(a);
    return rc == ZNONODE ? ZOK : rc;
}

int client_ephemerals(struct client *c, const char *prefix, void (*fn)(void *arg, const char *path),
                      void *arg)
{
    if (c->ephemeral_count > 0) {
        qsort(c->ephemeral, c->ephemeral_count, sizeof(char *), by_name);
    }
    const char *last = "";
    for (size_t i = 0; i < c->ephemeral_count; i++) {
        const char *path = c->ephemeral[i];
        if (strcmp(path, last) == 0 || strncmp(path, prefix, strlen(prefix)) != 0) {
            continue;
        }
        bool is_ours;
        int rc = look_at_ephemeral(c, i, &is_ours);
        if (rc != ZOK) {
            return rc;
        }
        if (is_ours) {
            fn(arg, path);
        }
        last = path;
    }
    return ZOK;
}
