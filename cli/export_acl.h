/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_ACL_H
#define CLI_EXPORT_ACL_H

/* Builds and compares the ACLs of exported znodes, including the temporary ACLs that a znode has
 * while it is being imported. This module is pure (it does no I/O). */
#include "common/proto/metadata.h"
#include "common/proto/records.h"

struct acl_builder {
    struct buf raw; /* the encoded entries; the caller frees them with buf_fini */
    int32_t count;
};

void acl_builder_reset(struct acl_builder *b);
/* Appends an entry to the ACL, after normalizing it with export_normalize_entry. */
void acl_builder_add(struct acl_builder *b, struct acl entry);
/* Appends some entries of acl: those that store POSIX metadata if is_metadata is true, and all
 * other entries if it is false. */
void acl_builder_add_all(struct acl_builder *b, struct vec acl, bool is_metadata);
/* Returns the ACL built so far. The result is valid until the builder changes. */
struct vec acl_builder_vec(const struct acl_builder *b);

/* Returns true if both ACLs have the same entries, in any order. A digest id whose password hash
 * the server has masked (user:x) matches every digest id of that user. */
bool export_acl_is_equal(struct vec a, struct vec b);
/* Returns true if the ACL b contains every entry of the ACL a. */
bool export_acl_is_subset(struct vec a, struct vec b);
bool export_acl_has_equal_metadata(struct vec a, struct vec b);
/* Returns the POSIX metadata that is stored in the ACL. The state of the result is METADATA_NONE if
 * the ACL has no metadata entry. */
struct metadata export_acl_find_metadata(struct vec acl);
/* Returns true if the ACL grants world:anyone all the permissions in perms. */
bool export_acl_grants_world(struct vec acl, int32_t perms);
/* Returns true if acl grants the read permission to unauthenticated clients (by a world or ip
 * entry) to which neither the ACL a nor the ACL b grants it. */
bool export_acl_adds_anonymous_reader(struct vec acl, struct vec a, struct vec b);
bool export_acl_has_auth(struct vec acl);

/* Appends entries that grant only the permissions that both the old and the new ACL grant, which
 * may be no entries at all. Returns true if these entries grant less than the old ACL does. */
bool acl_builder_add_common_access(struct acl_builder *b, struct vec old, struct vec new);
/* Appends a POSIX metadata entry that permits only what the metadata of both the old and the new
 * ACL permit. Appends nothing if neither ACL has a metadata entry. */
void acl_builder_add_common_metadata(struct acl_builder *b, struct vec old, struct vec new);
/* Appends each entry of acl that grants all permissions. */
void acl_builder_add_owners(struct acl_builder *b, struct vec acl);

/* An import marks a temporary ACL with an extra entry that grants nothing. If the import is
 * interrupted, this mark lets a later import recognize the ACL as temporary. */
enum import_mark {
    IMPORT_MARK_NONE,
    IMPORT_MARK_CREATED, /* the import created this znode, and therefore its children too */
    IMPORT_MARK_UPDATED,
};

/* Appends the two entries of a temporary ACL: one that grants all permissions to the session's
 * logins, and one that marks the ACL as temporary. */
void acl_builder_add_temporary(struct acl_builder *b, enum import_mark mark);
enum import_mark export_acl_find_mark(struct vec acl);

#endif
