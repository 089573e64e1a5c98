/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/held.h"

#include <stdlib.h>
#include <string.h>

#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/request.h"

static size_t string_bytes(const char *s)
{
    return s ? strlen(s) + 1 : 0;
}

/* Copies the bytes to *at, which it moves on. NULL stays NULL. */
static const void *put(char **at, const void *bytes, size_t len)
{
    const void *copy = bytes ? memcpy(*at, bytes, len) : NULL;
    *at += len;
    return copy;
}

struct held *held_new(struct request *r, const struct op *op, enum request_kind kind)
{
    size_t name = string_bytes(op->name);
    size_t new_name = string_bytes(op->new_name);
    size_t bytes = op->bytes ? op->size : 0;
    const struct facts *facts = r->facts;
    struct held *held = request_keep(r, sizeof(*held) + name + new_name + bytes, kind);
    if (!held) {
        move_free_poll(r->core, op->poll);
        return NULL;
    }
    char *at = held->copies;
    held->op = *op;
    held->op.name = put(&at, op->name, name);
    held->op.new_name = put(&at, op->new_name, new_name);
    held->op.bytes = put(&at, op->bytes, bytes);
    if (facts) {
        held->facts = *facts;
    }
    return held;
}

void held_resume(struct held *take)
{
    if (request_is_open(&take->r)) {
        take->r.facts = &take->facts;
        ops_run(&take->r, &take->op);
    } else {
        move_free_poll(take->r.core, take->op.poll);
    }
    free(take);
}

static void on_peeked(void *arg, const struct peek *p)
{
    struct held *held = arg;
    held->facts.known |= 1u << p->kind;
    held->facts.found[p->kind] = p->found;
    held_resume(held);
}

bool held_knows(struct request *r, const struct op *op, struct peek question, int64_t *found)
{
    const struct facts *facts = r->facts;
    if (facts && (facts->known & 1u << question.kind)) {
        if (found) {
            *found = facts->found[question.kind];
        }
        return true;
    }
    struct held *held = held_new(r, op, REQUEST_STANDS);
    if (held) {
        question.thread = op->thread;
        move_peek(r->core, question, on_peeked, held);
    }
    return false;
}

static void on_acl_read(void *arg, int rc)
{
    struct held *held = arg;
    held->facts.has_acl = true;
    held->facts.acl_rc = rc;
    held_resume(held);
}

bool held_knows_acl(struct request *r, const struct op *op, struct inode *node, int *rc)
{
    if (r->facts && r->facts->has_acl) {
        *rc = r->facts->acl_rc;
        return true;
    }
    struct held *held = held_new(r, op, op->kind == OP_FLUSH ? REQUEST_STANDS : REQUEST_READS);
    if (held) {
        fetch_perms(r->core, node, on_acl_read, held);
    }
    return false;
}

bool held_knows_plain(struct request *r, const struct op *op, enum peek_kind kind, int64_t *found)
{
    return held_knows(r, op, (struct peek){ .kind = kind }, found);
}
