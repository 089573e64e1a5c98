/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/notify/poll.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

enum { RETRY_MS_MIN = 250, RETRY_MS_MAX = 4000 };

struct service {
    struct list link; /* in core->services */
    struct core *core;
    unsigned refs;      /* one of made, one of the timer, one of an attempt */
    struct inode *made; /* NULL: removed */
    enum { SERVICE_REGISTERED, SERVICE_LOST, SERVICE_CREATING } state;
    struct value *value; /* counted; the last bytes; NULL: none */
    struct list waiters; /* for the attempt in flight, see wait_queue.h */
    bool has_timer;
    int retry_ms;
    int logged_rc; /* the last failure that was logged since the loss */
};

static void service_unref(struct service *s)
{
    if (--s->refs == 0) {
        value_unref(s->value);
        free(s);
    }
}

/* Returns one of the file's handles, which all hold the same znode; NULL if it has been closed. */
static struct handle *any_handle(const struct service *s)
{
    return s->made && inode_is_open(s->made)
               ? list_entry(open_files_of(s->made)->handles.next, struct handle, link)
               : NULL;
}

static void mark_dirty(const struct inode *made)
{
    list_for_each (l, &open_files_of(made)->handles) {
        dirty_note(&list_entry(l, struct handle, link)->dirty);
    }
}

static void give_up(struct service *s, const struct inode *node, const char *cause)
{
    action_log(s->core, LOG_WARN, "control",
               "cannot register the service again; restart it path=%s: %s", node->path, cause);
    control_service_remove(s->made);
}

/* ---- an attempt -------------------------------------------------------------------------------------------------------- */

static void attempt_start(struct service *s);

static bool can_create(const struct core *core)
{
    return core->session.is_connected && !core->session.is_read_only && core->phase == CORE_SERVING;
}

static void on_retry(void *arg, bool is_due)
{
    struct service *s = arg;
    s->has_timer = false;
    /* Without a server the next connection starts it. */
    if (is_due && s->made && s->state == SERVICE_LOST && can_create(s->core)) {
        attempt_start(s);
    }
    service_unref(s);
}

static void retry_later(struct service *s, const struct inode *node, int rc)
{
    bool is_outage = in_doubt_is_unknown(rc) || !can_create(s->core);
    if (!is_outage && rc != s->logged_rc) {
        s->logged_rc = rc;
        action_log(s->core, LOG_WARN, "control",
                   "cannot register the service again yet; retrying path=%s: %s", node->path,
                   strerror(errno_from_zk(rc)));
    }
    if (!s->has_timer) {
        s->has_timer = true;
        s->refs++;
        zk_request_timer(s->core, s->retry_ms, on_retry, s);
        s->retry_ms = 2 * s->retry_ms < RETRY_MS_MAX ? 2 * s->retry_ms : RETRY_MS_MAX;
    }
}

static void attempt_end(struct service *s, int rc)
{
    s->state = rc == ZOK ? SERVICE_REGISTERED : SERVICE_LOST;
    const struct handle *h = any_handle(s);
    if (rc != ZOK && h) {
        retry_later(s, h->node, rc);
    }
    wait_queue_wake(&s->waiters, rc);
    service_unref(s);
}

/* Moves the file's handles from the lost znode to the new one. */
static void hold_instead(struct service *s, struct inode *node)
{
    list_for_each (l, &open_files_of(s->made)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        struct inode *lost = h->node;
        h->node = inode_ref(node);
        h->made->session_id = node->stat.ephemeralOwner;
        control_need_state(node)->holders++;
        control_let_go(s->core, lost, 0);
    }
    mark_dirty(s->made);
    poll_wake(s->core, s->made);
    action_log(s->core, LOG_INFO, "control", "service registered again path=%s", node->path);
}

static bool has_ended(const struct core *core, int64_t session_id)
{
    bool is_replaced = core->session.id != 0 && session_id != core->session.id;
    return is_replaced || session_id == core->expired_session_id;
}

static void on_created(void *arg, int rc, struct inode *take_node)
{
    struct service *s = arg;
    if (rc == ZOK) {
        int64_t session_id = take_node->stat.ephemeralOwner;
        if (has_ended(s->core, session_id)) {
            rc = ZSESSIONEXPIRED;
        } else if (any_handle(s)) {
            hold_instead(s, take_node);
        }
        control_let_go(s->core, take_node, session_id);
    }
    attempt_end(s, rc);
}

