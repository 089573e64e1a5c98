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
 * deny access by itself, because it does not know the directory in which the path walk began.
 *
 * Once a file's own mode has changed, the kernel may check an open against the old one, so the
 * daemon checks each opener too. A descriptor that was opened earlier keeps its version, but gets
 * no later one while a private mode excludes its opener. That lets a save keep the file's znode.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/proto/metadata.h"

struct core;
struct handle;
struct inode;
struct request;

/* Checks whether the caller may change the ACL or the kind of a znode that has this metadata.
 * Returns 0, or EPERM if the mount enforces a stored owner, and the caller is neither that owner
 * nor root. */
int access_check_owner(const struct request *r, struct metadata stored);

/* Checks whether the caller may read (S_IROTH) or write (S_IWOTH) the data of a directory's znode.
 * This adds the restrictions that the kernel's own permission check misses. Returns 0, EACCES or
 * EPERM. */
int access_check_data(const struct request *r, const struct inode *dir, unsigned wanted);

enum access_verdict { ACCESS_ALLOWED, ACCESS_DENIED, ACCESS_UNDECIDED };

/* Checks a user other than root against a mode. `wanted` has S_IRWXO bits, and `found` is the
 * result of PROC_QUERY_ACCESS for the group of m. */
enum access_verdict access_judge(struct metadata m, uid_t uid, gid_t gid, unsigned wanted,
                                 int64_t found);
/* Records that the request's caller has opened the handle under the file's present mode. */
void access_note_opener(const struct request *r, struct handle *h);
/* Returns true if access_check_opener must precede the next read. */
bool access_must_check_opener(const struct handle *h);
/* `found` is the result of PROC_QUERY_ACCESS for the caller of the read r, and the file's group. */
void access_check_opener(const struct request *r, struct handle *h, int64_t found);
/* Returns false if a read at this offset would get a version from which its opener is shut out. */
bool access_may_read(struct handle *h, off_t offset);

/* Returns the nearest ancestor directory of the inode whose mode must be read from the server
 * before this caller may open the inode. Returns NULL if there is no such directory. */
struct inode *access_find_unread_dir(const struct request *r, const struct inode *inode);

/* Returns true if the open must fail with ESTALE, because the kernel may have checked the path
 * against the outdated mode of a directory. */
bool access_must_walk_again(const struct request *r, const struct inode *inode);

#endif
