/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/draft.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/try_alloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/value.h"

static void end_doubt(struct draft *draft)
{
    value_unref(draft->doubt.sent);
    draft->doubt = (struct draft_doubt){ .len = 0 };
}

void draft_fini(struct draft *draft)
{
    end_doubt(draft);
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
    draft->len = 0;
    end_doubt(draft);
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
        draft->doubt.first_len = len < draft->doubt.first_len ? len : draft->doubt.first_len;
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
        end_doubt(draft);
        memmove(draft->data, draft->data + len, draft->len);
        dirty_range_add(&draft->unsaved, 0, draft->len);
    }
}

void draft_on_unknown(struct draft *draft, struct value *sent, size_t len, int64_t version)
{
    zk_assert(len <= draft->len && len <= sent->len);
    const struct draft_doubt old = draft->doubt;
    bool is_again = old.len > 0 && old.at == sent->len - len;
    draft->doubt = (struct draft_doubt){
        .at = sent->len - len,
        .len = is_again && old.len > len ? old.len : len,
        .first_len = is_again && old.first_len < len ? old.first_len : len,
        .version = version,
        .sent = value_ref(sent),
    };
    value_unref(old.sent);
}

void draft_on_applied(struct draft *draft, size_t len)
{
    draft->base = DRAFT_APPENDS;
    /* The bytes of a failed write may have been taken back since. */
    draft_consume(draft, len <= draft->doubt.len ? len : draft->doubt.first_len);
    draft->is_dirty = draft->len > 0;
}

void draft_on_missing(struct draft *draft, const struct value *stored)
{
    if (draft->doubt.version >= 0 && stored->version >= draft->doubt.version) {
        end_doubt(draft);
    }
}

/* Returns the length of the longest end of the extended value with which `stored` begins. Hashes
 * keep the search linear, even in a log of identical lines. */
static size_t find_rest(const struct draft_doubt *doubt, const struct value *stored)
{
    const uint64_t factor = 0x100000001b3;
    const char *end = doubt->sent->bytes + doubt->at;
    uint64_t head = 0, tail = 0, power = 1;
    size_t rest = 0;
    for (size_t len = 1; len <= doubt->at && len <= stored->len; len++, power *= factor) {
        head = head * factor + (uint8_t)stored->bytes[len - 1];
        tail += (uint8_t) * (end - len) * power;
        rest = head == tail ? len : rest;
    }
    return memcmp(stored->bytes, end - rest, rest) == 0 ? rest : 0;
}

/* Returns how many of the bytes in doubt `stored` has at this offset, or 0. */
static size_t find_at(const struct draft *draft, const struct value *stored, size_t at)
{
    const size_t lens[] = { draft->doubt.len, draft->doubt.first_len };
    for (size_t i = 0; i < 2 && at <= stored->len; i++) {
        if (lens[i] <= stored->len - at && memcmp(stored->bytes + at, draft->data, lens[i]) == 0) {
            return lens[i];
        }
    }
    return 0;
}

static size_t find_appended(const struct draft *draft, const struct value *stored)
{
    const struct draft_doubt *doubt = &draft->doubt;
    size_t rest = doubt->sent ? find_rest(doubt, stored) : doubt->at;
    size_t len = find_at(draft, stored, doubt->at);
    if (stored->version == doubt->version && !MUTANT(LONGER)) {
        return rest == doubt->at && stored->len == rest + len ? len : 0;
    }
    return len > 0 || MUTANT(TRIMMED) ? len : find_at(draft, stored, rest);
}

void draft_resolve(struct draft *draft, const struct value *stored)
{
    size_t len = draft->doubt.len > 0 ? find_appended(draft, stored) : 0;
    if (len > 0) {
        draft_on_applied(draft, len);
    } else {
        draft_on_missing(draft, stored);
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
