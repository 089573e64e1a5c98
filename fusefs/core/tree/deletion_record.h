/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DELETION_RECORD_H
#define FUSEFS_CORE_TREE_DELETION_RECORD_H

/*
 * Infers which transaction deleted a directory entry. The mount needs this to detect renames,
 * because a rename is a transaction that deletes one name and creates or sets another.
 *
 * A directory's Stat holds only the last transaction that changed its entries (pzxid) and the
 * number of such changes (cversion). By comparing the new listing with the previous listing, the
 * mount can tell in three cases that this last transaction deleted a name.
 *
 * In the first case, cversion has grown by 1, and one name was deleted.
 *
 * In the second case, cversion has grown by 2, one name was deleted, and one was created. Also, the
 * directory's watch fired before the deleted znode's watch, so the create came first or was in the
 * same transaction.
 *
 * In the third case, cversion has grown by 2, and the listing is unchanged. So a name was created
 * and deleted again before the mount saw it.
 */
#include <stddef.h>
#include <stdint.h>

struct inode;
struct inode_table;
struct Stat;

/* The changes to a directory's entries since the directory was last listed. */
struct deletion_record {
    int32_t cversion; /* the directory's cversion at the last listing */
    unsigned count;   /* the number of entries deleted since the last listing */
    uint64_t ino;     /* the node id of the most recently deleted entry */
    unsigned come;    /* the number of entries created since the last listing */
    /* The number of files that were deleted and created again since the last listing. They are not
     * included in `count` or `come`. */
    unsigned replaced;
    int64_t zxid; /* the last transaction known to have deleted an entry, or 0 */
};

/* Records in the parent directory that the inode has been deleted. Call it before the inode is
 * marked dead. */
void deletion_record_note(const struct inode *gone);
/* Determines which transaction deleted an entry of the directory, if that can be inferred from the
 * directory's new Stat. Then resets the counts of created and deleted entries. Call this after the
 * directory has been listed again. */
void deletion_record_resolve(const struct inode_table *t, struct inode *dir,
                             const struct Stat *stat);

#endif
