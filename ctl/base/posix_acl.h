/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_POSIX_ACL_H
#define CTL_BASE_POSIX_ACL_H

/* Reads and edits the POSIX ACLs of local files. The group bits in the mode of such a file are the
 * ACL's mask, and the owning group has an entry of its own. */
#include <stddef.h>
#include <sys/types.h>

#define POSIX_ACL_ATTRIBUTE "system.posix_acl_access"

/* Limits the owning group's entry in an attribute's value to the group permissions of `mode`.
 * Returns `mode` without the group permissions that this entry lacks. */
mode_t posix_acl_limit_group(char *acl, size_t len, mode_t mode);

/* These functions return a file's mode without the group permissions that only named users and
 * groups have. */
mode_t posix_acl_strip_mask(const char *path, mode_t mode);
mode_t posix_acl_strip_mask_of_fd(int fd, mode_t mode);

#endif
