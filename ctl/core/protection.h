/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_PROTECTION_H
#define CTL_CORE_PROTECTION_H

/* Compares who may read a file or search a directory. A comparison that cannot be decided is false. Pure. */
#include <stdbool.h>
#include <sys/types.h>

struct protection {
    mode_t mode; /* with the file type */
    uid_t user;
    gid_t group;
    char *acl;         /* the text of user.zk.acl; owned */
    bool has_metadata; /* the ACL shows the stored mode and owner */
};

/* A mount without -o posix shows the stored mode and owner only as an entry of the ACL. Sets the other members from that entry. */
void protection_apply_metadata(struct protection *p);
/* Whether the server has hidden a digest of the ACL, which therefore cannot be copied. */
bool protection_is_masked(const struct protection *p);
/* Returns whether the ACL restricts nobody, and stores no mode. */
bool protection_is_open(const struct protection *p);
/* Returns the text of an ACL without the entry that stores a mode. The caller frees the result. */
char *protection_copy_grants(const char *acl);
/* Whether the ACL of limit admits every reader that the ACL of p admits. */
bool protection_acl_is_within(const struct protection *p, const struct protection *limit);
/* The same for modes. The caller is a user whom limit is known to admit. */
bool protection_mode_is_within(const struct protection *p, const struct protection *limit,
                               uid_t caller);
/* Returns whether a mode lets the group or other users read, although the limit does not. */
bool protection_is_more_readable(mode_t mode, mode_t limit);

#endif
