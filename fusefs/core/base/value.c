/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/value.h"

#include <stdlib.h>
#include <string.h>

#include "common/try_alloc.h"

struct value *value_alloc(size_t len)
{
    struct value *v = try_malloc(sizeof(*v) + len);
    if (v) {
        *v = (struct value){ .refs = 1, .len = len };
    }
    return v;
}

struct value *value_new(const void *data, size_t len, int64_t mzxid, int32_t version)
{
    struct value *v = value_alloc(len);
    if (!v) {
        return NULL;
    }
    v->mzxid = mzxid;
    v->version = version;
    if (len > 0) {
        memcpy(v->bytes, data, len);
    }
    return v;
}

struct value *value_ref(struct value *v)
{
    v->refs++;
    return v;
}

void value_unref(struct value *v)
{
    if (v && --v->refs == 0) {
        free(v);
    }
}

bool value_is_prefix(const struct value *v, const struct value *longer)
{
    return v->len <= longer->len && memcmp(v->bytes, longer->bytes, v->len) == 0;
}
