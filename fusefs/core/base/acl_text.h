/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_ACL_TEXT_H
#define FUSEFS_CORE_BASE_ACL_TEXT_H

/*
 * ACLs as text: a line `scheme:id:perms` for each entry, perms of the letters c d r w a, as zkCli has them.
 * The scheme ends at the first colon and the perms begin after the last, so an id may have colons itself
 * (digest, IPv6). Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <zookeeper/zookeeper.h>

struct buf;

/* Appends the lines; NULL is an empty ACL. 0 or -ENOMEM. */
int acl_print(const struct ACL_vector *acl, struct buf *out);
/* Reads an ACL from its text, passing empty lines over; the caller calls acl_free. Returns 0, -ENOMEM, or -EINVAL: no
 * entry, a line that is none, an unknown letter, a null byte. */
int acl_parse(const char *text, size_t len, struct ACL_vector *out);
void acl_free(struct ACL_vector *acl);
/* Returns the ACL for a new owner, and leaves an empty one in its place. */
struct ACL_vector acl_take(struct ACL_vector *acl);
/* Makes a deep copy; 0 or -ENOMEM. */
int acl_copy(const struct ACL_vector *acl, struct ACL_vector *out);
/* Whether both have the same entries in the same order. */
bool acl_is_equal(const struct ACL_vector *a, const struct ACL_vector *b);

#endif
