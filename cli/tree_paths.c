/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/tree_paths.h"

#include <stdlib.h>
#include <string.h>

#include "cli/tree_walk.h"
#include "common/progress.h"
#include "common/xalloc.h"

/* Returns true if path is a pin, which is an internal znode that exists only to keep an ACL in use
 * on the servers. A pin has no children, and often only another user may read it. */
static bool is_pin(const struct client *c, const char *path)
{
    char *parent = xstrndup(path, (size_t)(strrchr(path, '/') - path));
    bool is_below_root = client_is_pin_root(c, parent);
    free(parent);
    return is_below_root;
}

static void visit_children(const struct walk_znode *z, tree_paths_fn fn, void *arg)
{
    for (int32_t i = 0; z->children && i < z->children->names.count; i++) {
        char *path = tree_path_join(z->path, z->children->names.data[i]);
        fn(arg, path);
        free(path);
    }
}

/* A missing root is an error. Any other missing znode is ignored, because it may have been deleted
 * since its parent was listed. */
int tree_paths_visit(struct client *c, const char *path, bool watch, tree_paths_fn fn, void *arg,
                     char **failed)
{
    struct tree_walk *w = tree_walk_open(c, path, watch ? WALK_WATCHED_NAMES : WALK_NAMES);
    const struct walk_znode *z;
    int rc = ZOK;
    for (bool is_root = true; rc == ZOK && (z = tree_walk_next(w)) != NULL; is_root = false) {
        if (z->rc == ZOK) {
            if (is_root) {
                fn(arg, path);
            }
            visit_children(z, fn, arg);
        } else if (is_root || !(z->rc == ZNONODE || (z->rc == ZNOAUTH && is_pin(c, z->path)))) {
            rc = z->rc;
            *failed = xstrdup(z->path);
        }
    }
    tree_walk_close(w);
    return rc;
}

/* ---- collecting the paths in a list ---------------------------------------------------------- */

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

int tree_paths_list(struct client *c, const char *path, struct path_list *list, char **failed)
{
    *list = (struct path_list){ NULL, 0 };
    struct collecting collecting = { .list = list };
    progress_begin(&collecting.progress);
    int rc = tree_paths_visit(c, path, false, collect, &collecting, failed);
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
