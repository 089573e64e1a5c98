/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ACCESS_H
#define FUSEFS_CORE_FILE_ACCESS_H

/*
 * The permission checks that the kernel does not make. It lets any writer of a file set its user.* attributes, and needs no
 * search permission for those of a directory. With these checks an attribute and its file in .zk need the same right.
 *
 * The kernel also checks a path's directories before the daemon sees the open, perhaps against a mode that another host has
 * changed since. So an open first reads the directories that have no watch. If one has just changed, each thread that it may
 * exclude gets ESTALE once, and the kernel walks the path again. The daemon cannot refuse by itself: it does not know the caller's
 * supplementary groups, or where the walk began.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/proto/metadata.h"

struct core;
struct inode;
struct request;

/* Returns 0, or EPERM if the option posix reserves the ACL and the kind of a znode with this metadata for another user. */
int access_check_owner(const struct request *r, struct metadata stored);

/* Returns 0, or why the caller may not read (S_IROTH) or write (S_IWOTH) the directory's data although the kernel allows it. */
int access_check_data(const struct request *r, const struct inode *dir, unsigned wanted);

/* Returns the next directory above the inode whose mode must be read before this caller opens it; NULL: none. */
struct inode *access_find_unread_dir(const struct request *r, const struct inode *inode);

/* Whether the open must fail with ESTALE, because the kernel may have checked a directory's outdated mode. */
bool access_must_walk_again(const struct request *r, const struct inode *inode);

#endif
