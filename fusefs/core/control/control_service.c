/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/htable.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/notify/poll.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

enum { RETRY_MS_MIN = 250, RETRY_MS_MAX = 4000 };

enum service_state { SERVICE_REGISTERED, SERVICE_DELETED, SERVICE_LOST, SERVICE_CREATING };

struct service {
    struct list link; /* in core->services */
    struct core *core;
    /* The reference count; the inode `made`, a running timer and a create attempt in flight each
     * hold one reference. */
    unsigned refs;
    /* The inode of the file in .zk/service, or NULL after control_service_remove. */
    struct inode *made;
    enum service_state state;
    struct value *value; /* reference-counted; the last written bytes, or NULL */
    bool has_timer;
    /* True if a previous daemon may have sent a create request for this file. That request may have
     * left a znode that no open file uses. */
    bool may_have_remains;
    int retry_ms;
    int logged_rc; /* the last error that was logged since the znode was lost */

    /* The remaining fields describe the current attempt to recreate the znode. */
    struct list waiters; /* callbacks that wait for the result; see wait_queue.h */
    struct value *sent;  /* reference-counted; the bytes that the attempt stores */
    /* The inode that is being read from the server, on the way down the path to the znode's
     * directory, or NULL. Holds a reference. */
    struct inode *fetched;
};

static void service_unref(struct service *s)
{
    if (--s->refs == 0) {
        value_unref(s->value);
        free(s);
    }
}

/* Returns any handle of the file in .zk/service, since all of its handles point to the same znode.
 * Returns NULL if the file has been closed. */
static struct handle *any_handle(const struct service *s)
{
    return s->made && inode_is_open(s->made)
               ? list_entry(open_files_of(s->made)->handles.next, struct handle, link)
               : NULL;
}

/* Returns the inode of the parent directory of the znode that this file in .zk/service registers.
 * Neither the znode nor the directory needs to exist at present. */
static struct inode *directory_of(const struct handle *h)
{
    return control_service_had_znode(h) ? h->node->parent : h->node;
}

static void mark_dirty(const struct inode *made)
{
    list_for_each (l, &open_files_of(made)->handles) {
        dirty_note(&list_entry(l, struct handle, link)->dirty);
    }
}

static void set_state(struct service *s, enum service_state state)
{
    s->state = state;
    if (s->made) {
        mark_dirty(s->made);
    }
}

static bool has_ended(const struct core *core, int64_t session_id)
{
    bool is_replaced = core->session.id != 0 && session_id != core->session.id;
    return is_replaced || session_id == core->expired_session_id;
}

/* ---- an attempt to recreate the znode -------------------------------------------------------- */

static void attempt_start(struct service *s);

static bool can_create(const struct core *core)
{
    return core->session.is_connected && !core->session.is_read_only && core->phase == CORE_SERVING;
}

static void on_retry(void *arg, bool is_due)
{
    struct service *s = arg;
    s->has_timer = false;
    /* If no server is reachable, the next connection will start the attempt instead. */
    if (is_due && any_handle(s) && s->state == SERVICE_LOST && can_create(s->core)) {
        attempt_start(s);
    }
    service_unref(s);
}

static void start_timer(struct service *s, int delay_ms)
{
    s->has_timer = true;
    s->refs++;
    zk_request_timer(s->core, delay_ms, on_retry, s);
}

static void log_failure(struct service *s, const struct handle *h, int rc)
{
    char *path = name_join(directory_of(h)->path, inode_name(s->made));
    action_log(s->core, LOG_WARN, "control",
               "cannot register the service again yet; retrying path=%s: %s", path,
               rc == ZNONODE ? "its directory is missing" : strerror(errno_from_zk(rc)));
    free(path);
}

static void retry_later(struct service *s, const struct handle *h, int rc)
{
    bool is_outage = in_doubt_is_unknown(rc) || !can_create(s->core);
    if (!is_outage && rc != s->logged_rc) {
        s->logged_rc = rc;
        log_failure(s, h, rc);
    }
    if (!s->has_timer) {
        start_timer(s, s->retry_ms);
        s->retry_ms = 2 * s->retry_ms < RETRY_MS_MAX ? 2 * s->retry_ms : RETRY_MS_MAX;
    }
}

static void check(struct service *s);

