/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_POSIX_H
#define FUSEFS_CORE_FILE_POSIX_H

/* The rules of the option posix: which mode and owner a file shows, and which a new one gets. See docs/dev/metadata.md. */
#include <stdbool.h>
#include <sys/types.h>

#include "common/proto/metadata.h"

struct ACL_vector;
struct buf;
struct core;
struct inode;
struct op;
struct request;

/* Returns the valid metadata that stands for the stored one. Without any, that is the mount's default; what is unknown or invalid
 * belongs to root and has mode 0. */
struct metadata posix_effective(const struct core *core, struct metadata stored, bool is_dir);
/* Returns that of a znode or in-memory file. Without the option it is always the default. */
struct metadata posix_shown(const struct core *core, const struct inode *inode);

/* Returns the S_IFMT bits of a znode that is no directory. */
mode_t posix_file_type(const struct metadata *m);

/* Whether two files with this stored metadata look the same on this mount. */
bool posix_is_equivalent(const struct core *core, struct metadata a, struct metadata b);

/* Returns the metadata of what op creates in dir; METADATA_NONE without the option. */
struct metadata posix_for_new(struct core *core, const struct op *op, const struct inode *dir);

/* Warns once if other users can read a file because the mount ignores this mode. */
void posix_note_ignored(struct core *core, const char *path, const char *name, unsigned mode);

/* Whether the mode grants this user the wanted S_IRWXO bits, whatever the user's supplementary
 * groups are. */
bool posix_surely_grants(struct metadata m, uid_t uid, gid_t gid, unsigned wanted);

/* Whether the kernel may have allowed this open by an outdated mode. It must then fail with ESTALE, and the kernel repeats it.
 * count is the inode's notify_count. */
bool posix_must_retry_open(const struct request *r, struct inode *inode, int flags, unsigned count);
/* Notes that a reply to the kernel has the inode's attributes. */
void posix_note_attributes_sent(struct inode *inode);
/* Notes that the reply to a SETATTR has them. */
void posix_note_attributes_set(struct inode *inode);
/* Notes that a RENAME of this inode, which may be NULL, has just arrived. */
void posix_note_rename(struct inode *source);

/* Returns the set-uid and set-gid bits that a chown or an unprivileged write clears from a file of this mode. */
unsigned posix_privilege_bits(unsigned mode);

/* Like acl_print. With the option it omits the metadata, which only chmod and chown change. */
int posix_print_acl(const struct core *core, const struct ACL_vector *acl, struct buf *out);

#endif
