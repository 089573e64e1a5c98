/* SPDX-License-Identifier: Apache-2.0 */
#include "server/tree/origin.h"

#include "common/buf.h"

/* The hash function is FNV-1a. The hash is stored on disk, so it must not depend on the build or on
 * the byte order. */
void origin_add(struct origin *o, int64_t zxid, int64_t time_ms, struct slice name)
{
    struct buf bytes = BUF_EMPTY;
    uint64_t hash = 0xcbf29ce484222325;
    put_long(&bytes, zxid);
    put_long(&bytes, time_ms);
    buf_append(&bytes, name.data, slice_size(name));
    for (size_t i = 0; i < bytes.len; i++) {
        hash = (hash ^ bytes.data[i]) * 0x100000001b3;
    }
    buf_fini(&bytes);
    o->zxid = zxid;
    o->hash += hash;
}
