/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_MISSES_H
#define FUSEFS_CORE_TREE_MISSES_H

/*
 * Remembers which names a server has reported as missing, so that only the first look for a name
 * costs a request. The table has a fixed size, and holds only hashes. It need not be exact, because
 * the directory's watched listing decides whether a name exists: a lost entry costs a request, and
 * a false hit only saves one. A zeroed struct is an empty table.
 */
#include <stdbool.h>
#include <stdint.h>

enum { MISSES_SETS = 8192, MISSES_WAYS = 4 };

struct misses {
    uint32_t tags[MISSES_SETS][MISSES_WAYS]; /* each set begins with its newest tag; 0 is unused */
};

/* `dir` is the node id of the name's directory. */
bool misses_has(const struct misses *m, uint64_t dir, const char *name);
void misses_add(struct misses *m, uint64_t dir, const char *name);
void misses_remove(struct misses *m, uint64_t dir, const char *name);

#endif