static void on_directory_checked(void *arg, const struct zkc_result *result)
{
    struct service *s = arg;
    const struct handle *h = any_handle(s);
    if (!h) {
        attempt_end(s, ZNONODE);
    } else if (s->made->dead || result->rc == ZNONODE) {
        give_up(s, h->node, "its directory was deleted");
        attempt_end(s, ZNONODE);
    } else if (result->rc != ZOK && result->rc != ZNOAUTH) {
        attempt_end(s, result->rc);
    } else {
        const struct control_spec spec = { .kind = INODE_CONTROL_SERVICE,
                                           .ttl_ms = -1,
                                           .dir = inode_owner(s->made),
                                           .name = inode_name(s->made),
                                           .value = s->value,
                                           .metadata = s->made->metadata.stored };
        control_create(s->core, &spec, NULL, on_created, s);
    }
}

/* The read is also a barrier: its reply follows those that revalidate the cache in a new session, which show whether the
 * directory is still the same. */
static void attempt_start(struct service *s)
{
    s->state = SERVICE_CREATING;
    s->refs++;
    zk_request_exists(s->core, inode_owner(s->made)->path, 0, on_directory_checked, s);
}

/* ---- the loss ---------------------------------------------------------------------------------------------------------- */

/* Returns why the znode must not be recreated, or NULL. */
static const char *find_obstacle(const struct service *s, const struct inode *node)
{
    size_t bytes = (s->value ? s->value->len : 0) + control_create_acl_bytes(s->core);
    if (node->stat.aversion != 0) {
        return "its ACL was changed";
    }
    return bytes > core_value_limit(s->core, node->path) ? "its value is too large" : NULL;
}

static void note_loss(struct service *s, const struct inode *node)
{
    s->state = SERVICE_LOST;
    s->retry_ms = RETRY_MS_MIN;
    s->logged_rc = ZOK;
    mark_dirty(s->made);
    control_service_set_value(s->made, node->value); /* it may have been written by its path */
    const char *obstacle = find_obstacle(s, node);
    if (obstacle) {
        give_up(s, node, obstacle);
    }
}

static void check_session(struct service *s)
{
    const struct handle *h = any_handle(s);
    s->refs++;
    if (h && s->state == SERVICE_REGISTERED && has_ended(s->core, h->made->session_id)) {
        note_loss(s, h->node);
    }
    if (any_handle(s) && s->state == SERVICE_LOST && can_create(s->core)) {
        attempt_start(s);
    }
    service_unref(s);
}

void control_service_on_session(struct core *core)
{
    list_for_each_safe (l, next, &core->services) {
        struct service *s = list_entry(l, struct service, link);
        const struct handle *h = any_handle(s);
        if (h && s->state == SERVICE_REGISTERED && h->node->dead) {
            control_service_remove(s->made); /* deleted while its session was alive */
        } else {
            check_session(s);
        }
    }
}

/* ---- the file ---------------------------------------------------------------------------------------------------------- */

static struct service *service_new(struct core *core, struct inode *made)
{
    struct service *s = xmalloc(sizeof(*s));
    *s = (struct service){ .core = core, .refs = 1, .made = made, .retry_ms = RETRY_MS_MIN };
    list_init(&s->waiters);
    list_push_back(&core->services, &s->link);
    control_need_state(made)->service = s;
    mark_dirty(made);
    return s;
}

void control_service_add(struct core *core, struct inode *made)
{
    if (made->parent->kind == INODE_CONTROL_SERVICE && core->phase != CORE_CLOSED) {
        check_session(service_new(core, made)); /* it may have ended since the create */
    }
}

enum service_stage control_service_save(const struct inode *made, struct value **value)
{
    const struct service *s = control_state(made)->service;
    *value = s ? s->value : NULL;
    if (!s) {
        return SERVICE_STAGE_NONE;
    }
    return s->state == SERVICE_REGISTERED ? SERVICE_STAGE_REGISTERED : SERVICE_STAGE_LOST;
}

void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value)
{
    if (stage != SERVICE_STAGE_NONE && !control_state(made)->service) {
        service_new(core, made)->state =
            stage == SERVICE_STAGE_LOST ? SERVICE_LOST : SERVICE_REGISTERED;
        control_service_set_value(made, value);
    }
}

void control_service_remove(struct inode *made)
{
    struct service *s = control_state(made)->service;
    if (s) {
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

bool control_service_is_lost(const struct inode *made)
{
    return control_state(made)->service &&
           control_state(made)->service->state != SERVICE_REGISTERED;
}

void control_service_restore(struct inode *made, done_fn done, void *arg)
{
    struct service *s = control_state(made)->service;
    wait_queue_add(&s->waiters, done, arg);
    if (s->state == SERVICE_LOST) {
        attempt_start(s);
    }
}
