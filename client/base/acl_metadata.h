/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_ACL_METADATA_H
#define CLIENT_BASE_ACL_METADATA_H

/*
 * Separates the two parts of an ACL: its grants, and its metadata entry (common/proto/metadata.h). Entries that do not parse
 * are copied unchanged. Pure.
 */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

#include "common/proto/metadata.h"

bool acl_entry_is_metadata(const struct ACL *entry);

/* Returns the ACL's metadata, which is invalid if it has several entries. */
struct metadata acl_metadata(const struct ACL_vector *acl);

/* Whether both have the same grants in the same order. */
bool acl_has_same_grants(const struct ACL_vector *a, const struct ACL_vector *b);
/* Whether both have the same metadata entries, masked or not. */
bool acl_has_same_metadata(const struct ACL_vector *a, const struct ACL_vector *b);

/* Replaces *out, which may be one of the arguments, by the grants of one ACL and the metadata of another; NULL has none.
 * Returns 0, or -ENOMEM and changes nothing. */
int acl_combine(const struct ACL_vector *grants, const struct ACL_vector *metadata,
                struct ACL_vector *out);
/* Does the same with valid metadata. */
int acl_with_metadata(const struct ACL_vector *grants, const struct metadata *m,
                      struct ACL_vector *out);

#endif
