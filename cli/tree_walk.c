/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/tree_walk.h"

#include <stdlib.h>
#include <string.h>

#include "common/progress.h"
#include "common/xalloc.h"

enum { UNDER_WAY_MAX = 128 };

/* A znode whose children are still to be listed. */
struct pending {
    char *path;
    struct answer *asked; /* NULL: not yet */
};

struct walk {
    struct client *client;
    bool watch;
    struct pending *stack; /* the next one is the last */
    size_t count;
    size_t cap;
    tree_walk_fn fn;
    void *arg;
};

char *tree_path_join(const char *dir, const char *name)
{
    return xasprintf("%s/%s", strcmp(dir, "/") == 0 ? "" : dir, name);
}

static void push(struct walk *w, char *take_path)
{
    if (w->count == w->cap) {
        w->cap = w->cap ? 2 * w->cap : 64;
        w->stack = xrealloc(w->stack, w->cap * sizeof(*w->stack));
    }
    struct pending *next = &w->stack[w->count++];
    next->path = take_path;
    next->asked = NULL;
}

static void ask_ahead(struct walk *w)
{
    size_t ahead = w->count < UNDER_WAY_MAX ? w->count : UNDER_WAY_MAX;
    for (size_t i = 1; i <= ahead; i++) {
        struct pending *p = &w->stack[w->count - i];
        if (!p->asked) {
            p->asked = client_children(w->client, p->path, w->watch);
        }
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void visit_children(struct walk *w, const char *path, struct String_vector *names)
{
    if (names->count > 0) {
        qsort(names->data, (size_t)names->count, sizeof(char *), by_name);
    }
    size_t first = w->count;
    for (int32_t i = 0; i < names->count; i++) {
        push(w, tree_path_join(path, names->data[i]));
        w->fn(w->arg, w->stack[w->count - 1].path);
    }
    for (size_t i = first, j = w->count; i + 1 < j; i++) {
        struct pending swapped = w->stack[i];
        w->stack[i] = w->stack[--j];
        w->stack[j] = swapped;
    }
}

/* A pin has no children, and often an ACL of another login. */
static bool is_pin(const struct client *c, const char *path)
{
    char *parent = xstrndup(path, (size_t)(strrchr(path, '/') - path));
    bool is_below_root = client_is_pin_root(c, parent);
    free(parent);
    return is_below_root;
}

/* The first znode must be there; another one may have gone since it was listed. */
static int walk_on(struct walk *w, char **failed)
{
    for (bool is_first = true; w->count > 0; is_first = false) {
        ask_ahead(w);
        struct pending next = w->stack[--w->count];
        int rc = client_wait(w->client, next.asked, 0);
        if (rc == ZOK) {
            if (is_first) {
                w->fn(w->arg, next.path);
            }
            if (is_first || !client_is_pin_root(w->client, next.path)) {
                visit_children(w, next.path, &next.asked->names);
            }
        }
        answer_free(next.asked);
        bool is_leaf = rc == ZNONODE || (rc == ZNOAUTH && is_pin(w->client, next.path));
        if (rc != ZOK && (!is_leaf || is_first)) {
            *failed = next.path;
            return rc;
        }
        free(next.path);
    }
    return ZOK;
}

int tree_walk(struct client *c, const char *path, bool watch, tree_walk_fn fn, void *arg,
              char **failed)
{
    struct walk w = { .client = c, .watch = watch, .fn = fn, .arg = arg };
    push(&w, xstrdup(path));
    int rc = walk_on(&w, failed);
    while (w.count > 0) {
        struct pending *p = &w.stack[--w.count];
        if (p->asked) {
            answer_free(p->asked);
        }
        free(p->path);
    }
    free(w.stack);
    return rc;
}

/* ---- as a list ------------------------------------------------------------------------------- */

struct collecting {
    struct path_list *list;
    size_t cap;
    struct progress progress;
};

static void collect(void *arg, const char *path)
{
    struct collecting *c = arg;
    if (c->list->count == c->cap) {
        c->cap = c->cap ? 2 * c->cap : 64;
        c->list->path = xrealloc(c->list->path, c->cap * sizeof(char *));
    }
    c->list->path[c->list->count++] = xstrdup(path);
    progress_show(&c->progress, "%zu znodes found", c->list->count);
}

int tree_walk_list(struct client *c, const char *path, struct path_list *list, char **failed)
{
    *list = (struct path_list){ NULL, 0 };
    struct collecting collecting = { .list = list };
    progress_begin(&collecting.progress);
    int rc = tree_walk(c, path, false, collect, &collecting, failed);
    progress_end(&collecting.progress);
    return rc;
}

void path_list_free(struct path_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        free(list->path[i]);
    }
    free(list->path);
    *list = (struct path_list){ NULL, 0 };
}
