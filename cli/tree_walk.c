/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The znodes that are still to be returned form a list in preorder, whose front is the window. The list grows lazily: a znode's
 * first request adds its next sibling, and its listing adds its first child. The other siblings stay names in that listing.
 */
#include "cli/tree_walk.h"

#include <stdlib.h>
#include <string.h>

#include "cli/interrupt.h"
#include "common/assert.h"
#include "common/proto/export.h"
#include "common/xalloc.h"

enum {
    WINDOW_ZNODES = 1024,
    ZNODES_PER_REFILL = 256,
    WINDOW_DATA_BYTES = 16 << 20,
    SMALL_DATA_BYTES = 4096, /* such values are limited only by WINDOW_ZNODES */
    SAMPLE_SIBLINGS = 128,
    THROTTLED_RETRIES = 8,
};

enum node_state {
    NODE_NEW,
    NODE_SIZING,  /* getACL is sent; its Stat has the data's size and the number of children */
    NODE_READING, /* getData, getChildren2 or both are sent */
    NODE_COMPLETE,
};

struct node {
    struct walk_znode znode;
    enum node_state state;
    struct node *next;
    struct node *parent; /* NULL: the root */
    int32_t index;       /* in the parent's listing */
    size_t data_bytes;   /* its share of the walk's */
    int32_t sample_start; /* index of a child; see awaits_sample */
};

struct tree_walk {
    struct client *client;
    enum walk_mode mode;
    struct node *first;
    struct node *current; /* returned last; it and its ancestors are owned, and not in the list */
    size_t since_refill;  /* znodes returned */
    size_t data_bytes;    /* requested and not yet freed */
};

char *tree_path_join(const char *dir, const char *name)
{
    size_t dir_len = strcmp(dir, "/") == 0 ? 0 : strlen(dir);
    size_t name_size = strlen(name) + 1;
    char *path = xmalloc(dir_len + 1 + name_size);
    char *slash = mempcpy(path, dir, dir_len);
    *slash = '/';
    memcpy(slash + 1, name, name_size);
    return path;
}

/* ---- the list -------------------------------------------------------------------------------- */

static void drop_answer(struct answer **a)
{
    if (*a) {
        answer_free(*a);
        *a = NULL;
    }
}

static void drop_contents(struct tree_walk *w, struct node *n)
{
    drop_answer(&n->znode.acl);
    drop_answer(&n->znode.data);
    w->data_bytes -= n->data_bytes;
    n->data_bytes = 0;
}

static void free_node(struct tree_walk *w, struct node *n)
{
    drop_contents(w, n);
    drop_answer(&n->znode.children);
    free(n->znode.path);
    free(n);
}

/* Frees the returned nodes, except for the listings of the next node's ancestors. */
static void leave_current(struct tree_walk *w)
{
    const struct node *kept = w->first ? w->first->parent : NULL;
    while (w->current && w->current != kept) {
        struct node *n = w->current;
        w->current = n->parent;
        free_node(w, n);
    }
    if (w->current) {
        drop_contents(w, w->current);
    }
}

static bool is_left_out(const struct tree_walk *w, const char *path)
{
    return w->mode == WALK_CONTENTS &&
           ((!*w->client->chroot && strcmp(path, EXPORT_SYSTEM_PATH) == 0) ||
            client_is_pin_root(w->client, path));
}

/* Inserts parent's first child from index on, if there is one. */
static void insert_child(const struct tree_walk *w, struct node *after, struct node *parent,
                         int32_t index)
{
    const struct String_vector *names = &parent->znode.children->names;
    for (; index < names->count; index++) {
        char *path = tree_path_join(parent->znode.path, names->data[index]);
        if (!is_left_out(w, path)) {
            struct node *n = xmalloc(sizeof(*n));
            *n = (struct node){
                .znode.path = path, .next = after->next, .parent = parent, .index = index
            };
            after->next = n;
            return;
        }
        free(path);
    }
}

/* ---- read-ahead ------------------------------------------------------------------------------ */

/* Returns the node's first answer that is outstanding or has failed, or NULL. */
static struct answer *blocking_answer(const struct node *n)
{
    struct answer *answers[] = { n->znode.acl, n->znode.data, n->znode.children };
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
        if (answers[i] && (!answers[i]->has_arrived || answers[i]->rc != ZOK)) {
            return answers[i];
        }
    }
    return NULL;
}

static void send_first_request(struct tree_walk *w, struct node *n)
{
    struct walk_znode *z = &n->znode;
    if (w->mode == WALK_CONTENTS) {
        z->acl = client_get_acl(w->client, z->path);
        n->state = NODE_SIZING;
    } else {
        z->children = client_children(w->client, z->path, w->mode == WALK_WATCHED_NAMES);
        n->state = NODE_READING;
    }
}

/* The size of a listing is unknown until it arrives. So only a sample of the siblings is in flight, unless the last one that
 * has arrived was small. The children of large ones fill the window before further siblings are listed. */
static bool awaits_sample(const struct tree_walk *w, const struct node *n)
{
    return w->mode != WALK_CONTENTS && n != w->first && n->parent &&
           n->index >= n->parent->sample_start + SAMPLE_SIBLINGS;
}

