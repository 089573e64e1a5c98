/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_WRITE_OPS_H
#define SERVER_CORE_WRITE_OPS_H

/* The records of writes, read without carrying anything out. Pure. */
#include <stdbool.h>

#include "common/proto/opcode.h"
#include "common/proto/records.h"

/* Reads the record of any of the four creates; ttl_ms is -1 where it has none. False if it is broken. */
bool create_op_decode(int32_t type, struct wire *w, struct create_ttl_request *out);
/* Steps over the record of one op of a multi; false: no such op, or it is broken. */
bool multi_op_skip(int32_t type, struct wire *w);
/* Whether the whole body is a list of known write ops. An unknown or broken one fails the request. */
bool multi_is_well_formed(struct slice body);
/* Whether the body of a request of this type can be read. True for types that are no write of a client. */
bool write_is_well_formed(int32_t type, struct slice body);
/* Replaces each ACL that is null, in the well-formed multi behind offset from, by an empty one: either is refused. */
void multi_fill_null_acls(struct buf *b, size_t from);
static inline bool create_flags_are_ephemeral(int32_t flags)
{
    return flags == CREATE_EPHEMERAL || flags == CREATE_EPHEMERAL_SEQUENTIAL;
}
/* Whether the request makes an ephemeral, itself or in one op of a multi, as far as it can be read. */
bool request_makes_ephemeral(int32_t type, struct slice body);

#endif
