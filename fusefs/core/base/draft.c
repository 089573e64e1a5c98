/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/draft.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/try_alloc.h"
#include "fusefs/core/base/value.h"

void draft_fini(struct draft *draft)
{
    free(draft->data);
}

bool draft_reserve(struct draft *draft, size_t cap)
{
    if (cap <= draft->cap) {
        return true;
    }
    char *data = try_realloc(draft->data, cap);
    if (!data) {
        return false;
    }
    draft->data = data;
    draft->cap = cap;
    return true;
}

void draft_reset(struct draft *draft, enum draft_base base)
{
    draft->base = base;
    draft->len = draft->doubt.len = 0;
    draft->is_dirty = false;
}

void draft_make_whole(struct draft *draft, enum draft_base base, const char *bytes, size_t len)
{
    zk_assert(!draft_is_whole(draft));
    zk_assert(draft->len + len <= draft->cap);
    draft->base = base;
    if (len > 0) {
        memmove(draft->data + len, draft->data, draft->len);
        memcpy(draft->data, bytes, len);
        draft->len += len;
        dirty_range_add(&draft->unsaved, 0, draft->len);
    }
}

void draft_make_appends(struct draft *draft, const char *stored, size_t len)
{
    if (draft_is_whole(draft) && !draft->error && len < draft->len &&
        memcmp(stored, draft->data, len) == 0) {
        draft->base = DRAFT_APPENDS;
        draft_consume(draft, len);
    }
}

void draft_resize(struct draft *draft, size_t len)
{
    zk_assert(draft->base != DRAFT_NONE);
    zk_assert(len <= draft->cap);
    if (len > draft->len) {
        memset(draft->data + draft->len, 0, len - draft->len);
        dirty_range_add(&draft->unsaved, draft->len, len);
    }
    if (len < draft->doubt.len) {
        draft->doubt.len = len;
    }
    draft->len = len;
    draft->is_dirty = draft_is_whole(draft) || len > 0;
}

void draft_write(struct draft *draft, size_t offset, const char *bytes, size_t len)
{
    zk_assert(draft->base != DRAFT_APPENDS || offset == draft->len);
    draft_resize(draft, offset + len > draft->len ? offset + len : draft->len);
    if (len > 0) {
        memcpy(draft->data + offset, bytes, len);
        dirty_range_add(&draft->unsaved, offset, offset + len);
    }
}

void draft_on_sent(struct draft *draft)
{
    draft->is_dirty = false;
}

/* Marks the draft (write buffer) as dirty again after a failed request, if there is still something
 * to store. Its bytes may have been discarded while the request was in flight; see orphan.h. */
void draft_on_refused(struct draft *draft)
{
    draft->is_dirty = draft_is_whole(draft) || draft->len > 0;
}

void draft_consume(struct draft *draft, size_t len)
{
    zk_assert(draft->base == DRAFT_APPENDS);
    zk_assert(len <= draft->len);
    if (len > 0) {
        draft->len -= len;
        draft->doubt.len = 0;
        memmove(draft->data, draft->data + len, draft->len);
        dirty_range_add(&draft->unsaved, 0, draft->len);
    }
}

void draft_on_unknown(struct draft *draft, size_t at, size_t len)
{
    zk_assert(len <= draft->len);
    struct draft_doubt *doubt = &draft->doubt;
    if (doubt->len == 0 || doubt->at != at) {
        doubt->first_len = len;
    }
    doubt->at = at;
    doubt->len = len;
}

static bool is_stored(const struct draft *draft, size_t len, const struct value *stored)
{
    size_t at = draft->doubt.at;
    return len > 0 && len <= draft->doubt.len && at <= stored->len && len <= stored->len - at &&
           memcmp(stored->bytes + at, draft->data, len) == 0;
}

void draft_resolve(struct draft *draft, const struct value *stored)
{
    size_t len = draft->doubt.len;
    if (!is_stored(draft, len, stored)) {
        len = draft->doubt.first_len;
    }
    if (is_stored(draft, len, stored)) {
        draft->base = DRAFT_APPENDS;
        draft_consume(draft, len);
        draft->is_dirty = draft->len > 0;
    }
}

struct value *draft_value_after(const struct draft *draft, size_t len, const struct value *stored,
                                size_t kept)
{
    zk_assert(len <= draft->len);
    struct value *value = value_alloc(kept + len);
    if (value && kept > 0) {
        memcpy(value->bytes, stored->bytes + stored->len - kept, kept);
    }
    if (value) {
        memcpy(value->bytes + kept, draft_bytes(draft), len);
    }
    return value;
}

struct value *draft_value(const struct draft *draft, size_t len, const struct value *stored)
{
    size_t kept = draft->base == DRAFT_APPENDS && stored ? stored->len : 0;
    return draft_value_after(draft, len, stored, kept);
}

size_t draft_lines_len(const struct draft *draft)
{
    if (draft->len == 0 || draft->error) {
        return 0;
    }
    const char *last = memrchr(draft->data, '\n', draft->len);
    return last ? (size_t)(last - draft->data) + 1 : 0;
}
