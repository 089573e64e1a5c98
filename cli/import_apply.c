/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the planned operations of an import to the server. It batches them into multis as large as
 * a server accepts by default, and keeps several multis in flight. */
#include <stdlib.h>

#include "cli/import.h"
#include "cli/tree_walk.h"

enum {
    MAXBUFFER_BYTES = 1048575,
    MULTI_BYTES = MAXBUFFER_BYTES - 4096,
    /* The overhead of one operation in bytes, in addition to its path, data and ACL. This allowance
     * covers the operation's size in the request, in the transaction and in the reply. */
    OP_BYTES = 32,
    STAT_BYTES = 68,
    /* Extra bytes to allow for an `auth` ACL entry, which the server expands into the identities
     * with which the session has authenticated. */
    LOGIN_BYTES = 512,
    IN_FLIGHT_REQUESTS = 128,
    IN_FLIGHT_BYTES = 2 * MULTI_BYTES,
};

struct batch {
    struct buf ops;
    int32_t count;
    size_t bytes;  /* an upper bound on the size of the batch on the wire */
    bool may_fail; /* the batch is an IMPORT_TOUCH, which is allowed to fail */
    struct answer *answer;
};

struct writer {
    struct subtree_job *job;
    struct client *client;
    int32_t batch_max;
    enum cli_status status;
    struct batch next;
    struct batch in_flight[IN_FLIGHT_REQUESTS]; /* a ring buffer */
    size_t sent;
    size_t answered;
    size_t in_flight_bytes;
    size_t operations; /* the total number of operations in the plan */
    size_t applied;
};

enum cli_status import_refuse_spool(struct subtree_job *job, int err)
{
    progress_end(&job->progress);
    fprintf(stderr,
            "zkcli: cannot use a temporary file in %s: %s; set TMPDIR to another directory\n",
            spool_directory(), strerror(-err));
    return CLI_FAILED;
}

static void refuse_batch(struct writer *w, const struct batch *b, int rc)
{
    struct wire ops;
    wire_init(&ops, b->ops.data, b->ops.len);
    struct import_op op = import_op_decode(&ops);
    for (int32_t i = import_failed_index(b->answer, b->count); i > 0; i--) {
        op = import_op_decode(&ops);
    }
    w->status = subtree_job_refuse(w->job, rc, (const char *)op.path.data);
    if ((rc == ZCONNECTIONLOSS || rc == ZMARSHALLINGERROR) && b->count > 1) {
        fprintf(stderr,
                "zkcli: the request had %d operations in about %zu bytes; if that exceeds the "
                "servers' jute.maxbuffer, set a lower batch size with -b\n",
                (int)b->count, b->bytes);
    } else if ((rc == ZCONNECTIONLOSS || rc == ZMARSHALLINGERROR) && b->bytes > MAXBUFFER_BYTES) {
        fprintf(stderr,
                "zkcli: a value of %zu bytes needs a larger jute.maxbuffer on every server\n",
                slice_size(op.data));
    }
}

/* Waits for the reply to the oldest batch in flight. Even after the server has rejected a batch,
 * the remaining replies are needed to find out whether anything was written. */
static void finish_oldest(struct writer *w)
{
    struct batch *b = &w->in_flight[w->answered++ % IN_FLIGHT_REQUESTS];
    int rc = w->status == CLI_NO_SERVER ? ZCONNECTIONLOSS : client_wait(w->client, b->answer, 0);
    if (rc == ZOK || (b->may_fail && (rc == ZNOAUTH || rc == ZBADVERSION))) {
        w->applied += (size_t)b->count;
    } else if (w->status == CLI_OK) {
        refuse_batch(w, b, rc);
    }
    w->in_flight_bytes -= b->bytes;
    answer_free(b->answer);
    buf_fini(&b->ops);
    progress_show(&w->job->progress, "%zu of %zu operations applied", w->applied, w->operations);
}

static void flush(struct writer *w)
{
    while (w->sent - w->answered == IN_FLIGHT_REQUESTS || w->in_flight_bytes > IN_FLIGHT_BYTES) {
        finish_oldest(w);
    }
    if (w->next.count > 0 && w->status == CLI_OK) {
        w->next.answer = import_send(w->client, &w->next.ops, w->next.count);
        w->in_flight[w->sent++ % IN_FLIGHT_REQUESTS] = w->next;
        w->in_flight_bytes += w->next.bytes;
    } else {
        buf_fini(&w->next.ops);
    }
    w->next = (struct batch){ .ops = BUF_EMPTY };
}

static void drain(struct writer *w)
{
    flush(w);
    while (w->answered < w->sent) {
        finish_oldest(w);
    }
}

static size_t path_and_data_bytes(const struct client *c, const struct import_op *op)
{
    return strlen(c->chroot) + slice_size(op->path) + slice_size(op->data);
}

