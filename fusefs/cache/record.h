/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_RECORD_H
#define FUSEFS_CACHE_RECORD_H

/* Defines the record that the disk cache stores for each znode, and encodes and decodes it.
 * docs/dev/disk-cache.md describes the format. This module performs no I/O. */
#include <stdbool.h>
#include <stddef.h>

#include <zookeeper/zookeeper.h>

#include "common/proto/wire.h"

/* Bits for record.parts, which says what the mount's identity may read of a znode. A cleared bit
 * means that the ensemble refused the read with NOAUTH. */
enum { RECORD_STAT = 1, RECORD_DATA = 2, RECORD_ACL = 4 };

struct record {
    unsigned parts;
    struct Stat stat;
    struct ACL_vector acl;
    struct slice data;
};

/* Appends the encoded record to out. Returns false if memory runs out. */
bool record_encode(const struct record *r, struct buf *out);

/* Decodes a record, and returns false if the bytes are malformed. On success, out->data points into
 * bytes, and the caller must free out->acl with acl_free. */
bool record_decode(const void *bytes, size_t len, struct record *out);

#endif
