/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/lock/queue_reaper.h"

#include <stdlib.h>
#include <string.h>

#include "common/htable.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/step/zk_request.h"

enum { SEARCH_PAUSE_MS = 60000, SEARCH_QUEUES_MAX = 256 };

struct visit {
    struct core *core;
    char *path; /* owned */
};

static struct visit *visit_new(struct core *core, const char *path)
{
    struct visit *v = xmalloc(sizeof(*v));
    *v = (struct visit){ core, xstrdup(path) };
    return v;
}

static void visit_free(struct visit *v)
{
    free(v->path);
    free(v);
}

/* Deletes a lock queue if it has no children and its data is null. A mount creates its queues with
 * null data, whereas kazoo uses zero-length data. kazoo's queues must not be deleted, because kazoo
 * fails if a queue disappears between two uses of a lock. */
static void on_queue_read(void *arg, const struct zkc_result *result)
{
    struct visit *v = arg;
    if (result->rc == ZOK && !result->value && result->stat->numChildren == 0) {
        zk_request_delete(v->core, v->path, -1, NULL, NULL, NULL);
    }
    visit_free(v);
}

void queue_reaper_delete(struct core *core, const char *queue)
{
    zk_request_get(core, queue, 0, on_queue_read, visit_new(core, queue));
}

/* Tries to delete up to SEARCH_QUEUES_MAX lock queues from a directory listing. The current time
 * selects the name at which a search starts, so that queues that are in use cannot exhaust the
 * limit every time. */
static void on_listed(void *arg, const struct zkc_result *result)
{
    struct visit *v = arg;
    int count = result->rc == ZOK && v->core->phase == CORE_SERVING ? result->names->count : 0;
    for (int i = 0, queues = 0; i < count && queues < SEARCH_QUEUES_MAX; i++) {
        const char *name = result->names->data[(v->core->now.ms + i) % count];
        if (lock_name_is_queue(name)) {
            char *queue = name_join(v->path, name);
            queue_reaper_delete(v->core, queue);
            free(queue);
            queues++;
        }
    }
    visit_free(v);
}

void queue_reaper_search(struct core *core, const char *queue)
{
    if (!core->session.has_met_3_4) {
        return;
    }
    char *path = name_parent(queue);
    uint64_t hash = hash_bytes(path, strlen(path), 0);
    struct queue_reaper_dir *dir = &core->locks->reaper.dirs[hash % QUEUE_REAPER_DIRS];
    if (dir->hash != hash || core->now.ms >= dir->next_ms) {
        *dir = (struct queue_reaper_dir){ hash, core->now.ms + SEARCH_PAUSE_MS };
        zk_request_children(core, path, 0, on_listed, visit_new(core, path));
    }
    free(path);
}
