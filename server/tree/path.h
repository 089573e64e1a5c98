/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_PATH_H
#define SERVER_TREE_PATH_H

/* Znode paths as the protocol spells them: "/", "/a", "/a/b". Pure. */
#include <stdbool.h>

#include "common/proto/wire.h"

/* Whether the path is one that ZooKeeper takes (client-protocol 9): absolute, valid UTF-8, no empty, "." or ".."
 * component, no trailing slash, and no control character, surrogate, U+E000-U+F8FF, U+FFF0-U+FFFF or anything beyond
 * the BMP. */
bool path_is_valid(struct slice path);

/* Splits the path at its last slash; the parent of a top-level node is "". False if there is no slash. The parent is
 * not validated: one that is missing is NO_NODE, whatever it looks like. */
bool path_split(struct slice path, struct slice *parent, struct slice *name);

/* Returns the path with the root as "", which is how path_split and snapshots spell it. */
struct slice path_normal(struct slice path);

/* Returns the path with the root as "/", which is how clients spell it. */
struct slice path_for_client(struct slice path);

/* Whether path is below dir, as "/a/b" is below "/a". dir has no trailing slash. */
bool path_is_below(struct slice path, const char *dir);

#endif
