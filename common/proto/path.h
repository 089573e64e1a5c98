/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_PATH_H
#define COMMON_PROTO_PATH_H

/* Znode paths ("/", "/a", "/a/b") and ZooKeeper's rules for them, for the server, the mount and zkcli. Pure. */
#include <stdbool.h>

#include "common/proto/wire.h"

enum path_fault {
    PATH_VALID,
    PATH_EMPTY,
    PATH_NOT_ABSOLUTE,
    PATH_TRAILING_SLASH,
    PATH_EMPTY_NAME,
    PATH_RELATIVE_NAME, /* "." or ".." */
    PATH_NOT_UTF8,      /* malformed, overlong, or a surrogate */
    PATH_BAD_CHARACTER, /* a control character, U+E000-U+F8FF, or U+FFF0 and above */
};

/* Returns the first fault, in the order of the Java client's checks. *index is the position, in characters, of a
 * fault inside a component. */
enum path_fault path_find_fault(struct slice path, int32_t *index);
bool path_is_valid(struct slice path);

/* Checks one component of a path. PATH_NOT_UTF8 takes precedence over other faults. */
enum path_fault path_find_name_fault(struct slice name);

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
