/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/posix_acl.h"

#include <endian.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

mode_t posix_acl_limit_group(char *acl, size_t len, mode_t mode)
{
    struct posix_acl_xattr_entry entry;
    for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(entry) <= len;
         at += sizeof(entry)) {
        memcpy(&entry, acl + at, sizeof(entry));
        if (le16toh(entry.e_tag) == ACL_GROUP_OBJ) {
            entry.e_perm &= htole16((uint16_t)((mode & S_IRWXG) >> 3));
            memcpy(acl + at, &entry, sizeof(entry));
            mode &= ~(mode_t)S_IRWXG | (mode_t)le16toh(entry.e_perm) << 3;
        }
    }
    return mode;
}

mode_t posix_acl_strip_mask(const char *path, mode_t mode)
{
    char acl[XATTR_SIZE_MAX];
    ssize_t len = getxattr(path, POSIX_ACL_ATTRIBUTE, acl, sizeof(acl));
    return len > 0 ? posix_acl_limit_group(acl, (size_t)len, mode) : mode;
}

mode_t posix_acl_strip_mask_of_fd(int fd, mode_t mode)
{
    char acl[XATTR_SIZE_MAX];
    ssize_t len = fgetxattr(fd, POSIX_ACL_ATTRIBUTE, acl, sizeof(acl));
    return len > 0 ? posix_acl_limit_group(acl, (size_t)len, mode) : mode;
}