static void attempt_end(void *arg, int rc)
{
    struct service *s = arg;
    const struct handle *h = any_handle(s);
    /* The value may have changed, because a write can be accepted while the attempt is in
     * flight. */
    bool is_current = s->sent == s->value;
    value_unref(s->sent);
    s->sent = NULL;
    set_state(s, rc == ZOK && is_current ? SERVICE_REGISTERED : SERVICE_LOST);
    if (h && rc == ZOK) {
        check(s);
    } else if (h) {
        retry_later(s, h, rc);
    }
    wait_queue_wake(&s->waiters, rc);
    service_unref(s);
}

/* Attaches all handles of the file in .zk/service to the newly created znode. Until now they
 * pointed to the lost znode, or to the directory if there was no znode yet. */
static void hold_instead(struct service *s, struct inode *node, bool is_again)
{
    list_for_each (l, &open_files_of(s->made)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        struct inode *lost = h->node;
        h->node = inode_ref(node);
        h->made->session_id = node->stat.ephemeralOwner;
        control_need_state(node)->holders++;
        control_let_go(s->core, lost, 0);
    }
    s->may_have_remains = false;
    mark_dirty(s->made);
    poll_wake(s->core, s->made);
    action_log(s->core, LOG_INFO, "control", "service registered%s path=%s",
               is_again ? " again" : "", node->path);
}

static void on_created(void *arg, int rc, struct inode *take_node)
{
    struct service *s = arg;
    if (rc == ZOK) {
        int64_t session_id = take_node->stat.ephemeralOwner;
        const struct handle *h = any_handle(s);
        if (has_ended(s->core, session_id)) {
            rc = ZSESSIONEXPIRED;
        } else if (h) {
            hold_instead(s, take_node, control_service_had_znode(h));
        }
        control_let_go(s->core, take_node, session_id);
    }
    attempt_end(s, rc);
}

static void create_in(struct service *s, struct inode *dir)
{
    const struct control_spec spec = { .kind = INODE_CONTROL_SERVICE,
                                       .ttl_ms = -1,
                                       .dir = dir,
                                       .name = inode_name(s->made),
                                       .value = s->value,
                                       .metadata = s->made->metadata.stored };
    s->sent = s->value ? value_ref(s->value) : NULL;
    control_create(s->core, &spec, NULL, on_created, s);
}

/* Walks the path through the cache. Returns the first inode that is not known to be a directory, or
 * the last inode if all of them are directories. */
static struct inode *walk(struct core *core, const char *path)
{
    struct inode *inode = core->cache.table.root;
    for (const char *at = path + 1; *at && inode->kind == INODE_DIR;) {
        size_t len = strcspn(at, "/");
        char *name = xstrndup(at, len);
        inode = inode_get_child(&core->cache.table, inode, name, INODE_UNKNOWN);
        free(name);
        at += len + (at[len] == '/');
    }
    return inode;
}

static void on_fetched(void *arg, int rc);

/* Reads the uncached directories on the path one by one, and then creates the ephemeral znode for
 * the .zk/service file in the last directory. */
static void find_directory(struct service *s, const char *path, const char *fetched_path)
{
    struct core *core = s->core;
    struct inode *inode = inode_ref(walk(core, path));
    bool was_fetched = fetched_path && strcmp(inode->path, fetched_path) == 0;
    if (inode->kind == INODE_DIR) {
        create_in(s, inode);
    } else if (!was_fetched && inode_is_znode(inode)) {
        s->fetched = inode_ref(inode);
        fetch_node(core, inode, on_fetched, s);
    } else if (inode->kind == INODE_FILE && inode->stat_known && !stat_is_ephemeral(&inode->stat) &&
               strcmp(inode->path, path) == 0) {
        /* The parent znode appears as a file, because it has data and no children yet. Turn it into
         * a directory now. Otherwise the creation of the first child would replace the parent's
         * inode, which would also mark the new child's inode as dead. */
        cache_turn_into_dir(&core->cache, inode);
        s->fetched = inode_ref(core_find_path(core, path));
        fetch_node(core, s->fetched, on_fetched, s);
    } else {
        attempt_end(s, ZNONODE);
    }
    core_unref(core, inode);
}

static void on_fetched(void *arg, int rc)
{
    struct service *s = arg;
    struct core *core = s->core;
    struct inode *fetched = s->fetched;
    const struct handle *h = any_handle(s);
    s->fetched = NULL;
    if (rc != ZOK || !h) {
        attempt_end(s, rc != ZOK ? rc : ZNONODE);
    } else {
        find_directory(s, directory_of(h)->path, fetched->path);
    }
    core_unref(core, fetched);
}

