/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_TREE_PATHS_H
#define CLI_TREE_PATHS_H

/*
 * The paths of a subtree in the order of `ls -R`: a znode's children by name, then what is below the first
 * of them. Many requests are under way at a time. What changes meanwhile may be seen or not. Pins
 * (client/libzookeeper/acl_pins.h) are left out unless the walk starts at them. Main thread.
 */
#include <stdbool.h>
#include <stddef.h>

#include "cli/client.h"

typedef void (*tree_paths_fn)(void *arg, const char *path);

/* Calls fn for path and all below it. Returns ZOK or what failed, and then *failed is the path it
 * failed at, which the caller frees. watch leaves a child watch on each znode. */
int tree_paths_visit(struct client *c, const char *path, bool watch, tree_paths_fn fn, void *arg,
                     char **failed);

struct path_list {
    char **path; /* owned, with the strings */
    size_t count;
};
/* The same as a list, parents before their children; to be freed in any case. */
int tree_paths_list(struct client *c, const char *path, struct path_list *list, char **failed);
void path_list_free(struct path_list *list);

#endif
