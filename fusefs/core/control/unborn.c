/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/unborn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/birth.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/notice/notify.h"
#include "fusefs/core/read/awaited.h"
#include "fusefs/core/tree/inode.h"

struct unborn *unborn_find(const struct handle *h)
{
    list_for_each (l, &h->core->births.unborn) {
        struct unborn *u = list_entry(l, struct unborn, link);
        if (u->handle->inode == h->inode) {
            return u;
        }
    }
    return NULL;
}

/* ---- its end ----------------------------------------------------------------------------------------------------------- */

static void unborn_unref(struct unborn *u)
{
    if (--u->refs == 0) {
        value_unref(u->first);
        free(u);
    }
}

/* It has its znode, or will never have one. */
static void unborn_end(struct unborn *u)
{
    list_remove(&u->link);
    u->core->births.count--;
    if (u->is_closed && u->rc != ZOK) {
        move_log(u->core, LOG_WARN, "control", "a znode could not be made path=%s: %s",
                 u->handle->inode->path, strerror(errno_from_zk(u->rc)));
    } else if (u->is_closed) {
        control_made_release(u->handle);
    }
    awaited_tell(&u->waiters, u->rc);
    handle_unref(u->handle);
    unborn_unref(u);
}

static void on_told(struct core *core, uint64_t id)
{
    (void)core;
    unborn_end((struct unborn *)(uintptr_t)id);
}

static void on_created(void *arg, int rc, struct inode *take_node)
{
    struct unborn *u = arg;
    u->rc = rc == ZOK && !control_made_bear(u->handle, take_node) ? ZKC_NO_MEMORY : rc;
    u->handle->spoiled = errno_from_zk(u->rc);
    u->is_shown = true;
    awaited_tell(&u->lookers, u->rc);
    notify_after(u->core, on_told, (uint64_t)(uintptr_t)u);
}

static void end_unsent(struct unborn *u)
{
    u->is_sent = true;
    u->handle->spoiled = EIO;
    u->is_shown = true;
    awaited_tell(&u->lookers, ZCLOSING);
    unborn_end(u);
}

void unborn_cancel(const struct handle *h)
{
    struct unborn *u = unborn_find(h);
    if (u && !u->is_sent) {
        end_unsent(u);
    }
}

void unborn_stop(struct core *core)
{
    list_for_each_safe (l, next, &core->births.unborn) {
        unborn_cancel(list_entry(l, struct unborn, link)->handle);
    }
}

/* ---- the request ------------------------------------------------------------------------------------------------------- */

void unborn_make(struct unborn *u, done_fn done, void *arg)
{
    awaited_add(&u->waiters, done, arg);
    if (u->is_sent) {
        return;
    }
    const struct inode *made = u->handle->inode;
    const struct control_wish wish = { .kind = made->parent->kind,
                                       .ttl_ms = -1,
                                       .dir = u->handle->node,
                                       .name = inode_name(made),
                                       .value = u->first };
    u->is_sent = true;
    control_create(u->core, &wish, NULL, on_created, u);
}

void unborn_show(struct unborn *u, done_fn done, void *arg)
{
    awaited_add(&u->lookers, done, arg);
}

/* ---- nothing has been written ------------------------------------------------------------------------------------------ */

/* A process may hold an ephemeral znode without ever writing to it. */
enum { FIRST_WRITE_MS = 500 };

static void on_time(void *arg, bool is_due)
{
    struct unborn *u = arg;
    if (u->is_sent) {
        unborn_unref(u);
    } else if (is_due) {
        unborn_make(u, NULL, NULL);
        unborn_unref(u);
    } else {
        u->refs--; /* the list has the other one */
        end_unsent(u);
    }
}

void unborn_add(struct handle *h, const struct request *open)
{
    struct core *core = h->core;
    struct unborn *u = xmalloc(sizeof(*u));
    bool has_timer = h->inode->parent->kind != INODE_CONTROL_SEQUENTIAL;
    *u = (struct unborn){ .id = open->id,
                          .refs = 1u + has_timer,
                          .core = core,
                          .handle = handle_ref(h),
                          .opener = open->thread,
                          .has_timer = has_timer };
    list_init(&u->waiters);
    list_init(&u->lookers);
    list_push_back(&core->births.unborn, &u->link);
    core->births.count++;
    if (has_timer) {
        ask_wake(core, FIRST_WRITE_MS, on_time, u);
    }
}
