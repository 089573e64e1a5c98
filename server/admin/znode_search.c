/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/znode_search.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

/* One call of znode_search_step does about UNITS_PER_SLICE units of work at most. The search counts
 * one unit for each hash bucket, each znode, each ACL entry, and each BYTES_PER_UNIT bytes of a
 * name or path. */
enum { UNITS_PER_SLICE = 4000, BYTES_PER_UNIT = 64 };

struct step {
    struct znode_search *search;
    const struct data_tree *tree;
    const struct znode *root;
    struct acl_rules rules;
    struct vec ids;
    int64_t units;
};

static void set_lower_case(struct buf *out, const char *text, size_t len)
{
    buf_reset(out);
    uint8_t *at = buf_reserve(out, len);
    for (size_t i = 0; i < len; i++) {
        at[i] = (uint8_t)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] - 'A' + 'a' : text[i]);
    }
    out->len = len;
}

struct znode_search *znode_search_new(const char *text)
{
    struct znode_search *s = xcalloc(1, sizeof(*s));
    set_lower_case(&s->text, text, strlen(text));
    return s;
}

void znode_search_free(struct znode_search *s)
{
    if (!s) {
        return;
    }
    for (int i = 0; i < s->path_count; i++) {
        free(s->paths[i]);
    }
    buf_fini(&s->text);
    buf_fini(&s->scratch);
    free(s);
}

/* Returns true if n is below the root of the search, and the client may list every znode from that
 * root down to the parent of n. */
static bool is_listed(struct step *step, const struct znode *n)
{
    for (const struct znode *up = n->parent; up; up = up->parent) {
        struct vec acl = data_tree_acl(step->tree, up);
        step->units += 1 + acl.count;
        if (!acl_permits(step->rules, acl, PERM_READ, step->ids)) {
            return false;
        }
        if (up == step->root) {
            return true;
        }
    }
    return false;
}

/* Records a matching path. Only the paths that sort first are kept, so that the result does not
 * depend on the order of the hash table. */
static void add_match(struct znode_search *s, const char *path)
{
    int at = s->path_count;
    while (at > 0 && strcmp(path, s->paths[at - 1]) < 0) {
        at--;
    }
    s->match_count++;
    if (at == ZNODE_SEARCH_PATHS) {
        return;
    }
    if (s->path_count == ZNODE_SEARCH_PATHS) {
        free(s->paths[--s->path_count]);
    }
    memmove(s->paths + at + 1, s->paths + at, (size_t)(s->path_count - at) * sizeof(*s->paths));
    s->paths[at] = xstrdup(path);
    s->path_count++;
}

static void visit(struct hlink *link, void *arg)
{
    struct step *step = arg;
    struct znode_search *s = step->search;
    const struct znode *n = list_entry(link, struct znode, by_path);
    set_lower_case(&s->scratch, n->name, (size_t)n->name_len);
    if (memmem(s->scratch.data, s->scratch.len, s->text.data, s->text.len) && is_listed(step, n)) {
        buf_reset(&s->scratch);
        znode_append_path(n, &s->scratch);
        put_byte(&s->scratch, 0);
        add_match(s, (const char *)s->scratch.data);
    }
    step->units += 1 + (int64_t)(s->scratch.len / BYTES_PER_UNIT);
}

/* The search walks the hash table of all znodes instead of the subtree, because a position in the
 * hash table stays valid when znodes are deleted between two calls of this function. */
bool znode_search_step(struct znode_search *s, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids)
{
    struct step step = { s, tree, root, rules, ids, 0 };
    if (s->walk.used == 0) {
        htable_walk_begin(&tree->by_path, &s->walk);
    }
    for (; step.units < UNITS_PER_SLICE; step.units++) {
        if (!htable_walk_step(&tree->by_path, &s->walk, visit, &step)) {
            return false;
        }
    }
    return true;
}
