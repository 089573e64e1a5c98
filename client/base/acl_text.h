/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_ACL_TEXT_H
#define CLIENT_BASE_ACL_TEXT_H

/*
 * Converts between libzookeeper's ACLs and text, whose syntax is in common/proto/acl_reader.h. Pure.
 *
 * Servers accept ids that this syntax cannot express, such as one with a line break, or a digest
 * that looks like a password. Such an entry is written as `SCHEME.escaped:ID:PERMS`, with %NN for
 * each byte of ID that is no letter or digit.
 */
#include <stddef.h>
#include <zookeeper/zookeeper.h>

struct buf;

/* Appends a line `scheme:id:perms` for each entry; NULL is an empty ACL. 0 or -ENOMEM. */
int acl_print(const struct ACL_vector *acl, struct buf *out);
/* The caller calls acl_free. Returns 0, -ENOMEM, or -EINVAL, whose cause acl_find_fault returns. */
int acl_parse(const char *text, size_t len, struct ACL_vector *out);
void acl_free(struct ACL_vector *acl);
/* Returns the ACL for a new owner, and leaves an empty one in its place. */
struct ACL_vector acl_take(struct ACL_vector *acl);
/* Makes a deep copy; 0 or -ENOMEM. */
int acl_copy(const struct ACL_vector *acl, struct ACL_vector *out);

#endif
