/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the mount's core to the ZooKeeper client in client/zkc. It sends the core's requests,
 * and turns replies, watch events and session state changes into events for the core. */
#include <pthread.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "fusefs/cache/disk_cache.h"
#include "fusefs/core/mount.h"
#include "fusefs/runtime/runtime.h"
#include "client/zkc/zkc.h"
#include "client/zkc/zkc_call.h"
#include "client/security.h"
#include "client/libzookeeper/transport.h"

/* ---- events ---------------------------------------------------------------------------------- */

/* Passes an event to the mount's state machine, together with the identity under which the mount is
 * logged in to ZooKeeper. */
static void step_with_identity(struct fusefs *fs, struct mount_event ev)
{
    struct identity identity;
    transport_get_identity(&fs->options.security, &identity);
    ev.identity = &identity;
    runtime_step(fs, &ev);
}

static void step_reply(void *arg, const struct zkc_result *result)
{
    struct zk_request *a = arg;
    struct mount_event ev = { .kind = MOUNT_ON_REPLY, .zk_request = a, .result = result };
    if (a->kind == ZK_REQUEST_GET_ACL) {
        step_with_identity(a->sender, ev);
    } else {
        runtime_step(a->sender, &ev);
    }
}

static void on_answer(void *arg, const struct zkc_result *result)
{
    struct zk_request *a = arg;
    const struct fusefs *fs = a->sender;
    if (!disk_cache_on_reply(fs->cache, a, result)) {
        step_reply(a, result);
    }
}

static void on_time(void *arg, bool is_due)
{
    on_answer(arg, &(struct zkc_result){ .rc = is_due ? ZOK : ZCLOSING });
}

static bool is_quiet(struct fusefs *fs, int type, const char *path)
{
    pthread_mutex_lock(&fs->lock);
    bool answer = mount_is_quiet_event(fs->core, type, path);
    pthread_mutex_unlock(&fs->lock);
    return answer;
}

static void on_watch(void *owner, int type, const char *path)
{
    struct fusefs *fs = owner;
    if (fs->cache && is_quiet(fs, type, path)) {
        disk_cache_on_quiet_change(fs->cache, path);
    } else {
        disk_cache_on_watch(fs->cache, type, path);
    }
    runtime_step(owner,
                 &(struct mount_event){ .kind = MOUNT_ON_WATCH, .type = type, .path = path });
}

static void on_child(void *owner, int type, const char *dir, const char *name)
{
    const struct fusefs *fs = owner;
    disk_cache_on_child(fs->cache, type, dir, name);
    runtime_step(owner, &(struct mount_event){
                            .kind = MOUNT_ON_CHILD, .type = type, .path = dir, .name = name });
}

static void on_entry(void *owner, int type, const char *dir, const char *name)
{
    const struct fusefs *fs = owner;
    disk_cache_on_entry(fs->cache, type, dir, name);
}

static void on_state(void *owner, enum zkc_event event)
{
    const struct fusefs *fs = owner;
    event = disk_cache_on_session(fs->cache, event);
    step_with_identity(owner, (struct mount_event){ .kind = MOUNT_ON_SESSION, .session = event });
}

static void on_learned(void *owner, const struct zkc_learned *learned)
{
    takeover_save_learned(owner, learned);
}

struct zkc_callbacks ensemble_callbacks(struct fusefs *fs)
{
    return (struct zkc_callbacks){ .on_watch = on_watch,
                                   .on_state = on_state,
                                   .on_child = on_child,
                                   .on_learned = on_learned,
                                   .owner = fs,
                                   .on_entry = fs->options.cache_dir ? on_entry : NULL };
}

/* ---- requests -------------------------------------------------------------------------------- */

static void send_request(struct zkc *z, struct zk_request *a)
{
    switch (a->kind) {
    case ZK_REQUEST_GET:
        zkc_get(z, a->path, a->flags, on_answer, a);
        break;
    case ZK_REQUEST_EXISTS:
        zkc_exists(z, a->path, a->flags, on_answer, a);
        break;
    case ZK_REQUEST_CHILDREN:
        zkc_children(z, a->path, a->flags, on_answer, a);
        break;
    case ZK_REQUEST_GET_ACL:
        zkc_get_acl(z, a->path, a->flags, on_answer, a);
        break;
    case ZK_REQUEST_SET:
        zkc_set(z, a->path, a->data, a->len, a->version, a->id, on_answer, a);
        break;
    case ZK_REQUEST_SET_ACL:
        zkc_set_acl(z, a->path, a->acl, a->version, a->id, on_answer, a);
        break;
    case ZK_REQUEST_CREATE:
        zkc_create(z, a->path, a->data, a->len, a->acl, a->mode, a->ttl_ms, a->id, on_answer, a);
        break;
    case ZK_REQUEST_DELETE:
        zkc_delete(z, a->path, a->version, a->id, on_answer, a);
        break;
    case ZK_REQUEST_MULTI:
        zkc_multi(z, a->steps, a->count, a->id, on_answer, a);
        break;
    case ZK_REQUEST_UNWATCH:
        zkc_unwatch(z, a->path, a->flags & UNWATCH_DATA, a->flags & UNWATCH_CHILDREN, on_answer, a);
        break;
    case ZK_REQUEST_WATCH_TREE:
        zkc_watch_tree(z, a->path, on_answer, a);
        break;
    case ZK_REQUEST_UNWATCH_TREE:
        zkc_unwatch_tree(z, a->path, on_answer, a);
        break;
    case ZK_REQUEST_THIN_WATCHES:
        zkc_thin_watches(z, a->path, a->names, (size_t)a->count, on_answer, a);
        break;
    case ZK_REQUEST_CANCEL:
        zkc_withdraw(z, a->id);
        on_answer(a, &(struct zkc_result){ .rc = ZOK });
        break;
    case ZK_REQUEST_TIMER:
        zkc_after(z, a->delay_ms, on_time, a);
        break;
    }
}

static void send_uncached(struct zk_request *a)
{
    const struct fusefs *fs = a->sender;
    send_request(fs->zkc, a);
}

int ensemble_new_cache(struct fusefs *fs, const struct disk_cache_options *options)
{
    const struct disk_cache_callbacks callbacks = { step_reply, send_uncached };
    return disk_cache_new(options, fs->zkc, &callbacks, &fs->cache);
}

/* Only one thread sends ZooKeeper requests at a time, which keeps them in order. The sending thread
 * also sends any requests that are queued in the meantime. Those can come from other threads, or
 * from its own callbacks when zkc completes a request immediately. */
void ensemble_send(struct fusefs *fs)
{
    struct list zk_requests;
    list_init(&zk_requests);
    pthread_mutex_lock(&fs->lock);
    while (!fs->is_sending && !list_is_empty(&fs->zk_requests)) {
        fs->is_sending = true;
        list_move_all(&fs->zk_requests, &zk_requests);
        pthread_mutex_unlock(&fs->lock);
        zkc_cork();
        for (struct list *l = list_pop_front(&zk_requests); l; l = list_pop_front(&zk_requests)) {
            struct zk_request *a = list_entry(l, struct zk_request, link);
            a->sender = fs;
            if (a->refusal != ZOK) {
                on_answer(a, &(struct zkc_result){ .rc = a->refusal });
            } else if (!disk_cache_take(fs->cache, a)) {
                send_request(fs->zkc, a);
            }
        }
        zkc_uncork(fs->zkc);
        pthread_mutex_lock(&fs->lock);
        fs->is_sending = false;
    }
    pthread_mutex_unlock(&fs->lock);
}
