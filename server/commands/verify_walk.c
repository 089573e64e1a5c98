/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/verify_walk.h"

#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"
#include "server/commands/verify_reading.h"

enum {
    READING_MAX = 512, /* nodes at a time: what hides the way there and back */
    ROUNDS_MAX = 100,
    ROUND_PAUSE_MS = 20,
    CONTRADICTIONS = 2, /* until a difference is believed */
    TURN_MS = 1000,
};

struct node;

/* What one server says of a node. */
struct side {
    struct node *node;
    int index;
    int outstanding; /* answers */
    struct verify_reading now;
    struct verify_reading before; /* of a suspect: the reading before this one */
};

struct node {
    struct list link; /* verify_walk.pending or .suspects; in neither while it is read */
    struct verify_walk *walk;
    struct verify_subtree *subtree;
    struct side *sides; /* two; NULL while pending */
    int depth;
    int readings; /* since it is a suspect */
    int contradictions;
    bool is_below_difference; /* its parent is on one server only, which is told once */
    int32_t path_len;
    char path[];
};

enum verdict { EQUAL, DIFFERENT, UNSETTLED };

static struct slice path_of(const struct node *node)
{
    return (struct slice){ (const uint8_t *)node->path, node->path_len };
}

static bool is_there(const struct node *node, int side)
{
    return node->sides[side].now.err != ZK_NO_NODE;
}

/* ---- nodes and subtrees ---------------------------------------------------------------------- */

static struct verify_subtree *add_subtree(struct verify_walk *w, const char *path)
{
    struct verify_subtree *subtree = xcalloc(1, sizeof(*subtree));
    subtree->path = xstrdup(path);
    list_push_back(&w->subtrees, &subtree->all);
    return subtree;
}

/* parent NULL: the root, and name is empty. */
static struct node *add_node(struct verify_walk *w, const struct node *parent, struct slice name)
{
    size_t prefix = parent && parent->path_len > 1 ? (size_t)parent->path_len : 0;
    size_t len = prefix + 1 + slice_size(name);
    struct node *node = xcalloc(1, sizeof(*node) + len + 1);
    if (prefix > 0) {
        memcpy(node->path, parent->path, prefix);
    }
    node->path[prefix] = '/';
    memcpy(node->path + prefix + 1, name.data, slice_size(name));
    node->path_len = (int32_t)len;
    node->walk = w;
    node->depth = parent ? parent->depth + 1 : 0;
    bool has_own = !parent || node->depth <= w->depth;
    node->subtree = has_own ? add_subtree(w, node->path) : parent->subtree;
    /* In front, or the list would grow to a whole level of the tree. */
    list_push_front(&w->pending, &node->link);
    w->pending_count++;
    return node;
}

static void add_child(void *arg, struct slice name)
{
    const struct node *parent = arg;
    struct node *node = add_node(parent->walk, parent, name);
    node->is_below_difference = !is_there(parent, 0) || !is_there(parent, 1);
}

static void free_node(struct node *node)
{
    for (int i = 0; node->sides && i < 2; i++) {
        verify_reading_fini(&node->sides[i].now);
        verify_reading_fini(&node->sides[i].before);
    }
    free(node->sides);
    free(node);
}

/* ---- verdicts -------------------------------------------------------------------------------- */

static void describe(struct verify_walk *w, const struct node *node, enum verdict verdict)
{
    const struct verify_reading *a = &node->sides[0].now;
    const struct verify_reading *b = &node->sides[1].now;
    if (w->line_count++ >= w->lines_max) {
        return;
    }
    buf_printf(&w->lines, "%s: ", node->path);
    if (verdict == UNSETTLED) {
        buf_append_str(&w->lines, "changes all the time, not compared");
    } else if (a->err == ZK_NO_NODE || b->err == ZK_NO_NODE) {
        int there = a->err == ZK_NO_NODE ? 1 : 0;
        buf_printf(&w->lines, "only on %s", w->sessions[there].address);
    } else if (a->err == ZK_NO_AUTH || b->err == ZK_NO_AUTH) {
        int closed = a->err == ZK_NO_AUTH ? 0 : 1;
        buf_printf(&w->lines, "may not be read on %s", w->sessions[closed].address);
    } else {
        verify_reading_describe(a, b, &w->lines);
    }
    buf_append_str(&w->lines, "\n");
}

static void count_totals(struct node *node)
{
    for (int i = 0; i < 2; i++) {
        const struct verify_reading *r = &node->sides[i].now;
        if (r->err != ZK_NO_NODE) {
            node->subtree->sides[i].znodes++;
        }
        if (r->err == ZK_OK) {
            node->subtree->sides[i].digest += verify_reading_digest(r, path_of(node));
        }
    }
}

