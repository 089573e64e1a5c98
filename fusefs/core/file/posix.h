/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_POSIX_H
#define FUSEFS_CORE_FILE_POSIX_H

/* This module implements the mount option posix. It decides which mode and owner an existing file
 * shows, and which mode and owner a new file gets. See docs/dev/metadata.md. */
#include <stdbool.h>
#include <sys/types.h>

#include "common/proto/metadata.h"

struct ACL_vector;
struct buf;
struct core;
struct inode;
struct op;
struct request;

/* Returns the mode, owner and type that the mount shows for this stored metadata. A znode without
 * metadata gets the mount's defaults. A znode whose metadata is unknown or invalid belongs to root
 * and has mode 0. */
struct metadata posix_effective(const struct core *core, struct metadata stored, bool is_dir);
/* Returns the mode, owner and type that the mount shows for a znode or an in-memory file. Without
 * the option posix, the result is always the mount's default. */
struct metadata posix_shown(const struct core *core, const struct inode *inode);

/* Returns the S_IFMT bits for a znode that is not a directory. */
mode_t posix_file_type(const struct metadata *m);

/* Returns true if files with the stored metadata a and b have the same mode, owner and type on this
 * mount. */
bool posix_is_equivalent(const struct core *core, struct metadata a, struct metadata b);

/* Returns the metadata for the file or directory that op creates in dir. Without the option posix,
 * the result has the state METADATA_NONE. */
struct metadata posix_for_new(struct core *core, const struct op *op, const struct inode *dir);

/* Logs a warning if other users can read a file only because the mount ignores the requested mode.
 * No chmod may follow; for a mode that can still change, see ignored_modes.h. */
void posix_note_ignored(struct core *core, const char *path, const char *name, unsigned mode);

/* Returns true if the mode grants this user the wanted permissions (given as S_IRWXO bits),
 * whatever the user's supplementary groups are. Root is treated like any other user. */
bool posix_surely_grants(struct metadata m, uid_t uid, gid_t gid, unsigned wanted);

/* Returns true if the kernel may have allowed this open because it has cached an outdated mode. The
 * open must then fail with ESTALE, which makes the kernel repeat it. `count` is the result of
 * notify_count for the inode. */
bool posix_must_retry_open(const struct request *r, struct inode *inode, int flags, unsigned count);
/* Returns true if a daemon that takes over must assume that the kernel has an outdated mode of the
 * file. It then starts with KERNEL_MODE_INHERITED. */
bool posix_passes_doubt_on(const struct inode *inode);
/* Returns true if this open will have to be repeated because the previous daemon doubted the
 * kernel's mode. The invalidations that follow a takeover should be sent before that, since the
 * repeated open would fail too if it overlapped one of them. */
bool posix_inherits_retry(const struct request *r, const struct inode *inode, int flags);
/* Records that a reply to the kernel contains the inode's attributes. */
void posix_note_attributes_sent(struct inode *inode);
/* Records that the reply to a SETATTR request contains the inode's attributes. */
void posix_note_attributes_set(struct inode *inode);
/* Records that a RENAME request for this inode has just arrived. `source` may be NULL. */
void posix_note_rename(struct inode *source);

/* Returns the set-uid and set-gid bits that a chown or an unprivileged write clears from a file of
 * this mode. */
unsigned posix_privilege_bits(unsigned mode);

/* Prints the ACL like acl_print. With the option posix, omits the entry that holds the mode and
 * owner, because only chmod and chown may change that entry. */
int posix_print_acl(const struct core *core, const struct ACL_vector *acl, struct buf *out);

#endif
