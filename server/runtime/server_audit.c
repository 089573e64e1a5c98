/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log: what clients change, told by the core, printed here, and written by the admin
 * thread. Loop thread, but for what says otherwise. */
#include "server/runtime/server_parts.h"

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

void server_audit_write(struct server *s, const struct client *c, const struct pending *request,
                        const struct apply_result *result)
{
    const struct client_conn *conn = c->conn;
    audit_print_request(c, conn->peer.host, request->type,
                        (struct slice){ request->body, request->body_len }, result,
                        &s->audit.lines);
}

void server_audit_session_end(struct server *s, int64_t session_id)
{
    const struct ephemeral_owner *owner = ephemerals_find(s->peer->tree, session_id);
    if (!owner) {
        return;
    }
    struct buf path = BUF_EMPTY;
    list_for_each (it, &owner->nodes) {
        buf_reset(&path);
        znode_append_path(&list_entry(it, struct owned_znode, by_owner)->node, &path);
        audit_print_ephemeral(session_id, s->audit.user,
                              (struct slice){ path.data, (int32_t)path.len }, &s->audit.lines);
    }
    buf_fini(&path);
}

/* ---- on their way to the log ----------------------------------------------------------------- */

struct audit_batch {
    struct question q; /* first; asks nothing, and uses the way */
    struct server *server;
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
    atomic_fetch_sub(&batch->server->audit.waiting_bytes, batch->lines.len);
    buf_fini(&batch->lines);
    free(batch);
}

void server_audit_turn(struct server *s)
{
    struct audit *a = &s->audit;
    if (a->lines.len == 0) {
        return;
    }
    struct audit_batch *batch = xcalloc(1, sizeof(*batch));
    batch->q.answer = write_batch;
    batch->server = s;
    batch->lines = a->lines;
    a->lines = (struct buf)BUF_EMPTY;
    atomic_fetch_add(&a->waiting_bytes, batch->lines.len);
    worker_push(&s->admin.worker, &batch->q.item);
}

bool server_audit_is_full(const struct server *s)
{
    return atomic_load(&s->audit.waiting_bytes) > AUDIT_BYTES_MAX;
}

void server_audit_start(struct server *s)
{
    if (s->cfg->audit_enabled) {
        const struct passwd *user = getpwuid(geteuid());
        s->audit.user = xstrdup(user ? user->pw_name : "<NA>");
        audit_print_server("serverStart", "success", s->audit.user, &s->audit.lines);
        server_audit_turn(s);
    }
}

void server_audit_stop(struct server *s)
{
    if (s->cfg->audit_enabled) {
        audit_print_server("serverStop", "invoked", s->audit.user, &s->audit.lines);
        server_audit_turn(s);
        free(s->audit.user);
    }
}
