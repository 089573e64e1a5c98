/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/truncation.h"

#include "fusefs/core/base/value.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/tree/inode.h"

bool truncation_can_be_based(const struct inode *inode)
{
    return inode->kind == INODE_FILE && !inode->dead &&
           (!inode->perms_known || (inode->perms & ZOO_PERM_READ));
}

void truncation_set_base(struct handle *h)
{
    if (h->draft.base == DRAFT_REPLACES && truncation_can_be_based(h->inode) && h->node->value) {
        handle_advance(h);
        h->writer.has_base = true;
    }
}

bool truncation_is_based(const struct handle *h)
{
    return h->writer.has_base && h->value && h->draft.base == DRAFT_REPLACES &&
           (h->writer.appends || h->draft.len == 0);
}

static bool ends_in_line(const struct value *v)
{
    return v->len == 0 || v->bytes[v->len - 1] == '\n';
}

/* Returns true if `now` has the bytes of the base, as after a touch, or has been appended to it. A
 * longer value can also be a rewrite, as when "10" replaces "1", so only a whole line is evidence
 * of an append. */
static bool continues_base(const struct value *base, const struct value *now)
{
    return value_is_prefix(base, now) &&
           (now->len == base->len || ends_in_line(base->len > 0 ? base : now));
}

size_t truncation_removes(const struct handle *h, const struct value *now)
{
    if (!truncation_is_based(h)) {
        return now->len;
    }
    if (continues_base(h->value, now)) {
        return h->value->len;
    }
    return h->draft.len > 0 ? now->len : 0;
}

bool truncation_is_obsolete(const struct handle *h, const struct value *now)
{
    return truncation_is_based(h) && h->draft.len == 0 && now->mzxid != h->value->mzxid &&
           truncation_removes(h, now) == 0;
}

void truncation_end(struct handle *h)
{
    handle_drop_truncation(h);
    if (h->writer.appends) {
        handle_drop_draft(h);
    }
}

void truncation_resolve(struct handle *h, const struct value *now)
{
    const struct draft_doubt *doubt = &h->draft.doubt;
    /* The old contents may have the same bytes there, as when a log begins with a banner. */
    bool is_old = doubt->at + doubt->first_len <= h->value->len && value_is_prefix(h->value, now);
    if (!is_old) {
        draft_resolve(&h->draft, now);
    }
}
