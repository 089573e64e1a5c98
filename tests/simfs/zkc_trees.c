/* SPDX-License-Identifier: Apache-2.0 */
/* Watches of whole trees: what the client knows of them, and what servers of different age make of the requests. */
#include <stdio.h>
#include <string.h>

#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_parts.h"

/* ---- the client ---------------------------------------------------------------------------------- */

enum { ASKED = 1, THERE = 2 };

static void take_parent(const char *path, char parent[ENSEMBLE_PATH_BYTES])
{
    snprintf(parent, ENSEMBLE_PATH_BYTES, "%s", path);
    char *slash = strrchr(parent, '/');
    slash[slash == parent] = '\0';
}

bool trees_cover(const struct zkc *z, const char *path)
{
    char parent[ENSEMBLE_PATH_BYTES];
    take_parent(path, parent);
    return watcher_has(&z->trees, path, ASKED | THERE) || watcher_has(&z->trees, parent, THERE);
}

void trees_on_event(struct zkc *z, int type, const char *path)
{
    char parent[ENSEMBLE_PATH_BYTES];
    take_parent(path, parent);
    bool is_unconfirmed =
        watcher_has(&z->trees, parent, ASKED) && !watcher_has(&z->trees, parent, THERE);
    bool may_be_repeated = type == ZOO_DELETED_EVENT && is_unconfirmed;
    if (type != ZOO_CHILD_EVENT && trees_cover(z, parent) && !may_be_repeated) {
        z->callbacks.on_child(z->callbacks.owner, type, parent, strrchr(path, '/') + 1);
    }
}

void zkc_watch_tree(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    call_trees(z, WATCH_A_TREE, path, &path, 1, done, arg);
}

void zkc_unwatch_tree(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    watcher_remove(&z->trees, path, ASKED | THERE);
    call_trees(z, UNWATCH_A_TREE, path, &path, 1, done, arg);
}

void zkc_thin_watches(struct zkc *z, const char *path, const char *const *names, size_t count,
                      zkc_done_fn done, void *arg)
{
    call_trees(z, THIN, path, names, (int)count, done, arg);
}

/* Only the disk cache calls the next two, and a simulated mount has none. */
void zkc_watch_entries(struct zkc *z, const char *path, int64_t pzxid, zkc_done_fn done, void *arg)
{
    (void)pzxid;
    zkc_unwatch_entries(z, path, done, arg);
}

void zkc_unwatch_entries(struct zkc *z, const char *path, zkc_done_fn done, void *arg)
{
    (void)z;
    (void)path;
    done(arg, &(struct zkc_result){ .rc = ZUNIMPLEMENTED });
}

void trees_note_sent(const struct call *c)
{
    if (c->op == WATCH_A_TREE) {
        watcher_add(&c->z->trees, c->steps[0].path, ASKED);
    }
}

void trees_note_answer(const struct call *c)
{
    if (c->op == WATCH_A_TREE && c->rc != ZOK) {
        watcher_remove(&c->z->trees, c->steps[0].path, ASKED);
    } else if (c->op == WATCH_A_TREE && watcher_has(&c->z->trees, c->steps[0].path, ASKED)) {
        watcher_add(&c->z->trees, c->steps[0].path, THERE);
    }
}

/* ---- the server ------------------------------------------------------------------------------------ */

/* Old servers have one kind of watch for a path, the last one that was asked for. */
static void watch_tree(struct call *c)
{
    struct watcher *w = &c->z->server;
    const char *path = c->steps[0].path;
    watcher_remove(w, path, chance_one_in(2) ? WATCH_KIDS | WATCH_DATA : 0);
    watcher_add(w, path, WATCH_TREE);
    timeline_note("ensemble  watches the tree of %s", path);
}

void trees_serve(struct call *c)
{
    struct watcher *w = &c->z->server;
    if (c->op == WATCH_A_TREE) {
        watch_tree(c);
    }
    for (int i = 0; c->op != WATCH_A_TREE && i < c->count; i++) {
        bool is_tree = c->op == UNWATCH_A_TREE;
        watcher_remove(w, c->steps[i].path, (is_tree ? WATCH_TREE : 0) | WATCH_DATA | WATCH_KIDS);
    }
}
