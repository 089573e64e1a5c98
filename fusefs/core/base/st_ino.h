/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_ST_INO_H
#define FUSEFS_CORE_BASE_ST_INO_H

/*
 * Inode numbers as stat(2) reports them. A znode's is a 61-bit hash of its full path and its czxid, so it is stable and the
 * same on every mount. Among a million znodes, the probability of a collision is one in a few million.
 */
#include <stdbool.h>
#include <stdint.h>

/* Returns the hash of a path below the one whose hash is from. That of the ensemble's root is 0. */
uint64_t st_ino_walk(uint64_t from, const char *path);

/* Returns the number of a znode, which is even. A directory adds 1, since a file that becomes one is another thing for programs. */
uint64_t st_ino_of_znode(uint64_t path_hash, int64_t czxid);

/* Returns the number of what exists in this mount only, by its node id. Nothing else has it. */
uint64_t st_ino_of_node(uint64_t node_id, uint64_t seed);

/* Whether the number comes from st_ino_of_znode. */
bool st_ino_is_znode(uint64_t st_ino);

#endif