/* Counts the node, makes its children pending, and frees it. */
static void conclude(struct node *node, enum verdict verdict)
{
    struct verify_walk *w = node->walk;
    const struct verify_reading *a = &node->sides[0].now;
    const struct verify_reading *b = &node->sides[1].now;
    if (is_there(node, 0) || is_there(node, 1)) {
        w->compared++;
        count_totals(node);
    }
    if (verdict == EQUAL) {
        w->unreadable += a->err == ZK_NO_AUTH;
    } else {
        *(verdict == DIFFERENT ? &w->different : &w->unsettled) += 1;
        node->subtree->different += verdict == DIFFERENT;
        if (!node->is_below_difference) {
            describe(w, node, verdict);
        }
    }
    verify_reading_each_child(a, b, add_child, node);
    free_node(node);
}

static void add_suspect(struct node *node)
{
    list_push_back(&node->walk->suspects, &node->link);
    node->walk->suspect_count++;
}

/* Whether the znode was the same on this server all the time, while the other one has shown
 * something else. Only a Stat can tell: an ephemeral may come and go between two looks at where it
 * is not. */
static bool has_stood_still(const struct node *node, const struct side *side)
{
    /* Between a suspect's first reading and the one before it, the other server was not read. */
    return node->readings > 1 && side->now.err == ZK_OK &&
           verify_reading_equal(&side->before, &side->now);
}

/* ZooKeeper 3.4 has no /zookeeper/config. If one server lacks it, it is not counted on the other. */
static void ignore_missing_config(struct node *node)
{
    struct verify_reading *a = &node->sides[0].now;
    struct verify_reading *b = &node->sides[1].now;
    if (strcmp(node->path, "/zookeeper") == 0) {
        verify_reading_adopt_config(a, b);
        verify_reading_adopt_config(b, a);
    } else if (strcmp(node->path, "/zookeeper/config") == 0 &&
               (a->err == ZK_NO_NODE || b->err == ZK_NO_NODE)) {
        verify_reading_fini(a);
        verify_reading_fini(b);
    }
}

/* The node has been read on both for the first time, or a suspect again on one. */
static void judge(struct node *node, const struct side *side)
{
    ignore_missing_config(node);
    if (verify_reading_equal(&node->sides[0].now, &node->sides[1].now)) {
        conclude(node, EQUAL);
        return;
    }
    node->contradictions += has_stood_still(node, side);
    if (node->contradictions == CONTRADICTIONS) {
        conclude(node, DIFFERENT);
    } else {
        add_suspect(node);
    }
}

/* ---- reading --------------------------------------------------------------------------------- */

static void fail(struct verify_walk *w, const struct side *side, int32_t err)
{
    const char *address = w->sessions[side->index].address;
    if (!w->error) {
        w->error = xasprintf("%s: error %d for %s", address, (int)err, side->node->path);
    }
}

static void on_answered(struct side *side)
{
    struct node *node = side->node;
    side->outstanding--;
    if (node->sides[0].outstanding == 0 && node->sides[1].outstanding == 0) {
        node->walk->reading_count--;
        judge(node, side);
    }
}

/* Whether there is a body to read. Any part that is missing makes the whole node missing: it has
 * gone in the meantime. */
static bool has_body(struct side *side, int32_t err)
{
    if (err != ZK_OK && err != ZK_NO_NODE && err != ZK_NO_AUTH) {
        fail(side->node->walk, side, err);
    }
    if (err != ZK_OK) {
        side->now.err = err;
    }
    return err == ZK_OK;
}

static void on_children(void *arg, int32_t err, struct wire *body)
{
    struct side *side = arg;
    if (has_body(side, err) && !verify_reading_take_children(&side->now, body)) {
        fail(side->node->walk, side, ZK_MARSHALLING_ERROR);
    }
    on_answered(side);
}

static void on_acl(void *arg, int32_t err, struct wire *body)
{
    struct side *side = arg;
    if (has_body(side, err) && !verify_reading_take_acl(&side->now, body)) {
        fail(side->node->walk, side, ZK_MARSHALLING_ERROR);
    }
    on_answered(side);
}

static void ask(struct side *side, int32_t op, verify_on_answer *fn)
{
    struct node *node = side->node;
    side->outstanding++;
    verify_session_ask(&node->walk->sessions[side->index], op, path_of(node), fn, side);
}

static void on_data(void *arg, int32_t err, struct wire *body)
{
    struct side *side = arg;
    if (has_body(side, err)) {
        if (!verify_reading_take_data(&side->now, path_of(side->node), body)) {
            fail(side->node->walk, side, ZK_MARSHALLING_ERROR);
        } else if (side->now.stat.num_children > 0) {
            ask(side, OP_GET_CHILDREN, on_children);
        }
    }
    on_answered(side);
}

