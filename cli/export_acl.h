/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_ACL_H
#define CLI_EXPORT_ACL_H

/* The ACLs of exported znodes: building and comparing them, and those that a znode has during an import. Pure. */
#include "common/proto/metadata.h"
#include "common/proto/records.h"

struct acl_builder {
    struct buf raw; /* the caller calls buf_fini */
    int32_t count;
};

void acl_builder_reset(struct acl_builder *b);
/* Normalizes the entry as an export does. */
void acl_builder_add(struct acl_builder *b, struct acl entry);
/* Adds the metadata entries of acl, or all others. */
void acl_builder_add_all(struct acl_builder *b, struct vec acl, bool is_metadata);
/* Valid until the builder changes. */
struct vec acl_builder_vec(const struct acl_builder *b);

/* Whether both have the same entries, in any order. A masked id equals each id of that user. */
bool export_acl_is_equal(struct vec a, struct vec b);
/* Whether b has every entry of a. */
bool export_acl_is_subset(struct vec a, struct vec b);
bool export_acl_has_equal_metadata(struct vec a, struct vec b);
/* The state is METADATA_NONE if the ACL has no metadata entry. */
struct metadata export_acl_find_metadata(struct vec acl);
/* Whether world:anyone has all of perms. */
bool export_acl_grants_world(struct vec acl, int32_t perms);
/* Whether acl lets a client without a login read, by an entry that neither a nor b has. */
bool export_acl_adds_anonymous_reader(struct vec acl, struct vec a, struct vec b);
bool export_acl_has_auth(struct vec acl);

/* Adds entries that grant only what both ACLs do; perhaps none. Returns whether that is less than old grants. */
bool acl_builder_add_common_access(struct acl_builder *b, struct vec old, struct vec new);
/* Adds a metadata entry that permits only what those of both ACLs do, unless neither has one. */
void acl_builder_add_common_metadata(struct acl_builder *b, struct vec old, struct vec new);
/* Adds the entries of acl that grant every permission. */
void acl_builder_add_owners(struct acl_builder *b, struct vec acl);

/* An entry that grants nothing, and tells a later import that the ACL is temporary. */
enum import_mark {
    IMPORT_MARK_NONE,
    IMPORT_MARK_CREATED, /* the import has created the znode, and so its children too */
    IMPORT_MARK_UPDATED,
};

/* Adds the mark, and every permission for the logins of the session. */
void acl_builder_add_temporary(struct acl_builder *b, enum import_mark mark);
enum import_mark export_acl_find_mark(struct vec acl);

#endif
