/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ACCESS_H
#define FUSEFS_CORE_FILE_ACCESS_H

/*
 * This module makes the permission checks that the kernel does not make. The kernel lets any user
 * who may write a file set the file's user.* attributes, and it does not require search permission
 * for the attributes of a directory. With the checks in this module, an extended attribute and the
 * corresponding file in .zk require the same permission.
 *
 * The kernel also checks the directories of a path before the daemon sees the open, possibly
 * against a cached mode that another host has changed since. An open therefore first reads the
 * directories that have no watch. If a directory's mode has just changed, each thread that the new
 * mode may exclude gets ESTALE once, which makes the kernel walk the path again. The daemon cannot
 * deny access by itself, because it knows neither the caller's supplementary groups nor the
 * directory in which the path walk began.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/proto/metadata.h"

struct core;
struct inode;
struct request;

/* Checks whether the caller may change the ACL or the kind of a znode that has this metadata.
 * Returns 0, or EPERM if the option posix is set and the caller is neither the owner nor root. */
int access_check_owner(const struct request *r, struct metadata stored);

/* Checks whether the caller may read (S_IROTH) or write (S_IWOTH) the data of a directory's znode.
 * This adds the restrictions that the kernel's own permission check misses. Returns 0, EACCES or
 * EPERM. */
int access_check_data(const struct request *r, const struct inode *dir, unsigned wanted);

/* Returns the nearest ancestor directory of the inode whose mode must be read from the server
 * before this caller may open the inode. Returns NULL if there is no such directory. */
struct inode *access_find_unread_dir(const struct request *r, const struct inode *inode);

/* Returns true if the open must fail with ESTALE, because the kernel may have checked the path
 * against the outdated mode of a directory. */
bool access_must_walk_again(const struct request *r, const struct inode *inode);

#endif
