/* SPDX-License-Identifier: Apache-2.0 */
/* Implements /commands/snapshot, which waits for a snapshot that includes the current zxid, and
 * opens that snapshot for download. */
#include "server/runtime/admin/admin_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/store/version_dir.h"

static int open_snapshot(const struct admin *admin, int64_t zxid, struct backup *b)
{
    char *name = version_name_make(VERSION_SNAPSHOT, zxid);
    char *path = fs_join(admin->storage->recovered.snapshot_dir, name);
    struct stat st;
    int err = stat(path, &st) < 0 ? -errno : 0;
    if (err == 0) {
        b->fd = open(path, O_RDONLY | O_CLOEXEC);
        err = b->fd < 0 ? -errno : 0;
        b->bytes = (int64_t)st.st_size;
        b->zxid = zxid;
    }
    free(path);
    free(name);
    return err;
}

static void answer(struct admin *admin, struct question *q, int error)
{
    q->backup->error = error;
    admin->stats.snapshot_errors += error != 0 && error != -EACCES;
    worker_push(&admin->worker, &q->item);
}

void admin_backup_begin(struct admin *admin, struct question *q)
{
    struct backup *b = q->backup;
    /* A backup requires full access, because a snapshot contains every znode regardless of its
     * ACL. */
    bool may = admin_has_full_access(admin, &b->asker);
    if (!may || !admin->rt->peer->is_serving) {
        answer(admin, q, may ? -EAGAIN : -EACCES);
        return;
    }
    b->zxid = admin->rt->peer->tree->last_zxid;
    b->question = q;
    list_push_back(&admin->backups, &b->link);
    storage_request_snapshot(admin->storage);
}

void admin_backup_on_snapshot(struct admin *admin, int64_t zxid, int error)
{
    list_for_each_safe (it, next, &admin->backups) {
        struct backup *b = list_entry(it, struct backup, link);
        if (error == 0 && b->zxid > zxid) {
            /* This snapshot began before the request arrived, so the request waits for the next
             * snapshot. */
            continue;
        }
        list_remove(&b->link);
        answer(admin, b->question, error == 0 ? open_snapshot(admin, zxid, b) : error);
    }
}
