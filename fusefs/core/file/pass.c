/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/pass.h"

static bool is_beginning(const struct pass *p, int64_t now_ms)
{
    return !p->has_read && !p->is_outdated && now_ms - p->opened_ms < PASS_OPEN_MS;
}

bool pass_goes_on(const struct pass *p, size_t offset, int64_t now_ms)
{
    return is_beginning(p, now_ms) || (offset > 0 && p->has_read && !p->is_over);
}

bool pass_keeps_size(const struct pass *p, size_t offset, size_t len, int64_t now_ms)
{
    return is_beginning(p, now_ms) || (offset < len && pass_goes_on(p, offset, now_ms));
}

bool pass_is_sequential(const struct pass *p, size_t offset)
{
    return (offset > p->from && offset <= p->to) || pass_repeats_end(p, offset);
}

bool pass_repeats_end(const struct pass *p, size_t offset)
{
    return p->has_met_end && offset == p->to;
}

void pass_note_read(struct pass *p, size_t offset, size_t len)
{
    p->has_read = true;
    p->has_met_end = !p->is_over && offset == len && len > 0;
    p->is_over = offset >= len;
}

void pass_end(struct pass *p)
{
    p->is_over = true;
    p->has_met_end = false;
}
