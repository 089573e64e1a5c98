/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/st_ino.h"

#include <string.h>

#include "common/htable.h"

/* Bit 62 marks the inode number of a znode. Bit 63 stays clear, so that the number is positive even
 * for programs that treat it as signed. */
#define OF_ZNODE (1ULL << 62)
#define BITS     (OF_ZNODE - 2)

uint64_t st_ino_walk(uint64_t from, const char *path)
{
    while (*path) {
        size_t len = strcspn(path, "/");
        from = len ? hash_bytes(path, len, from) : from;
        path += len + (path[len] == '/');
    }
    return from;
}

uint64_t st_ino_of_znode(uint64_t path_hash, int64_t czxid)
{
    return OF_ZNODE | (hash_u64((uint64_t)czxid, path_hash) & BITS);
}

bool st_ino_is_znode(uint64_t st_ino)
{
    return st_ino & OF_ZNODE;
}

uint64_t st_ino_of_node(uint64_t node_id, uint64_t seed)
{
    return 2 | (hash_u64(node_id, seed) & BITS);
}
