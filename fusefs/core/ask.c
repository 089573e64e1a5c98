/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ask.h"

#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/request.h"

static void count_as_pending(struct core *core, struct ask *a)
{
    a->is_pending_request = true;
    core->pending_requests++;
}

static struct ask *add(struct core *core, enum ask_kind kind, const char *path, zkc_done_fn done,
                       void *arg)
{
    size_t path_bytes = strlen(path) + 1;
    struct ask *a = xmalloc(sizeof(*a) + path_bytes);
    *a = (struct ask){ .kind = kind, .done = done, .arg = arg };
    memcpy(a->path, path, path_bytes);
    if (kind != ASK_WAKE) {
        count_as_pending(core, a);
    }
    if (list_is_empty(&core->moves->asks)) {
        move_add(core, &(struct move){ .kind = MOVE_ASK });
    }
    list_push_back(&core->moves->asks, &a->link);
    return a;
}

void ask_on_answer(struct core *core, struct ask *take, const struct zkc_result *result)
{
    core->pending_requests -= take->is_pending_request;
    if (take->asker) {
        request_end_change(take->asker, result->rc);
    }
    if (take->done) {
        take->done(take->arg, result);
    } else if (take->wake) {
        take->wake(take->arg, result->rc == ZOK);
    }
    free(take->steps);
    free(take);
}

/* ---- reads ------------------------------------------------------------------------------------------------------------- */

void ask_get(struct core *core, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    add(core, ASK_GET, path, done, arg)->flags = flags;
}

void ask_exists(struct core *core, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    add(core, ASK_EXISTS, path, done, arg)->flags = flags;
}

void ask_children(struct core *core, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    add(core, ASK_CHILDREN, path, done, arg)->flags = flags;
}

void ask_get_acl(struct core *core, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    add(core, ASK_GET_ACL, path, done, arg)->flags = flags;
}

/* ---- changes ----------------------------------------------------------------------------------------------------------- */

static struct ask *add_change(struct core *core, enum ask_kind kind, const char *path,
                              struct request *asker, zkc_done_fn done, void *arg)
{
    struct ask *a = add(core, kind, path, done, arg);
    if (asker && asker->is_withdrawn) {
        a->refusal = ZKC_WITHDRAWN;
    } else if (asker) {
        a->asker = asker;
        a->id = request_begin_change(asker);
    }
    return a;
}

void ask_set(struct core *core, const char *path, const void *data, int len, int version,
             struct request *asker, zkc_done_fn done, void *arg)
{
    struct ask *a = add_change(core, ASK_SET, path, asker, done, arg);
    a->data = data;
    a->len = len;
    a->version = version;
}

void ask_set_acl(struct core *core, const char *path, const struct ACL_vector *acl, int version,
                 struct request *asker, zkc_done_fn done, void *arg)
{
    struct ask *a = add_change(core, ASK_SET_ACL, path, asker, done, arg);
    a->acl = acl;
    a->version = version;
}

void ask_create_mode(struct core *core, const char *path, const void *data, int len, int mode,
                     int64_t ttl_ms, struct request *asker, zkc_done_fn done, void *arg)
{
    struct ask *a = add_change(core, ASK_CREATE, path, asker, done, arg);
    a->data = data;
    a->len = len;
    a->mode = mode;
    a->ttl_ms = ttl_ms;
}

void ask_create(struct core *core, const char *path, const void *data, int len,
                struct request *asker, zkc_done_fn done, void *arg)
{
    ask_create_mode(core, path, data, len, ZOO_PERSISTENT, -1, asker, done, arg);
}

void ask_delete(struct core *core, const char *path, int version, struct request *asker,
                zkc_done_fn done, void *arg)
{
    add_change(core, ASK_DELETE, path, asker, done, arg)->version = version;
}

/* Copies the steps, and their paths behind them, into one block; NULL without memory. */
static struct zkc_step *copy_steps(const struct zkc_step *steps, int count)
{
    size_t bytes = (size_t)count * sizeof(*steps);
    for (int i = 0; i < count; i++) {
        bytes += strlen(steps[i].path) + 1;
    }
    struct zkc_step *copy = try_malloc(bytes);
    char *at = copy ? (char *)(copy + count) : NULL;
    for (int i = 0; copy && i < count; i++) {
        size_t path_bytes = strlen(steps[i].path) + 1;
        copy[i] = steps[i];
        copy[i].path = memcpy(at, steps[i].path, path_bytes);
        at += path_bytes;
    }
    return copy;
}

void ask_multi(struct core *core, const struct zkc_step *steps, int count, struct request *asker,
               zkc_done_fn done, void *arg)
{
    struct ask *a = add_change(core, ASK_MULTI, "", asker, done, arg);
    a->steps = copy_steps(steps, count);
    a->count = count;
    if (!a->steps) {
        a->refusal = ZKC_NO_MEMORY;
    }
}

void ask_withdraw(struct core *core, uint64_t id)
{
    add(core, ASK_WITHDRAW, "", NULL, NULL)->id = id;
}

/* ---- watches, and time ------------------------------------------------------------------------------------------------- */

void ask_unwatch(struct core *core, const char *path, bool data, bool children, zkc_done_fn done,
                 void *arg)
{
    add(core, ASK_UNWATCH, path, done, arg)->flags =
        (data ? ASK_OF_DATA : 0) | (children ? ASK_OF_CHILDREN : 0);
}

void ask_watch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg)
{
    add(core, ASK_WATCH_TREE, path, done, arg);
}

void ask_unwatch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg)
{
    add(core, ASK_UNWATCH_TREE, path, done, arg);
}

void ask_thin_watches(struct core *core, const char *path, const char *const *names, size_t count,
                      zkc_done_fn done, void *arg)
{
    struct ask *a = add(core, ASK_THIN_WATCHES, path, done, arg);
    a->names = names;
    a->count = (int)count;
}

static struct ask *add_timer(struct core *core, int delay_ms, zkc_after_fn fn, void *arg)
{
    struct ask *a = add(core, ASK_WAKE, "", NULL, arg);
    a->wake = fn;
    a->delay_ms = delay_ms;
    return a;
}

void ask_wake(struct core *core, int delay_ms, zkc_after_fn fn, void *arg)
{
    add_timer(core, delay_ms, fn, arg);
}

void ask_defer_read(struct core *core, int delay_ms, zkc_after_fn fn, void *arg)
{
    count_as_pending(core, add_timer(core, delay_ms, fn, arg));
}
