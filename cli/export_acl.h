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
/* Appends entries of acl to the builder. If is_metadata is true, appends only the entries that
 * store POSIX metadata (mode, owner and file type). Otherwise appends all the other entries. */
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
/* Returns true if `acl` would let an unauthenticated client read a znode, although neither of the
 * ACLs `a` and `b` lets that client read. Such a client is admitted by a world or ip entry. */
bool export_acl_adds_anonymous_reader(struct vec acl, struct vec a, struct vec b);
bool export_acl_has_auth(struct vec acl);

/* Appends entries that grant only the permissions that the old and the new ACL have in common.
 * Appends nothing if there are no such permissions. Returns true if the result grants less than the
 * old ACL does. */
bool acl_builder_add_common_access(struct acl_builder *b, struct vec old, struct vec new);
/* Appends the ACL entry that stores POSIX metadata (mode, owner and file type). The new entry
 * permits only the access that the metadata in both `old` and `new` permits. Appends nothing if
 * neither ACL has such an entry. */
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

/* Appends the two entries that an import adds to a temporary ACL. The first grants all permissions
 * to the identities with which this session has authenticated. The second marks the ACL as
 * temporary. */
void acl_builder_add_temporary(struct acl_builder *b, enum import_mark mark);
enum import_mark export_acl_find_mark(struct vec acl);

#endif