/* Returns the reason why the znode must not be recreated, or NULL if it may be recreated. */
static const char *find_obstacle(const struct service *s, const struct handle *h)
{
    size_t bytes = (s->value ? s->value->len : 0) + control_create_acl_bytes(s->core, s->made);
    if (!control_service_had_znode(h)) {
        return NULL;
    }
    if (h->node->stat.aversion != 0) {
        return "its ACL was changed";
    }
    return bytes > core_value_limit(s->core, h->node->path) ? "its value is too large" : NULL;
}

static void on_directory_checked(void *arg, const struct zkc_result *result)
{
    struct service *s = arg;
    const struct handle *h = any_handle(s);
    if (!h || (result->rc != ZOK && result->rc != ZNOAUTH)) {
        attempt_end(s, h ? result->rc : ZNONODE);
        return;
    }
    const char *obstacle = find_obstacle(s, h);
    if (control_service_had_znode(h) && !handle_is_lost(h) && s->value) {
        /* The session has survived the outage, so the znode still exists and only needs the new
         * bytes. */
        s->sent = value_ref(s->value);
        commit_announced(s->core, h->node, s->value->bytes, (int)s->value->len, NULL, attempt_end,
                         s);
    } else if (obstacle) {
        action_log(s->core, LOG_WARN, "control",
                   "cannot register the service again; restart it path=%s: %s", h->node->path,
                   obstacle);
        control_service_remove(s->made);
        attempt_end(s, ZNONODE);
    } else {
        find_directory(s, directory_of(h)->path, NULL);
    }
}

/* Starts an attempt to recreate the znode, by checking that its directory exists. The exists
 * request also acts as a barrier. In a new session, the mount first revalidates its cache, and
 * those replies arrive before the reply to this request. By then the cache shows whether the
 * directory is still the same znode. */
static void attempt_start(struct service *s)
{
    const struct handle *h = any_handle(s);
    zk_assert(h && s->state == SERVICE_LOST);
    s->state = SERVICE_CREATING;
    s->refs++;
    zk_request_exists(s->core, directory_of(h)->path, 0, on_directory_checked, s);
}

/* ---- detecting that the znode is lost -------------------------------------------------------- */

static void note_loss(struct service *s)
{
    set_state(s, SERVICE_LOST);
    s->retry_ms = RETRY_MS_MIN;
    s->logged_rc = ZOK;
}

/* Checks the session and the cache for whether the znode of this .zk/service file has been lost,
 * and updates s->state. Starts an attempt to recreate the znode if one is due. */
static void check(struct service *s)
{
    const struct handle *h = any_handle(s);
    if (!h) {
        return;
    }
    struct inode *dir = directory_of(h);
    bool is_expired = has_ended(s->core, h->made->session_id);
    /* Give the directory a struct inode_made, so that its deletion sets has_dead_made. */
    (void)control_need_state(dir);
    if (s->state == SERVICE_REGISTERED && (h->node->dead || is_expired)) {
        /* Keep the cached value, because a program may have written to the znode through its
         * ordinary path. */
        control_service_set_value(s->made, h->node->value);
        if (h->node->dead) {
            s->state = SERVICE_DELETED;
        } else {
            note_loss(s);
        }
    }
    if (s->state == SERVICE_DELETED && dir->dead) {
        note_loss(s);
    }
    bool awaits_first_write = s->has_timer && !s->value && !control_service_had_znode(h);
    if (s->state == SERVICE_LOST && can_create(s->core) && !awaits_first_write) {
        attempt_start(s);
    }
}

void control_service_check_all(struct core *core)
{
    core->cache.table.has_dead_made = false;
    list_for_each (l, &core->services) {
        check(list_entry(l, struct service, link));
    }
}

/* ---- the file -------------------------------------------------------------------------------- */

static struct service *service_new(struct core *core, struct inode *made, enum service_state state)
{
    struct service *s = xmalloc(sizeof(*s));
    *s = (struct service){
        .core = core, .refs = 1, .made = made, .state = state, .retry_ms = RETRY_MS_MIN
    };
    list_init(&s->waiters);
    list_push_back(&core->services, &s->link);
    control_need_state(made)->service = s;
    mark_dirty(made);
    return s;
}

