/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_OPTIONS_ACL_OPTION_H
#define FUSEFS_OPTIONS_ACL_OPTION_H

/* Checks the mount option acl=, without asking a server. */
struct security;

/* Refuses an ACL that the ensemble would refuse at every creation, or that would publish a password
 * and admit no login. `acl` has one entry per line, and `s` has the mount's logins. Returns 0, or
 * -EINVAL with one line in *error, which the caller frees. */
int acl_option_check(const char *acl, const struct security *s, char **error);

#endif
