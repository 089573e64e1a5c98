/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_deferred.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/read/wait_queue.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

struct control_deferred *control_deferred_find(const struct handle *h)
{
    list_for_each (l, &h->core->creates.control) {
        struct control_deferred *u = list_entry(l, struct control_deferred, link);
        if (u->handle->inode == h->inode) {
            return u;
        }
    }
    return NULL;
}

/* ---- its end ----------------------------------------------------------------------------------------------------------- */

static void control_deferred_unref(struct control_deferred *u)
{
    if (--u->refs == 0) {
        value_unref(u->first);
        free(u);
    }
}

/* It has its znode, or will never have one. */
static void control_deferred_end(struct control_deferred *u)
{
    list_remove(&u->link);
    u->core->creates.count--;
    if (u->is_closed && u->rc != ZOK) {
        action_log(u->core, LOG_WARN, "control", "cannot create the znode path=%s: %s",
                   u->handle->inode->path, strerror(errno_from_zk(u->rc)));
    } else if (u->is_closed) {
        control_made_release(u->handle);
    }
    wait_queue_wake(&u->waiters, u->rc);
    handle_unref(u->handle);
    control_deferred_unref(u);
}

static void on_delivered(struct core *core, uint64_t id)
{
    (void)core;
    control_deferred_end((struct control_deferred *)(uintptr_t)id);
}

static void on_created(void *arg, int rc, struct inode *take_node)
{
    struct control_deferred *u = arg;
    u->rc = rc == ZOK && !control_made_bear(u->handle, take_node) ? ZKC_NO_MEMORY : rc;
    u->handle->writer.sticky_error = errno_from_zk(u->rc);
    control_service_set_value(u->handle->inode, u->first);
    u->is_shown = true;
    wait_queue_wake(&u->lookers, u->rc);
    notify_after(u->core, on_delivered, (uint64_t)(uintptr_t)u);
}

static void end_unsent(struct control_deferred *u)
{
    u->is_sent = true;
    u->handle->writer.sticky_error = EIO;
    u->is_shown = true;
    wait_queue_wake(&u->lookers, ZCLOSING);
    control_deferred_end(u);
}

void control_deferred_cancel(const struct handle *h)
{
    struct control_deferred *u = control_deferred_find(h);
    if (u && !u->is_sent) {
        end_unsent(u);
    }
}

void control_deferred_stop(struct core *core)
{
    list_for_each_safe (l, next, &core->creates.control) {
        control_deferred_cancel(list_entry(l, struct control_deferred, link)->handle);
    }
}

/* ---- the request ------------------------------------------------------------------------------------------------------- */

/* Operations on the directory do not wait for a predecessor's znode to expire. */
static bool may_wait(void *arg)
{
    struct control_deferred *u = arg;
    u->has_predecessor = true;
    wait_queue_wake(&u->lookers, ZOK);
    return !u->is_closed;
}

void control_deferred_start(struct control_deferred *u, done_fn done, void *arg)
{
    wait_queue_add(&u->waiters, done, arg);
    if (u->is_sent) {
        return;
    }
    const struct inode *made = u->handle->inode;
    const struct control_spec spec = { .kind = made->parent->kind,
                                       .ttl_ms = -1,
                                       .dir = u->handle->node,
                                       .name = inode_name(made),
                                       .value = u->first,
                                       .metadata = made->metadata.stored,
                                       .may_wait = may_wait };
    u->is_sent = true;
    control_create(u->core, &spec, NULL, on_created, u);
}

void control_deferred_wait(struct control_deferred *u, done_fn done, void *arg)
{
    wait_queue_add(&u->lookers, done, arg);
}

/* ---- nothing has been written ------------------------------------------------------------------------------------------ */

/* A process may hold an ephemeral znode without ever writing to it. */
enum { FIRST_WRITE_MS = 500 };

static void on_time(void *arg, bool is_due)
{
    struct control_deferred *u = arg;
    if (u->is_sent) {
        control_deferred_unref(u);
    } else if (is_due) {
        control_deferred_start(u, NULL, NULL);
        control_deferred_unref(u);
    } else {
        u->refs--; /* the list has the other one */
        end_unsent(u);
    }
}

void control_deferred_add(struct handle *h, const struct request *open)
{
    struct core *core = h->core;
    struct control_deferred *u = xmalloc(sizeof(*u));
    bool has_timer = h->inode->parent->kind != INODE_CONTROL_SEQUENTIAL;
    *u = (struct control_deferred){ .id = open->id,
                                    .refs = 1u + has_timer,
                                    .core = core,
                                    .handle = handle_ref(h),
                                    .opener = open->thread,
                                    .has_timer = has_timer };
    list_init(&u->waiters);
    list_init(&u->lookers);
    list_push_back(&core->creates.control, &u->link);
    core->creates.count++;
    if (has_timer) {
        zk_request_timer(core, FIRST_WRITE_MS, on_time, u);
    }
}
