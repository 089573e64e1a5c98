/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/lock/lock_queue.h"
#include "fusefs/core/lock/lock_run.h"
#include "fusefs/core/lock/lock_sm.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

struct query {
    struct request r;
    enum lock_mode mode;
    char mine[LOCK_GUID_SIZE]; /* "": none */
};

/* Returns the process of this host whose entry it is, or 0. */
static pid_t pid_of(const struct core *core, const struct lock_entry *entry)
{
    pid_t pid = 0;
    list_for_each (i, &core->locks->all) {
        const struct lock *l = list_entry(i, struct lock, link);
        pid = strcmp(l->sm.guid, entry->guid) == 0 ? l->pid : pid;
    }
    return pid;
}

static void on_queried(void *arg, const struct zkc_result *result)
{
    struct query *q = arg;
    struct flock answer = { .l_type = F_UNLCK, .l_whence = SEEK_SET };
    struct lock_entry entry;
    const char *mine = q->mine;
    const char *other = NULL;
    if (result->rc == ZOK) {
        other = lock_queue_conflict((const char *const *)result->names->data,
                                    (size_t)result->names->count, q->mode, &mine, 1);
    }
    if (other && lock_name_parse(other, &entry)) {
        answer.l_type = entry.mode == LOCK_SHARED ? F_RDLCK : F_WRLCK;
        answer.l_pid = pid_of(q->r.core, &entry);
    }
    if (result->rc != ZOK && result->rc != ZNONODE) {
        reply_err(&q->r, errno_from_zk(result->rc));
    } else if (request_is_open(&q->r)) {
        reply_with(&q->r, &(struct action){ .kind = ACTION_REPLY_LOCK, .range = answer });
    }
    free(q);
}

void lock_query(struct request *r, const struct lock_spec *spec)
{
    struct query *q = request_keep(r, sizeof(*q), REQUEST_READS);
    if (!q) {
        return;
    }
    const struct lock *held = lock_find_held(spec);
    q->mode = spec->mode;
    if (held) {
        memcpy(q->mine, held->sm.guid, sizeof(q->mine));
    }
    char *queue = lock_queue_path(q->r.core, spec->handle->node);
    zk_request_children(q->r.core, queue, 0, on_queried, q);
    free(queue);
}

struct lock *lock_of_caller(const struct core *core, const struct inode *inode, pid_t pid)
{
    struct lock *newest = NULL;
    list_for_each (i, &core->locks->all) {
        struct lock *l = list_entry(i, struct lock, link);
        if (!lock_sm_is_granted(&l->sm) || l->inode != inode) {
            continue;
        }
        if (l->pid == pid) {
            return l;
        }
        if (!newest || l->sm.fence > newest->sm.fence) {
            newest = l;
        }
    }
    return newest;
}
