/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/lock/lock_run.h"
#include "fusefs/core/lock/lock_sm.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/tree/cache.h"

/* Whether the znode is an entry of the lock's queue. */
static bool is_in_queue(const struct lock *l, const char *path)
{
    size_t parent_len = (size_t)(name_base(path) - path) - 1;
    size_t queue_len = strlen(l->queue) - (strcmp(l->queue, "/") == 0);
    return parent_len == queue_len && strncmp(path, l->queue, queue_len) == 0;
}

void lock_on_watch(struct core *core, const char *path)
{
    const struct lock_event changed = { .type = LOCK_ON_CHANGED, .name = name_base(path) };
    struct lock_entry entry;
    if (!lock_name_parse(changed.name, &entry)) {
        return;
    }
    list_for_each_safe (i, next, &core->locks->all) {
        struct lock *l = list_entry(i, struct lock, link);
        if (is_in_queue(l, path)) {
            lock_take(l, &changed);
        }
    }
}

void lock_on_tree_unwatched(struct core *core)
{
    list_for_each_safe (i, next, &core->locks->all) {
        struct lock *l = list_entry(i, struct lock, link);
        if (l->sm.is_dir) {
            lock_take_plain(l, LOCK_ON_UNWATCHED);
        }
    }
}

/* While the session may have expired, held locks are in doubt, and new grants are reported only once it is confirmed. */
static void set_doubtful(struct lock *l, bool is_doubtful)
{
    bool is_granted = lock_sm_is_granted(&l->sm);
    enum handle_lock_state state = is_doubtful ? HANDLE_LOCK_DOUBTFUL : HANDLE_LOCK_VALID;
    if (is_granted && l->handle && handle_lock_state(l->handle) != state) {
        handle_set_lock_state(l->handle, state);
        notify_on_change(l->core, CHANGE_ATTR, l->handle->inode);
    } else if (!is_granted && l->sm.phase == LOCK_HELD && !is_doubtful) {
        lock_notify_owner(l);
    }
}

void lock_on_state(struct core *core, enum zkc_event event)
{
    bool is_new = event == ZKC_NEW_SESSION;
    const struct lock_event ended = { .type = LOCK_ON_SESSION,
                                      .session_id = is_new ? core->session.id : 0 };
    bool was_doubtful = core->locks->is_doubtful;
    core->locks->is_doubtful =
        !core->session.is_connected && !MUTANT(DOUBT) && (event == ZKC_DOUBTFUL || was_doubtful);
    list_for_each_safe (i, next, &core->locks->all) {
        struct lock *l = list_entry(i, struct lock, link);
        int64_t was = l->sm.session_id;
        if (core->locks->is_doubtful != was_doubtful) {
            set_doubtful(l, core->locks->is_doubtful);
        }
        if (event == ZKC_EXPIRED || (is_new && was && was != core->session.id)) {
            lock_take(l, &ended);
        } else if (is_new) {
            lock_take_plain(l, LOCK_ON_UNWATCHED);
        }
    }
}

void lock_stop(struct core *core)
{
    list_for_each_safe (i, next, &core->locks->all) {
        lock_take_plain(list_entry(i, struct lock, link), LOCK_ON_LEAVE);
    }
}
