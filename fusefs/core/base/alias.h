/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_ALIAS_H
#define FUSEFS_CORE_BASE_ALIAS_H

/*
 * Makes short aliases for znode names that are longer than name_max, which is at least NAME_MAX. An
 * alias consists of a prefix of the name, the character U+FFFD, and a 128-bit hash of the name in
 * hexadecimal. A name has the same alias on every mount.
 *
 * ZooKeeper forbids U+FFFD in names, so an alias never collides with a znode, and copying a file
 * cannot create a znode that is named like an alias. This module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>

/* The size of a buffer for an alias. An alias fits within NAME_MAX of a local file system. */
enum { ALIAS_SIZE = 256 };

/* Returns the name to show to the kernel. If the name is longer than name_max, writes its alias to
 * buffer and returns buffer. Otherwise returns name itself. */
const char *alias_show(const char *name, int name_max, char buffer[ALIAS_SIZE]);

/* Returns a copy of the path in which each name that is longer than name_max is replaced by its
 * alias. The caller frees the copy. */
char *alias_show_path(const char *path, int name_max);

/* Returns the length of the prefix that an alias (a shortened file name) shares with the original
 * znode name. Returns 0 if `name` is not an alias. */
size_t alias_prefix_len(const char *name);

#endif
