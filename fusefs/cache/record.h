/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_RECORD_H
#define FUSEFS_CACHE_RECORD_H

/* One znode of the disk cache, and its encoding (docs/dev/disk-cache.md). Pure. */
#include <stdbool.h>
#include <stddef.h>

#include <zookeeper/zookeeper.h>

#include "common/proto/wire.h"

/* The parts that the ensemble lets this identity read. The others were refused with NOAUTH. */
enum { RECORD_STAT = 1, RECORD_DATA = 2, RECORD_ACL = 4 };

struct record {
    unsigned parts;
    struct Stat stat;
    struct ACL_vector acl;
    struct slice data;
};

/* Appends the encoding. False without memory. */
bool record_encode(const struct record *r, struct buf *out);

/* out->data points into bytes, and the caller passes out->acl to acl_free. False if the bytes are no record. */
bool record_decode(const void *bytes, size_t len, struct record *out);

#endif
