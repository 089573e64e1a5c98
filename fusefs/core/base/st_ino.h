/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_ST_INO_H
#define FUSEFS_CORE_BASE_ST_INO_H

/*
 * Computes the inode numbers that stat(2) reports. A znode's inode number is a 61-bit hash of its
 * full path and its czxid, so the number is stable and is the same on every mount. Among a million
 * znodes, the probability of a collision is one in a few million.
 */
#include <stdbool.h>
#include <stdint.h>

/* Returns the hash of a path that is relative to the znode whose hash is `from`. The hash of the
 * ensemble's root is 0. */
uint64_t st_ino_walk(uint64_t from, const char *path);

/* Returns the inode number of a znode, which is always even. The caller adds 1 for a directory,
 * because programs must see a new inode when a file turns into a directory. */
uint64_t st_ino_of_znode(uint64_t path_hash, int64_t czxid);

/* Returns the inode number of a file or directory that exists only in this mount, derived from its
 * FUSE node id. The result never equals the inode number of a znode. */
uint64_t st_ino_of_node(uint64_t node_id, uint64_t seed);

/* Returns true if the inode number was made by st_ino_of_znode. */
bool st_ino_is_znode(uint64_t st_ino);

#endif
