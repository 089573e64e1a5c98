/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_ACL_METADATA_H
#define CLIENT_BASE_ACL_METADATA_H

/*
 * Splits and combines the two parts of a znode's ACL: the entries that grant permissions (the
 * grants), and the entry that stores POSIX metadata such as the file mode
 * (common/proto/metadata.h). Entries that cannot be parsed are copied unchanged. The module does no
 * I/O.
 */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

#include "common/proto/metadata.h"

bool acl_entry_is_metadata(const struct ACL *entry);

/* Returns the POSIX metadata that the ACL stores. The result is METADATA_INVALID if the ACL has
 * more than one metadata entry. */
struct metadata acl_metadata(const struct ACL_vector *acl);

/* Returns true if the two ACLs have the same entries in the same order, apart from their metadata
 * entries. */
bool acl_has_same_grants(const struct ACL_vector *a, const struct ACL_vector *b);
/* Returns true if the two ACLs have the same metadata entries. The part of an id after the colon is
 * ignored, because a server may mask it. */
bool acl_has_same_metadata(const struct ACL_vector *a, const struct ACL_vector *b);

/* Replaces *out with an ACL that has the permission entries of `grants` and the metadata entries of
 * `metadata`. If `metadata` is NULL, the result has no metadata. out may point to one of the
 * inputs. Returns 0, or returns -ENOMEM and leaves *out unchanged. */
int acl_combine(const struct ACL_vector *grants, const struct ACL_vector *metadata,
                struct ACL_vector *out);
/* Works like acl_combine, but builds the metadata entry from m. The result has no such
 * entry unless m is valid. */
int acl_with_metadata(const struct ACL_vector *grants, const struct metadata *m,
                      struct ACL_vector *out);

#endif
