/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/subtree.h"

#include <stdlib.h>
#include <string.h>

#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/base/acl_text.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/listing.h"

/* Of a create and a delete in a multi: two headers, lengths, flags, versions. */
enum { MOVE_OVERHEAD_BYTES = 64, ACL_OVERHEAD_BYTES = 16 };

/* ---- reading ---------------------------------------------------------------------------------- */

struct reading {
    struct core *core;
    struct subtree *tree;
    size_t longer;
    size_t limit;
    size_t pending; /* answers still to come, and one while reads are being sent */
    int rc;         /* the first that is not ZOK */
    subtree_done_fn done;
    void *arg;
};

struct node_read {
    struct reading *reading;
    struct subtree_node *node;
};

static void read_node(struct reading *r, const char *path);

static void leave(struct reading *r)
{
    if (--r->pending > 0) {
        return;
    }
    if (r->rc != ZOK) {
        subtree_free(r->tree);
        r->tree = NULL;
    }
    r->done(r->arg, r->rc, r->tree);
    free(r);
}

static bool is_ephemeral(const struct Stat *stat)
{
    /* Containers and TTL nodes have the sign bit, where a server tells of them at all. */
    return stat->ephemeralOwner > 0;
}

/* Takes the answer's outcome, and what it adds to the multi and announces; whether to go on. */
static bool note(struct reading *r, const struct zkc_result *result, size_t bytes, size_t to_come)
{
    r->tree->bytes += bytes;
    int rc = result->rc;
    if (rc == ZOK && result->stat && is_ephemeral(result->stat)) {
        rc = ZKC_EPHEMERAL;
    } else if (rc == ZOK && r->tree->bytes + to_come > r->limit) {
        rc = ZKC_TOO_LARGE;
    }
    if (r->rc == ZOK) {
        r->rc = rc;
    }
    return r->rc == ZOK;
}

static void note_no_memory(struct reading *r)
{
    r->rc = r->rc == ZOK ? ZKC_NO_MEMORY : r->rc;
}

static void on_data(void *arg, const struct zkc_result *result)
{
    struct node_read *n = arg;
    bool has_data = result->rc == ZOK && result->value;
    if (note(n->reading, result, has_data ? (size_t)result->value_len : 0, 0)) {
        n->node->stat = *result->stat;
        n->node->len = has_data ? result->value_len : -1;
        n->node->data = has_data ? try_memdup(result->value, (size_t)result->value_len) : NULL;
        if (has_data && !n->node->data) {
            note_no_memory(n->reading);
        }
    }
    leave(n->reading);
    free(n);
}

static void on_acl(void *arg, const struct zkc_result *result)
{
    struct node_read *n = arg;
    struct zkc_result seen = *result;
    size_t bytes = 0;
    for (int i = 0; result->rc == ZOK && i < result->acl->count; i++) {
        const struct Id *id = &result->acl->data[i].id;
        bytes += ACL_OVERHEAD_BYTES + strlen(id->scheme) + strlen(id->id);
    }
    if (result->rc == ZOK && perms_are_masked(result->acl)) {
        seen.rc = ZNOAUTH;
    }
    if (note(n->reading, &seen, bytes, 0) && acl_copy(result->acl, &n->node->acl) != 0) {
        note_no_memory(n->reading);
    }
    leave(n->reading);
    free(n);
}

static void on_names(void *arg, const struct zkc_result *result)
{
    struct node_read *n = arg;
    size_t count = result->rc == ZOK ? (size_t)result->names->count : 0;
    if (note(n->reading, result, 0, count * MOVE_OVERHEAD_BYTES)) {
        for (size_t i = 0; i < count; i++) {
            char *path = name_join(n->node->path, result->names->data[i]);
            read_node(n->reading, path);
            free(path);
        }
    }
    leave(n->reading);
    free(n);
}

static struct node_read *node_read_new(struct reading *r, struct subtree_node *node)
{
    struct node_read *n = xcalloc(1, sizeof(*n));
    n->reading = r;
    n->node = node;
    return n;
}

static void read_node(struct reading *r, const char *path)
{
    struct subtree *t = r->tree;
    struct subtree_node **nodes =
        try_realloc(t->nodes, (t->count + 1) * sizeof(struct subtree_node *));
    if (!nodes) {
        note_no_memory(r);
        return;
    }
    struct subtree_node *node = xcalloc(1, sizeof(*node));
    node->path = xstrdup(path);
    node->len = -1;
    t->nodes = nodes;
    t->nodes[t->count++] = node;
    t->bytes += MOVE_OVERHEAD_BYTES + 2 * core_path_bytes(r->core, path) + r->longer;
    r->pending += 3;
    zk_request_get(r->core, path, 0, on_data, node_read_new(r, node));
    zk_request_get_acl(r->core, path, 0, on_acl, node_read_new(r, node));
    zk_request_children(r->core, path, 0, on_names, node_read_new(r, node));
}

void subtree_read(struct core *core, const char *path, size_t longer, subtree_done_fn done,
                  void *arg)
{
    struct reading *r = xcalloc(1, sizeof(*r));
    r->core = core;
    r->tree = xcalloc(1, sizeof(*r->tree));
    r->longer = longer;
    r->limit = core_value_limit(core, "");
    r->done = done;
    r->arg = arg;
    r->pending = 1; /* there may be no memory for the first read */
    read_node(r, path);
    leave(r);
}

void subtree_free(struct subtree *t)
{
    for (size_t i = 0; t && i < t->count; i++) {
        acl_free(&t->nodes[i]->acl);
        free(t->nodes[i]->path);
        free(t->nodes[i]->data);
        free(t->nodes[i]);
    }
    if (t) {
        free(t->nodes);
        free(t);
    }
}

/* ---- moving ------------------------------------------------------------------------------------------------------ */

struct zkc_step *subtree_move_steps(const struct subtree *t, const char *to, size_t *count)
{
    struct zkc_step *steps = try_calloc(2 * t->count, sizeof(*steps));
    if (!steps) {
        return NULL;
    }
    size_t top_len = strlen(t->nodes[0]->path);
    size_t at = 0;
    for (size_t i = 0; i < t->count; i++) {
        const struct subtree_node *node = t->nodes[i];
        if (!lock_name_is_queue(name_base(node->path))) {
            steps[at++] = (struct zkc_step){ .type = ZKC_STEP_CREATE,
                                             .path = xasprintf("%s%s", to, node->path + top_len),
                                             .data = node->data,
                                             .len = node->len,
                                             .acl = &node->acl };
        }
    }
    for (size_t i = t->count; i > 0; i--) {
        const struct subtree_node *node = t->nodes[i - 1];
        steps[at++] = (struct zkc_step){
            .type = ZKC_STEP_DELETE, .path = node->path, .len = -1, .version = node->stat.version
        };
    }
    *count = at;
    return steps;
}

void subtree_free_steps(struct zkc_step *steps, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (steps[i].type == ZKC_STEP_CREATE) {
            free((char *)steps[i].path);
        }
    }
    free(steps);
}
