/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/record.h"

#include <string.h>

#include "common/xalloc.h"
#include "client/base/acl_text.h"

enum {
    FIXED_BYTES = 80,     /* size of the parts mask, the Stat, the ACL count and the data length */
    ACL_ENTRY_BYTES = 12, /* size of an ACL entry, excluding the text of its scheme and id */
};

static void put_stat(struct buf *out, const struct Stat *s)
{
    put_long(out, s->czxid);
    put_long(out, s->mzxid);
    put_long(out, s->ctime);
    put_long(out, s->mtime);
    put_int(out, s->version);
    put_int(out, s->cversion);
    put_int(out, s->aversion);
    put_long(out, s->ephemeralOwner);
    put_int(out, s->dataLength);
    put_int(out, s->numChildren);
    put_long(out, s->pzxid);
}

static void read_stat(struct wire *w, struct Stat *s)
{
    s->czxid = wire_long(w);
    s->mzxid = wire_long(w);
    s->ctime = wire_long(w);
    s->mtime = wire_long(w);
    s->version = wire_int(w);
    s->cversion = wire_int(w);
    s->aversion = wire_int(w);
    s->ephemeralOwner = wire_long(w);
    s->dataLength = wire_int(w);
    s->numChildren = wire_int(w);
    s->pzxid = wire_long(w);
}

static struct slice slice_of_id(const char *text)
{
    return text ? slice_of_str(text) : SLICE_EMPTY;
}

bool record_encode(const struct record *r, struct buf *out)
{
    size_t bytes = FIXED_BYTES + slice_size(r->data);
    for (int i = 0; i < r->acl.count; i++) {
        const struct Id *id = &r->acl.data[i].id;
        bytes +=
            ACL_ENTRY_BYTES + slice_size(slice_of_id(id->scheme)) + slice_size(slice_of_id(id->id));
    }
    if (!buf_try_reserve(out, bytes)) {
        return false;
    }
    put_int(out, (int32_t)r->parts);
    put_stat(out, &r->stat);
    put_int(out, r->acl.count);
    for (int i = 0; i < r->acl.count; i++) {
        put_int(out, r->acl.data[i].perms);
        put_slice(out, slice_of_id(r->acl.data[i].id.scheme));
        put_slice(out, slice_of_id(r->acl.data[i].id.id));
    }
    put_slice(out, r->data);
    return true;
}

static char *read_text(struct wire *w)
{
    struct slice text = wire_slice(w);
    return xstrndup(text.len > 0 ? (const char *)text.data : "", slice_size(text));
}

bool record_decode(const void *bytes, size_t len, struct record *out)
{
    struct wire w;
    wire_init(&w, bytes, len);
    *out = (struct record){ .parts = (unsigned)wire_int(&w) };
    read_stat(&w, &out->stat);
    int32_t count = wire_int(&w);
    if (count < 0 || (size_t)count > wire_left(&w) / ACL_ENTRY_BYTES) {
        return false;
    }
    out->acl = (struct ACL_vector){ count, xcalloc((size_t)count + 1, sizeof(struct ACL)) };
    for (int i = 0; i < count; i++) {
        out->acl.data[i].perms = wire_int(&w);
        out->acl.data[i].id.scheme = read_text(&w);
        out->acl.data[i].id.id = read_text(&w);
    }
    out->data = wire_slice(&w);
    if (!wire_ok(&w) || wire_left(&w) > 0) {
        acl_free(&out->acl);
        return false;
    }
    return true;
}
