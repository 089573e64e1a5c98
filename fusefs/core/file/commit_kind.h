/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_COMMIT_KIND_H
#define FUSEFS_CORE_FILE_COMMIT_KIND_H

/*
 * Turning an empty file into a directory and back: null data instead of empty data, for every mount and
 * client (docs/mount.md). What would lose data is refused.
 */
#include "fusefs/core/tree/inode.h"

struct request;

/* Makes the inode's znode an INODE_DIR or INODE_FILE, unless it is one, and answers the request. ENOTEMPTY: it is a file with
 * data, or a directory with children; EBUSY: the root. A directory whose znode has data only because it had children becomes the
 * file that it is elsewhere. The inode dies of the change, and its successor is announced as one that others have made. */
void commit_kind(struct request *r, struct inode *inode, enum inode_kind kind);

#endif
