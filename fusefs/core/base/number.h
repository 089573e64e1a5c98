/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_NUMBER_H
#define FUSEFS_CORE_BASE_NUMBER_H

/*
 * Inode numbers as programs see them. That of a znode comes from its whole path and its czxid, which no two
 * znodes share, not even those of one multi; so it is the same on every mount, now and later. They are
 * hashes of 61 bits: among a million znodes two are equal with a probability of one in a few million.
 */
#include <stdbool.h>
#include <stdint.h>

/* Goes on from the hash of a path, 0 for the ensemble's root, to that of what is below it. */
uint64_t number_walk(uint64_t from, const char *path);
/* All are even; a directory adds 1, since a file that becomes one is another thing for programs. */
uint64_t number_of_znode(uint64_t path_hash, int64_t czxid);
/* Of what exists in this mount only, by its node id: like no other, and no znode's. */
uint64_t number_of_node(uint64_t node_id, uint64_t seed);
bool number_is_znode(uint64_t number);

#endif
