/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_ALIAS_H
#define FUSEFS_CORE_BASE_ALIAS_H

/*
 * Aliases of znode names that are longer than name_max, which is at least NAME_MAX. An alias is a prefix of the name, U+FFFD, and a 128-bit hash of
 * the name in hexadecimal. It is the same on every mount. ZooKeeper forbids U+FFFD, so no znode has that name, and a copy
 * cannot create one under it. Pure.
 */
#include <stdbool.h>
#include <stddef.h>

/* An alias fits a local file system's NAME_MAX. */
enum { ALIAS_SIZE = 256 };

/* Returns the name as the kernel is to see it: the name itself, or its alias in buffer. */
const char *alias_show(const char *name, int name_max, char buffer[ALIAS_SIZE]);

/* Returns the path with each name as the kernel is to see it. The caller frees it. */
char *alias_show_path(const char *path, int name_max);

/* Returns the length of an alias's prefix; 0 if the name is no alias. */
size_t alias_prefix_len(const char *name);

#endif