static void read_side(struct side *side)
{
    side->now = VERIFY_READING_NONE;
    ask(side, OP_GET_DATA, on_data);
    ask(side, OP_GET_ACL, on_acl);
}

static void read_both(struct node *node)
{
    node->sides = xcalloc(2, sizeof(*node->sides));
    for (int i = 0; i < 2; i++) {
        node->sides[i] = (struct side){ node, i, 0, VERIFY_READING_NONE, VERIFY_READING_NONE };
        read_side(&node->sides[i]);
    }
}

static void read_again(struct node *node, int index)
{
    struct side *side = &node->sides[index];
    verify_reading_fini(&side->before);
    side->before = side->now;
    node->readings++;
    read_side(side);
}

static bool turn(struct verify_walk *w, int timeout_ms)
{
    bool ok = verify_sessions_turn(w->sessions, timeout_ms) && !w->error;
    if (ok && w->on_progress) {
        w->on_progress(w);
    }
    return ok;
}

static void on_synced(void *arg, int32_t err, struct wire *body)
{
    (void)body;
    int32_t *result = arg;
    *result = err;
}

/* What the server has not heard of yet when this is called, it has when it returns. */
static bool sync_side(struct verify_walk *w, int side)
{
    int32_t result = 1;
    verify_session_ask(&w->sessions[side], OP_SYNC, slice_of_str("/"), on_synced, &result);
    while (result == 1) {
        if (!turn(w, TURN_MS)) {
            return false;
        }
    }
    if (result != ZK_OK) {
        w->error = xasprintf("%s: sync gives error %d", w->sessions[side].address, (int)result);
    }
    return result == ZK_OK;
}

/* ---- passes ---------------------------------------------------------------------------------- */

static bool walk_pending(struct verify_walk *w)
{
    while (w->pending_count > 0 || w->reading_count > 0) {
        while (w->pending_count > 0 && w->reading_count < READING_MAX) {
            struct list *link = list_take_front(&w->pending);
            w->pending_count--;
            w->reading_count++;
            read_both(list_entry(link, struct node, link));
        }
        if (!turn(w, TURN_MS)) {
            return false;
        }
    }
    return true;
}

/* Each suspect once; some become suspects again. */
static bool read_suspects(struct verify_walk *w, int side)
{
    size_t left = w->suspect_count;
    while (left > 0 || w->reading_count > 0) {
        while (left > 0 && w->reading_count < READING_MAX) {
            struct list *link = list_take_front(&w->suspects);
            left--;
            w->suspect_count--;
            w->reading_count++;
            read_again(list_entry(link, struct node, link), side);
        }
        if (!turn(w, TURN_MS)) {
            return false;
        }
    }
    return true;
}

static bool pause_ms(struct verify_walk *w, int ms)
{
    int64_t until_ms = clock_now_ms() + ms;
    int64_t left_ms;
    while ((left_ms = until_ms - clock_now_ms()) > 0) {
        if (!turn(w, (int)left_ms)) {
            return false;
        }
    }
    return true;
}

static bool settle_suspects(struct verify_walk *w)
{
    for (int round = 0; w->suspect_count > 0 && round < ROUNDS_MAX; round++) {
        if (!pause_ms(w, ROUND_PAUSE_MS) || !sync_side(w, round % 2) ||
            !read_suspects(w, round % 2)) {
            return false;
        }
    }
    while (w->suspect_count > 0) {
        struct list *link = list_take_front(&w->suspects);
        w->suspect_count--;
        conclude(list_entry(link, struct node, link), UNSETTLED);
    }
    return true;
}

bool verify_walk_run(struct verify_walk *w)
{
    add_node(w, NULL, SLICE_EMPTY);
    if (!sync_side(w, 0) || !sync_side(w, 1)) {
        return false;
    }
    while (w->pending_count > 0) {
        if (!walk_pending(w) || !settle_suspects(w)) {
            return false;
        }
    }
    return true;
}

void verify_walk_init(struct verify_walk *w, struct verify_session sessions[2], int depth,
                      size_t lines_max)
{
    *w = (struct verify_walk){ .sessions = sessions, .depth = depth, .lines_max = lines_max };
    list_init(&w->subtrees);
    list_init(&w->pending);
    list_init(&w->suspects);
}

static void free_nodes(struct list *nodes)
{
    list_for_each_safe (it, next, nodes) {
        free_node(list_entry(it, struct node, link));
    }
}

void verify_walk_fini(struct verify_walk *w)
{
    free_nodes(&w->pending);
    free_nodes(&w->suspects);
    list_for_each_safe (it, next, &w->subtrees) {
        struct verify_subtree *subtree = list_entry(it, struct verify_subtree, all);
        free(subtree->path);
        free(subtree);
    }
    buf_fini(&w->lines);
    free(w->error);
}
