/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/deferred_op.h"

#include <stdlib.h>
#include <string.h>

#include "fusefs/core/actions.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/early_reader.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"

static size_t string_bytes(const char *s)
{
    return s ? strlen(s) + 1 : 0;
}

/* Copies the bytes to *at, advances *at past them, and returns the copy. Returns NULL if bytes is
 * NULL. */
static const void *put(char **at, const void *bytes, size_t len)
{
    const void *copy = bytes ? memcpy(*at, bytes, len) : NULL;
    *at += len;
    return copy;
}

struct deferred_op *deferred_op_new(struct request *r, const struct op *op, enum request_kind kind)
{
    size_t name = string_bytes(op->name);
    size_t new_name = string_bytes(op->new_name);
    size_t bytes = op->bytes ? op->size : 0;
    const struct query_results *results = r->results;
    struct deferred_op *deferred =
        request_keep(r, sizeof(*deferred) + name + new_name + bytes, kind);
    if (!deferred) {
        action_free_poll(r->core, op->poll);
        return NULL;
    }
    char *at = deferred->copies;
    deferred->op = *op;
    deferred->op.name = put(&at, op->name, name);
    deferred->op.new_name = put(&at, op->new_name, new_name);
    deferred->op.bytes = put(&at, op->bytes, bytes);
    if (results) {
        deferred->results = *results;
    }
    return deferred;
}

void deferred_op_resume(struct deferred_op *take)
{
    if (request_is_open(&take->r)) {
        take->r.results = &take->results;
        ops_run(&take->r, &take->op);
    } else {
        action_free_poll(take->r.core, take->op.poll);
    }
    free(take);
}

void deferred_op_on_stored(void *take, int rc)
{
    struct deferred_op *deferred = take;
    if (rc != ZOK) {
        reply_failed(&deferred->r, failure_from_zk(rc));
    }
    deferred_op_resume(deferred);
}

bool deferred_op_await_store(struct request *r, const struct op *op, struct handle *writer)
{
    if (r->results && r->results->has_awaited_store) {
        return false;
    }
    /* A signal does not interrupt this wait, because the wait is short and a read from the cache
     * must not fail with EINTR. */
    struct deferred_op *deferred = deferred_op_new(r, op, REQUEST_STANDS);
    if (deferred) {
        deferred->results.has_awaited_store = true;
        early_reader_wait(writer, deferred_op_on_stored, deferred);
    }
    return true;
}

static void on_queried(void *arg, const struct proc_query *p)
{
    struct deferred_op *deferred = arg;
    deferred->results.known |= 1u << p->kind;
    deferred->results.found[p->kind] = p->found;
    deferred_op_resume(deferred);
}

bool deferred_op_query(struct request *r, const struct op *op, struct proc_query question,
                       int64_t *found)
{
    const struct query_results *results = r->results;
    if (results && (results->known & 1u << question.kind)) {
        if (found) {
            *found = results->found[question.kind];
        }
        return true;
    }
    struct deferred_op *deferred = deferred_op_new(r, op, REQUEST_STANDS);
    if (deferred) {
        question.thread = op->thread;
        action_proc_query(r->core, question, on_queried, deferred);
    }
    return false;
}

static void on_read(void *arg, int rc)
{
    struct deferred_op *deferred = arg;
    deferred->results.has_read = true;
    deferred->results.read_rc = rc;
    deferred_op_resume(deferred);
}

static bool query_node(struct request *r, const struct op *op, struct inode *node,
                       void (*fetch)(struct core *, struct inode *, done_fn, void *), int *rc)
{
    if (r->results && r->results->has_read) {
        *rc = r->results->read_rc;
        return true;
    }
    struct deferred_op *deferred =
        deferred_op_new(r, op, op->kind == OP_FLUSH ? REQUEST_STANDS : REQUEST_READS);
    if (deferred) {
        fetch(r->core, node, on_read, deferred);
    }
    return false;
}

bool deferred_op_query_acl(struct request *r, const struct op *op, struct inode *node, int *rc)
{
    return query_node(r, op, node, fetch_perms, rc);
}

bool deferred_op_query_value(struct request *r, const struct op *op, struct inode *node, int *rc)
{
    return query_node(r, op, node, fetch_value, rc);
}

/* The sync that precedes the getACL also holds the getData back. */
static void fetch_latest(struct core *core, struct inode *node, done_fn done, void *arg)
{
    fetch_synced_perms(core, node, NULL, NULL);
    fetch_value(core, node, done, arg);
}

bool deferred_op_query_latest(struct request *r, const struct op *op, struct inode *node, int *rc)
{
    return query_node(r, op, node, fetch_latest, rc);
}

bool deferred_op_query_names(struct request *r, const struct op *op, struct inode *node, int *rc)
{
    return query_node(r, op, node, fetch_node, rc);
}

bool deferred_op_query_kind(struct request *r, const struct op *op, enum proc_query_kind kind,
                            int64_t *found)
{
    return deferred_op_query(r, op, (struct proc_query){ .kind = kind }, found);
}