static void start(struct tree_walk *w, struct node *n)
{
    send_first_request(w, n);
    if (n->parent) {
        insert_child(w, n, n->parent, n->index + 1);
    }
}

static void request_contents(struct tree_walk *w, struct node *n)
{
    const struct Stat *stat = &n->znode.acl->stat;
    if (stat->ephemeralOwner != 0) {
        n->state = NODE_COMPLETE;
    } else if (w->data_bytes < WINDOW_DATA_BYTES || stat->dataLength <= SMALL_DATA_BYTES ||
               n == w->first) {
        n->data_bytes = (size_t)stat->dataLength;
        w->data_bytes += n->data_bytes;
        n->znode.data = client_get(w->client, n->znode.path, false);
        if (stat->numChildren > 0) {
            n->znode.children = client_children(w->client, n->znode.path, false);
        }
        n->state = NODE_READING;
    }
}

static void restart(struct tree_walk *w, struct node *n)
{
    zk_assert(n->state == NODE_SIZING || n->state == NODE_READING);
    drop_contents(w, n);
    drop_answer(&n->znode.children);
    send_first_request(w, n);
}

/* Data must not be exported with the wider ACL that the znode had before they were written. */
static bool has_stale_acl(const struct walk_znode *z)
{
    return z->data && (z->acl->stat.czxid != z->data->stat.czxid ||
                       z->acl->stat.aversion != z->data->stat.aversion);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void complete(const struct tree_walk *w, struct node *n)
{
    struct walk_znode *z = &n->znode;
    n->state = NODE_COMPLETE;
    if (n->parent) {
        bool is_large = z->children && z->children->names.count > WINDOW_ZNODES / SAMPLE_SIBLINGS;
        n->parent->sample_start = n->index + (is_large ? 1 : WINDOW_ZNODES);
    }
    if (n->parent && client_is_pin_root(w->client, z->path)) {
        drop_answer(&z->children);
    }
    if (z->children && z->children->names.count > 0) {
        qsort(z->children->names.data, (size_t)z->children->names.count, sizeof(char *), by_name);
        insert_child(w, n, n, 0);
    }
}

/* Takes the next step, if the answers so far allow it. A node with a failed request keeps its state. */
static void advance(struct tree_walk *w, struct node *n)
{
    if (n->state == NODE_COMPLETE || blocking_answer(n)) {
        return;
    }
    if (n->state == NODE_NEW) {
        if (!awaits_sample(w, n)) {
            start(w, n);
        }
    } else if (n->state == NODE_SIZING) {
        request_contents(w, n);
    } else if (has_stale_acl(&n->znode)) {
        restart(w, n);
    } else {
        complete(w, n);
    }
}

/* Returns ZOK or CLIENT_INTERRUPTED. It checks for ^C because a walk with a slow consumer never waits. */
static int refill(struct tree_walk *w)
{
    client_turn(w->client, -1, 0);
    if (interrupt_check()) {
        return CLIENT_INTERRUPTED;
    }
    client_begin_batch(w->client);
    struct node *n = w->first;
    for (size_t i = 0; n && i < WINDOW_ZNODES; i++, n = n->next) {
        advance(w, n);
    }
    client_end_batch(w->client);
    w->since_refill = 0;
    return ZOK;
}

/* Returns ZOK once the first node is complete, or its first error. */
static int await_first(struct tree_walk *w)
{
    struct node *n = w->first;
    int rc = ++w->since_refill < ZNODES_PER_REFILL ? ZOK : refill(w);
    for (int retries = 0; rc == ZOK && n->state != NODE_COMPLETE;) {
        struct answer *a = blocking_answer(n);
        bool needs_refill = !a || (!a->has_arrived && w->since_refill > 0);
        rc = needs_refill ? refill(w) : client_wait(w->client, a, 0);
        if (rc == ZTHROTTLEDOP && retries++ < THROTTLED_RETRIES) {
            restart(w, n); /* the read-ahead itself can overload a server */
            rc = ZOK;
        }
    }
    return rc;
}

/* ---- the iterator ---------------------------------------------------------------------------- */

struct tree_walk *tree_walk_open(struct client *c, const char *root, enum walk_mode mode)
{
    struct tree_walk *w = xmalloc(sizeof(*w));
    *w = (struct tree_walk){ .client = c, .mode = mode, .first = xcalloc(1, sizeof(*w->first)) };
    w->first->znode.path = xstrdup(root);
    return w;
}

const struct walk_znode *tree_walk_next(struct tree_walk *w)
{
    leave_current(w);
    struct node *n = w->first;
    if (!n) {
        return NULL;
    }
    zk_assert(n->parent == w->current);
    n->znode.rc = await_first(w);
    w->first = n->next;
    w->current = n;
    return &n->znode;
}

void tree_walk_close(struct tree_walk *w)
{
    while (w->first) {
        struct node *n = w->first;
        w->first = n->next;
        free_node(w, n);
    }
    leave_current(w);
    zk_assert(w->data_bytes == 0);
    free(w);
}
