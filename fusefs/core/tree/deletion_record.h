/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DELETION_RECORD_H
#define FUSEFS_CORE_TREE_DELETION_RECORD_H

/*
 * Which txn has deleted a name, so that what else it did can be told: a rename is a txn that deletes one name and makes or
 * sets another. ZooKeeper tells only which txn was the last to make or delete a name in the directory (pzxid), and how many
 * names have been made and deleted so far (cversion). So the last one is known to have deleted when, since the names were
 * read before,
 *
 *      1 step    a name has gone
 *      2 steps   a name has gone and one has come, and the directory's watch fired before the node's: so the new name was
 *                made first, or by the same txn
 *      2 steps   no name has gone or come: one that was not seen has
 */
#include <stddef.h>
#include <stdint.h>

struct inode;
struct inode_table;
struct Stat;

/* Of a directory. */
struct deletion_record {
    int32_t cversion; /* when its names were read last */
    unsigned count;   /* names that have gone since */
    uint64_t ino;     /* node id of the last of them */
    unsigned come;    /* names that have come since */
    int64_t zxid;     /* the last txn that is known to have deleted a name; 0: none */
};

/* Notes that the inode, which is about to die, has gone from its directory. */
void deletion_record_note(const struct inode *gone);
/* Finds the txn of what has gone, if it can, once the names have been read again. */
void deletion_record_resolve(const struct inode_table *t, struct inode *dir,
                             const struct Stat *stat);

#endif
