/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_TREE_PATHS_H
#define CLI_TREE_PATHS_H

/*
 * Lists the paths of a subtree in the order of `ls -R`: first a znode's children, sorted by name,
 * and then the descendants of each child. Many requests are in flight at once, and concurrent
 * changes may or may not be seen.
 *
 * zkfs creates some internal znodes only to keep ACLs in use (see client/libzookeeper/acl_pins.h).
 * These znodes are left out, unless the listing starts at one of them or at their parent. Call
 * these functions only on the main thread.
 */
#include <stdbool.h>
#include <stddef.h>

#include "cli/client.h"

typedef void (*tree_paths_fn)(void *arg, const char *path);

/* Calls fn for path and for each of its descendants. If watch is true, also sets a child watch on
 * each znode. Returns ZOK or an error code. On an error, *failed is set to the path that caused it,
 * and the caller frees that string. */
int tree_paths_visit(struct client *c, const char *path, bool watch, tree_paths_fn fn, void *arg,
                     char **failed);

struct path_list {
    char **path; /* owned: both the array and its strings */
    size_t count;
};
/* Collects path and its descendants in *list, with parents before their children. The return value
 * and *failed are as for tree_paths_visit. The caller must call path_list_free even after an
 * error. */
int tree_paths_list(struct client *c, const char *path, struct path_list *list, char **failed);
void path_list_free(struct path_list *list);

#endif
