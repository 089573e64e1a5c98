/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DELETION_RECORD_H
#define FUSEFS_CORE_TREE_DELETION_RECORD_H

/*
 * Infers which txn deleted a name, in order to detect renames: a rename is a txn that deletes one name and creates or sets
 * another. A directory's Stat has only the last txn that changed its entries (pzxid), and the count of such changes
 * (cversion). That txn is known to have deleted a name if, since the previous listing:
 *
 *      cversion + 1   a name was deleted
 *      cversion + 2   one was deleted and one created, and the directory's watch fired before the znode's: so the create came
 *                     first, or in the same txn
 *      cversion + 2   the listing is unchanged: a name was created and deleted unseen
 */
#include <stddef.h>
#include <stdint.h>

struct inode;
struct inode_table;
struct Stat;

/* Of a directory. */
struct deletion_record {
    int32_t cversion;  /* when its names were read last */
    unsigned count;    /* names that have gone since */
    uint64_t ino;      /* node id of the last of them */
    unsigned come;     /* names that have come since */
    unsigned replaced; /* files that were deleted and created again since; not in those counts */
    int64_t zxid;      /* the last txn that is known to have deleted a name; 0: none */
};

/* Notes that the inode, which is about to die, has gone from its directory. */
void deletion_record_note(const struct inode *gone);
/* Finds the txn of what has gone, if it can, once the names have been read again. */
void deletion_record_resolve(const struct inode_table *t, struct inode *dir,
                             const struct Stat *stat);

#endif
