/* SPDX-License-Identifier: Apache-2.0 */
/* A snapshot that comes over HTTP and takes the place of the tree. It is read while clients are served; then they are let go, a
 * new epoch begins with it (D4), and their sessions are over. Loop thread, but for what says otherwise. */
#include "server/runtime/server_parts.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/unnamed_file.h"
#include "common/xalloc.h"
#include "server/commands/snapshot_nodes.h"

static void answer(struct server *s, struct question *q, enum rollback_outcome outcome)
{
    q->rollback->outcome = outcome;
    worker_push(&s->admin.worker, &q->item);
}

/* The one under way. */
static void end(struct server *s, enum rollback_outcome outcome, const char *reason)
{
    struct question *q = s->admin.rollback;
    s->admin.rollback = NULL;
    s->counters.rollback_errors += outcome != ROLLBACK_DONE;
    q->rollback->reason = reason;
    answer(s, q, outcome);
}

void server_rollback_ended(struct server *s, int64_t zxid, const char *reason)
{
    int64_t now_ms = clock_now_ms();
    if (reason) {
        log_warn("admin", "cannot restore a snapshot: %s", reason);
        end(s, ROLLBACK_FAILED, reason);
        return;
    }
    if (zxid == 0) {
        end(s, ROLLBACK_NOT_SERVING, NULL);
        return;
    }
    summary_add(&s->counters.rollbacks_ms, now_ms - s->admin.rollback_ms, now_ms);
    s->admin.rollback->rollback->zxid = zxid;
    end(s, ROLLBACK_DONE, NULL);
}

/* ---- reading it ------------------------------------------------------------------------------ */

struct reading {
    struct store_job job; /* first */
    struct server *server;
    int fd; /* the question's */
    struct backup_tree backup;
    int rc;
    const char *reason; /* static text */
};

/* On the job thread. */
static void read_backup(struct store_job *job)
{
    struct reading *r = (struct reading *)job;
    struct version_file file;
    char *dir;
    char *path = unnamed_file_path(r->fd);
    r->rc = snapshot_file_find(&fsops_posix, path, &dir, &file);
    if (r->rc == 0) {
        r->rc = backup_tree_read(&fsops_posix, dir, &file, r->server->cfg->extended_types,
                                 &r->backup, &r->reason);
        free(file.name);
        free(dir);
    }
    free(path);
}

static void backup_read(struct store_job *job)
{
    struct reading *r = (struct reading *)job;
    struct server *s = r->server;
    if (r->rc < 0) {
        end(s, ROLLBACK_UNREADABLE, r->reason ? r->reason : strerrordesc_np(-r->rc));
    } else if (s->is_stopping || s->failure) {
        backup_tree_fini(&r->backup);
        end(s, ROLLBACK_NOT_SERVING, NULL);
    } else {
        log_info("admin",
                 "restoring a snapshot zxid=0x%" PRIx64 " in place of zxid=0x%" PRIx64
                 "; all sessions are over",
                 (uint64_t)r->backup.zxid, (uint64_t)s->peer->tree->last_zxid);
        server_disk_roll_back(s, &r->backup);
    }
    free(r);
}

/* ---- taking it ------------------------------------------------------------------------------- */

static enum rollback_outcome check(const struct server *s, const struct rollback *b)
{
    return !server_may_do_all(s, &b->asker)         ? ROLLBACK_FORBIDDEN
           : !server_is_alone(s)                    ? ROLLBACK_MEMBER
           : s->admin.rollback                      ? ROLLBACK_BUSY
           : !s->peer->is_serving || s->is_stopping ? ROLLBACK_NOT_SERVING
                                                    : ROLLBACK_DONE;
}

void server_rollback_begin(struct server *s, struct question *q)
{
    enum rollback_outcome outcome = check(s, q->rollback);
    s->counters.rollbacks_refused += outcome == ROLLBACK_BUSY;
    if (outcome != ROLLBACK_DONE || q->rollback->fd < 0) {
        answer(s, q, outcome);
        return;
    }
    struct reading *r = xcalloc(1, sizeof(*r));
    r->job = (struct store_job){ .run = read_backup, .done = backup_read };
    r->server = s;
    r->fd = q->rollback->fd;
    s->admin.rollback = q;
    s->admin.rollback_ms = clock_now_ms();
    job_thread_push(s->jobs, &r->job);
}
