/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/watch_gap.h"

#include <stdlib.h>

#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/tree/listing.h"

static struct watch_gap *find_open(const struct list *gaps)
{
    struct watch_gap *last =
        list_is_empty(gaps) ? NULL : list_entry(gaps->prev, struct watch_gap, link);
    return last && last->until_zxid == INT64_MAX ? last : NULL;
}

void watch_gap_open(struct list *gaps, struct listing *names, int64_t since_zxid)
{
    struct watch_gap *open = find_open(gaps);
    struct watch_gap *gap = xmalloc(sizeof(*gap));
    *gap = (struct watch_gap){ .names = listing_ref(names),
                               .since_zxid = open ? open->since_zxid : since_zxid,
                               .until_zxid = INT64_MAX,
                               .seen = try_calloc(names->count + 1, sizeof(*gap->seen)) };
    if (open) {
        watch_gap_free(open);
    }
    list_push_back(gaps, &gap->link);
}

struct watch_gap *watch_gap_close(struct list *gaps, int64_t until_zxid)
{
    struct watch_gap *gap = find_open(gaps);
    if (gap) {
        gap->until_zxid = until_zxid;
    }
    return gap;
}

static bool take(struct watch_gap *gap, const char *name, int64_t mzxid)
{
    if (mzxid <= gap->since_zxid || mzxid > gap->until_zxid || !listing_has(gap->names, name)) {
        return false;
    }
    if (!gap->seen) {
        /* There was no memory to track the reported changes. Reporting a change twice is better
         * than never reporting it. */
        return true;
    }
    int64_t *seen = &gap->seen[listing_index(gap->names, name)];
    bool is_new = mzxid > *seen;
    *seen = is_new ? mzxid : *seen;
    return is_new;
}

bool watch_gap_take(struct list *gaps, const char *name, int64_t mzxid)
{
    list_for_each (l, gaps) {
        if (take(list_entry(l, struct watch_gap, link), name, mzxid)) {
            return true;
        }
    }
    return false;
}

int64_t watch_gap_oldest(const struct list *gaps)
{
    return list_is_empty(gaps) ? 0 : list_entry(gaps->next, struct watch_gap, link)->since_zxid;
}

void watch_gap_free(struct watch_gap *gap)
{
    list_remove(&gap->link);
    listing_unref(gap->names);
    free(gap->seen);
    free(gap);
}

void watch_gap_free_all(struct list *gaps)
{
    list_for_each_safe (l, next, gaps) {
        watch_gap_free(list_entry(l, struct watch_gap, link));
    }
}