void control_service_add(struct core *core, struct inode *made)
{
    if (made->parent->kind == INODE_CONTROL_SERVICE && core->phase != CORE_CLOSED) {
        /* Check immediately, because the znode or the session may have ended since the create. */
        check(service_new(core, made, SERVICE_REGISTERED));
    }
}

void control_service_add_unregistered(struct core *core, struct inode *made, int first_write_ms)
{
    start_timer(service_new(core, made, SERVICE_LOST), first_write_ms);
}

bool control_service_had_znode(const struct handle *h)
{
    return h->made->session_id != 0;
}

enum service_stage control_service_save(const struct inode *made, struct value **value)
{
    static const enum service_stage stages[] = { [SERVICE_REGISTERED] = SERVICE_STAGE_REGISTERED,
                                                 [SERVICE_DELETED] = SERVICE_STAGE_REGISTERED,
                                                 [SERVICE_LOST] = SERVICE_STAGE_LOST,
                                                 [SERVICE_CREATING] = SERVICE_STAGE_LOST };
    const struct service *s = control_state(made)->service;
    *value = s ? s->value : NULL;
    return s ? stages[s->state] : SERVICE_STAGE_NONE;
}

void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value)
{
    if (stage != SERVICE_STAGE_NONE && !control_state(made)->service) {
        bool is_lost = stage == SERVICE_STAGE_LOST;
        struct service *s = service_new(core, made, is_lost ? SERVICE_LOST : SERVICE_REGISTERED);
        s->may_have_remains = is_lost;
        control_service_set_value(made, value);
    }
}

void control_service_remove(struct inode *made)
{
    struct service *s = control_state(made)->service;
    if (s) {
        const struct handle *h = any_handle(s);
        /* A create request may leave a znode that no open file uses, so delete any such znode.
         * Relying on the create's reply is not enough, because a daemon that takes over the mount
         * would never receive that reply. */
        bool may_leave_znode = s->may_have_remains || s->state == SERVICE_CREATING;
        if (h && may_leave_znode && s->core->phase != CORE_CLOSED) {
            control_forsake(s->core, directory_of(h), inode_name(made), false);
        }
        list_remove(&s->link);
        control_need_state(made)->service = NULL;
        s->made = NULL;
        mark_dirty(made);
        service_unref(s);
    }
}

void control_service_stop(struct core *core)
{
    list_for_each_safe (l, next, &core->services) {
        control_service_remove(list_entry(l, struct service, link)->made);
    }
}

void control_service_set_value(struct inode *made, struct value *value)
{
    struct service *s = control_state(made)->service;
    if (s && value) {
        value_ref(value);
        value_unref(s->value);
        s->value = value;
        mark_dirty(made);
    }
}

void control_service_set_later(struct inode *made, struct value *value)
{
    struct service *s = control_state(made)->service;
    control_service_set_value(made, value);
    if (s->state == SERVICE_REGISTERED) {
        note_loss(s);
    }
}

bool control_service_is_lost(const struct inode *made)
{
    const struct service *s = control_state(made)->service;
    return s && (s->state == SERVICE_LOST || s->state == SERVICE_CREATING);
}

void control_service_restore(struct inode *made, struct value *first, done_fn done, void *arg)
{
    struct service *s = control_state(made)->service;
    const struct handle *h = any_handle(s);
    zk_assert(h);
    if (!s->value && !control_service_had_znode(h)) {
        control_service_set_value(made, first);
    }
    wait_queue_add(&s->waiters, done, arg);
    if (s->state == SERVICE_LOST) {
        attempt_start(s);
    }
}

/* ---- metrics --------------------------------------------------------------------------------- */

static void count_service(struct hlink *link, void *arg)
{
    struct gauges *g = arg;
    const struct handle *h = list_entry(link, struct handle, by_fh);
    const struct inode *made = h->inode;
    if (made->kind != INODE_CONTROL_MADE || made->parent->kind != INODE_CONTROL_SERVICE ||
        open_files_of(made)->handles.next != &h->link || h->draft.error) {
        return;
    }
    /* While the mount is offline, it must assume that its session has expired. */
    bool is_registered = control_service_had_znode(h) && !handle_is_lost(h) &&
                         !control_service_is_lost(made) && !h->core->session.is_offline;
    g->services++;
    g->unregistered_services += !is_registered;
}

void control_service_measure(struct core *core, struct gauges *g)
{
    struct htable_walk walk;
    htable_walk_begin(&core->files, &walk);
    while (htable_walk_step(&core->files, &walk, count_service, g)) {
    }
}
