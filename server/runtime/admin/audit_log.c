/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log. The loop formats a line for each write that the core reports; the admin thread writes the lines. */
#include "server/runtime/admin/admin_internal.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "server/admin/audit.h"
#include "server/tree/ephemerals.h"

/* No client is read from while so much waits for a log that is not written. */
enum { AUDIT_BYTES_MAX = 16 * 1024 * 1024 };

void audit_log_write(struct admin *admin, const struct client *c, const struct pending *request,
                     const struct apply_result *result)
{
    const struct client_conn *conn = c->conn;
    audit_print_request(c, conn->peer.host, request->type,
                        (struct slice){ request->body, request->body_len }, result,
                        admin->rt->peer->tree->last_zxid, &admin->audit.lines);
}

void audit_log_session_end(struct admin *admin, int64_t session_id, int64_t zxid)
{
    const struct ephemeral_owner *owner = ephemerals_find(admin->rt->peer->tree, session_id);
    if (!owner) {
        return;
    }
    struct buf path = BUF_EMPTY;
    list_for_each (it, &owner->nodes) {
        buf_reset(&path);
        znode_append_path(&list_entry(it, struct owned_znode, by_owner)->node, &path);
        audit_print_ephemeral(session_id, zxid, admin->audit.user,
                              (struct slice){ path.data, (int32_t)path.len }, &admin->audit.lines);
    }
    buf_fini(&path);
}

/* ---- on their way to the log ----------------------------------------------------------------- */

struct audit_batch {
    struct question q; /* first; asks nothing, and uses the way */
    struct admin *admin;
    struct buf lines;
};

/* On the admin thread. */
static void write_batch(struct question *q)
{
    struct audit_batch *batch = (struct audit_batch *)q;
    const char *at = (const char *)batch->lines.data;
    const char *end = at + batch->lines.len;
    while (at < end) {
        const char *line_end = memchr(at, '\n', (size_t)(end - at));
        log_write_long(LOG_INFO, "audit", at, (size_t)(line_end - at));
        at = line_end + 1;
    }
    atomic_fetch_sub(&batch->admin->audit.waiting_bytes, batch->lines.len);
    buf_fini(&batch->lines);
    free(batch);
}

void audit_log_turn(struct admin *admin)
{
    struct audit *a = &admin->audit;
    if (a->lines.len == 0) {
        return;
    }
    struct audit_batch *batch = xcalloc(1, sizeof(*batch));
    batch->q.answer = write_batch;
    batch->admin = admin;
    batch->lines = a->lines;
    a->lines = (struct buf)BUF_EMPTY;
    atomic_fetch_add(&a->waiting_bytes, batch->lines.len);
    worker_push(&admin->worker, &batch->q.item);
}

bool audit_log_is_full(const struct admin *admin)
{
    return atomic_load(&admin->audit.waiting_bytes) > AUDIT_BYTES_MAX;
}

void audit_log_start(struct admin *admin)
{
    if (admin->rt->cfg->audit_enabled) {
        const struct passwd *user = getpwuid(geteuid());
        admin->audit.user = xstrdup(user ? user->pw_name : "<NA>");
        audit_print_server("serverStart", "success", admin->audit.user, &admin->audit.lines);
        audit_log_turn(admin);
    }
}

void audit_log_stop(struct admin *admin)
{
    if (admin->rt->cfg->audit_enabled) {
        audit_print_server("serverStop", "invoked", admin->audit.user, &admin->audit.lines);
        audit_log_turn(admin);
        free(admin->audit.user);
    }
}
