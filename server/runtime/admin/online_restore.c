/* SPDX-License-Identifier: Apache-2.0 */
/* Implements /commands/restore on a standalone server. The job thread reads the uploaded snapshot
 * while the server continues to serve clients. The server then closes all sessions and begins a new
 * epoch with the uploaded tree (D4). */
#include "server/runtime/admin/admin_internal.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/unnamed_file.h"
#include "common/xalloc.h"
#include "server/commands/snapshot_nodes.h"
#include "server/store/restore.h"

static void answer(struct admin *admin, struct question *q, enum rollback_outcome outcome)
{
    q->rollback->outcome = outcome;
    worker_push(&admin->worker, &q->item);
}

/* Finishes the restore that is in progress, and replies to its request. */
static void end(struct admin *admin, enum rollback_outcome outcome, const char *reason)
{
    struct question *q = admin->restore;
    admin->restore = NULL;
    admin->stats.restore_errors += outcome != ROLLBACK_DONE;
    q->rollback->reason = reason;
    answer(admin, q, outcome);
}

void admin_on_restored(struct admin *admin, int64_t zxid, const char *reason)
{
    int64_t now_ms = clock_now_ms();
    if (!admin->restore) {
        return;
    }
    if (reason) {
        log_warn("admin", "cannot restore a snapshot into %s: %s",
                 admin->storage->recovered.snapshot_dir, reason);
        end(admin, ROLLBACK_FAILED, reason);
        return;
    }
    if (zxid == 0) {
        end(admin, ROLLBACK_NOT_SERVING, NULL);
        return;
    }
    summary_add(&admin->stats.restores_ms, now_ms - admin->restore_began_ms, now_ms);
    admin->restore->rollback->zxid = zxid;
    end(admin, ROLLBACK_DONE, NULL);
}

/* ---- reading the uploaded snapshot ----------------------------------------------------------- */

struct reading {
    /* Must be the first field, because the job's callbacks cast the pointer. */
    struct store_job job;
    struct admin *admin;
    int fd; /* the uploaded snapshot; owned by the request */
    struct backup_tree backup;
    int rc;
    const char *reason; /* a static string that says why the snapshot is unreadable, or NULL */
    /* If the restore must be refused because the host's clock is wrong, a static string that says
     * what is wrong. Otherwise NULL. */
    const char *clock_error;
};

/* Reads the uploaded snapshot and checks the clock. Runs on the job thread. */
static void read_backup(struct store_job *job)
{
    struct reading *r = (struct reading *)job;
    struct version_file file;
    char *dir;
    char *path = unnamed_file_path(r->fd);
    r->rc = snapshot_file_find(&fsops_posix, path, &dir, &file);
    if (r->rc == 0) {
        r->rc = backup_tree_read(&fsops_posix, dir, &file, r->admin->rt->cfg->extended_types,
                                 &r->backup, &r->reason);
        free(file.name);
        free(dir);
    }
    if (r->rc == 0) {
        r->clock_error = restore_check_clock(&r->backup, clock_wall_ms());
    }
    free(path);
}

static void backup_read(struct store_job *job)
{
    struct reading *r = (struct reading *)job;
    struct admin *admin = r->admin;
    if (r->rc < 0) {
        end(admin, ROLLBACK_UNREADABLE, r->reason ? r->reason : strerrordesc_np(-r->rc));
    } else if (admin->rt->is_stopping || admin->rt->failure) {
        backup_tree_fini(&r->backup);
        end(admin, ROLLBACK_NOT_SERVING, NULL);
    } else if (r->clock_error) {
        backup_tree_fini(&r->backup);
        end(admin, ROLLBACK_FAILED, r->clock_error);
    } else {
        log_info("admin",
                 "restoring a snapshot zxid=0x%" PRIx64 " in place of zxid=0x%" PRIx64
                 "; all sessions are over",
                 (uint64_t)r->backup.zxid, (uint64_t)admin->rt->peer->tree->last_zxid);
        storage_restore(admin->storage, &r->backup);
    }
    free(r);
}

/* ---- accepting a restore request ------------------------------------------------------------- */

static enum rollback_outcome check(const struct admin *admin, const struct rollback *b)
{
    return !admin_has_full_access(admin, &b->asker)                 ? ROLLBACK_FORBIDDEN
           : !runtime_is_standalone(admin->rt)                      ? ROLLBACK_MEMBER
           : admin->restore                                         ? ROLLBACK_BUSY
           : !admin->rt->peer->is_serving || admin->rt->is_stopping ? ROLLBACK_NOT_SERVING
                                                                    : ROLLBACK_DONE;
}

void admin_restore_begin(struct admin *admin, struct question *q)
{
    enum rollback_outcome outcome = check(admin, q->rollback);
    admin->stats.restores_refused += outcome == ROLLBACK_BUSY;
    if (outcome != ROLLBACK_DONE || q->rollback->fd < 0) {
        answer(admin, q, outcome);
        return;
    }
    struct reading *r = xcalloc(1, sizeof(*r));
    r->job = (struct store_job){ .run = read_backup, .done = backup_read };
    r->admin = admin;
    r->fd = q->rollback->fd;
    admin->restore = q;
    admin->restore_began_ms = clock_now_ms();
    job_thread_push(admin->storage->jobs, &r->job);
}