static void add(struct writer *w, const struct import_op *op)
{
    size_t bytes = OP_BYTES + path_and_data_bytes(w->client, op) + slice_size(op->acl.raw) +
                   (op->kind == IMPORT_SET ? STAT_BYTES : 0) +
                   (export_acl_has_auth(op->acl) ? LOGIN_BYTES : 0);
    if (w->next.bytes + bytes > MULTI_BYTES || w->next.count == w->batch_max) {
        flush(w);
    }
    import_op_encode(&w->next.ops, op);
    w->next.count++;
    w->next.bytes += bytes;
    w->next.may_fail = op->kind == IMPORT_TOUCH;
    if (op->kind == IMPORT_SET_ACL || op->kind == IMPORT_TOUCH) {
        flush(w);
    }
}

/* Raises a znode's sequence counter by adding pairs of operations that create and delete a child.
 * Each pair stays within one multi, so the child is never visible. */
static void add_count(struct writer *w, const struct import_op *op)
{
    char *path = tree_path_join((const char *)op->path.data, IMPORT_CHILD);
    struct acl_builder acl = { .raw = BUF_EMPTY };
    acl_builder_add(&acl,
                    (struct acl){ ZOO_PERM_ALL, slice_of_str("world"), slice_of_str("anyone") });
    struct import_op create = { IMPORT_CREATE, slice_of_str(path), SLICE_NULL,
                                acl_builder_vec(&acl), 0 };
    struct import_op delete = { IMPORT_DELETE, create.path, .number = -1 };
    size_t bytes = 2 * (OP_BYTES + path_and_data_bytes(w->client, &create)) + acl.raw.len;
    for (int32_t i = 0; i < op->number && w->status == CLI_OK; i++) {
        if (w->next.bytes + bytes > MULTI_BYTES || w->next.count + 2 > w->batch_max) {
            flush(w);
        }
        import_op_encode(&w->next.ops, &create);
        import_op_encode(&w->next.ops, &delete);
        w->next.count += 2;
        w->next.bytes += bytes;
    }
    buf_fini(&acl.raw);
    free(path);
}

bool import_op_is_split(const struct client *c, const struct import_op *create)
{
    enum { SET_BYTES = 20, CREATE_BYTES = 24 };
    size_t bytes = path_and_data_bytes(c, create);
    return bytes + SET_BYTES <= MAXBUFFER_BYTES &&
           bytes + CREATE_BYTES + slice_size(create->acl.raw) > MAXBUFFER_BYTES;
}

static void add_create(struct writer *w, const struct import_op *op)
{
    if (!import_op_is_split(w->client, op)) {
        add(w, op);
        return;
    }
    add(w, &(struct import_op){ IMPORT_CREATE, op->path, SLICE_NULL, op->acl, 0 });
    /* Wait until the create has succeeded, so that the setData cannot overwrite a znode that
     * another client created. */
    drain(w);
    add(w, &(struct import_op){ IMPORT_SET, op->path, op->data, .number = 0 });
    w->operations++;
}

static void apply_phase(struct writer *w, struct spool *spool)
{
    struct slice message;
    int err = 0;
    while (w->status == CLI_OK && (err = spool_read(spool, &message)) == 0 && message.len > 0) {
        struct wire encoded;
        wire_init(&encoded, message.data, slice_size(message));
        struct import_op op = import_op_decode(&encoded);
        (op.kind == IMPORT_COUNT ? add_count : op.kind == IMPORT_CREATE ? add_create : add)(w, &op);
    }
    if (err != 0) {
        w->status = import_refuse_spool(w->job, err);
    }
}

static void rewind_spools(struct writer *w, struct spool *spools, size_t count)
{
    for (size_t i = 0; i < count && w->status == CLI_OK; i++) {
        int err = spool_rewind(&spools[i]);
        if (err != 0) {
            w->status = import_refuse_spool(w->job, err);
        }
    }
}

enum cli_status import_apply(struct import_plan *plan, struct subtree_job *job, int32_t batch_max)
{
    struct writer w = { job, &job->cli->client, batch_max, .operations = plan->operations };
    rewind_spools(&w, plan->phase, IMPORT_PHASES);
    rewind_spools(&w, plan->final_acls, plan->depth_count);
    for (int phase = 0; phase < IMPORT_PHASES; phase++) {
        apply_phase(&w, &plan->phase[phase]);
        /* Wait for all replies after each phase, except after IMPORT_CONTENT. The operations of the
         * next phase, which raise sequence counters, can then go into the same multi as the last
         * content changes. */
        if (phase != IMPORT_CONTENT) {
            drain(&w);
        }
    }
    /* Set the final ACLs level by level, deepest first, and wait for the replies after each level.
     * Sending the requests in order is not enough, because a request can be lost with its
     * connection while a later request is applied. */
    for (size_t depth = plan->depth_count; depth-- > 0;) {
        apply_phase(&w, &plan->final_acls[depth]);
        drain(&w);
    }
    progress_end(&job->progress);
    if (w.status != CLI_OK) {
        fputs(w.applied == 0 && w.status != CLI_NO_SERVER
                  ? "zkcli: nothing was written\n"
                  : "zkcli: the subtree may be incomplete; run the command again to finish it\n",
              stderr);
    }
    return w.status;
}
