/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_PATH_H
#define COMMON_PROTO_PATH_H

/* Validates and splits znode paths ("/", "/a", "/a/b") by ZooKeeper's rules, for the server, the
 * mount and zkcli. This module is pure (it does no I/O). */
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

/* Validates a path, with the same checks in the same order as the Java client. Returns the first
 * fault, or PATH_VALID. If the fault is within a component, *index is set to the position of the
 * fault, counted in characters from the start of the path. */
enum path_fault path_find_fault(struct slice path, int32_t *index);
bool path_is_valid(struct slice path);

/* Validates one component of a path. If the name has several faults, PATH_NOT_UTF8 takes
 * precedence. */
enum path_fault path_find_name_fault(struct slice name);

/* Splits the path at its last slash into a parent and a name. The parent of a top-level node is "".
 * Returns false if the path has no slash. The parent is not validated, because the server replies
 * NO_NODE for any missing parent, even if the parent's path is malformed. */
bool path_split(struct slice path, struct slice *parent, struct slice *name);

/* Returns path unchanged, except that the root becomes "", as path_split and snapshots spell it. */
struct slice path_normal(struct slice path);

/* Returns path unchanged, except that the root becomes "/", as clients spell it. */
struct slice path_for_client(struct slice path);

/* Returns true if path is below dir, as "/a/b" is below "/a". dir must not end with a slash. */
bool path_is_below(struct slice path, const char *dir);

#endif
