/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_ACL_H
#define CLI_EXPORT_ACL_H

/* The ACLs of exported znodes: building and comparing them, and those that a znode has during an import. Pure. */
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
bool export_acl_has_equal_metadata(struct vec a, struct vec b);
/* Whether world:anyone has all of perms. */
bool export_acl_grants_world(struct vec acl, int32_t perms);
bool export_acl_has_auth(struct vec acl);

/* The ACL between old and new while the data changes: it lets only those read whom both do. */
void export_acl_build_intersection(struct acl_builder *out, struct vec old, struct vec new);
/* The ACL of a parent whose own would keep the importing session from creating its children. It adds permissions for the
 * session's logins, or else for everybody, and an entry by which a later import knows that it must be replaced. */
void export_acl_build_temporary(struct acl_builder *out, struct vec acl, bool is_authenticated);
bool export_acl_is_temporary(struct vec acl);

#endif
