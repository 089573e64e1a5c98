/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/dir_summary.h"

#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

enum { LIFETIME_MS = 10000, READS_MAX = 2 };

void dir_summary_set(struct dir_summary *s, struct listing *names, unsigned subdirs, int64_t now_ms)
{
    struct listing *old = s->names;
    *s = (struct dir_summary){ listing_ref(names), now_ms, subdirs, s->reads + 1 };
    listing_unref(old);
}

void dir_summary_clear(struct dir_summary *s)
{
    listing_unref(s->names);
    *s = (struct dir_summary){ 0 };
}

bool dir_summary_is_recent(const struct dir_summary *s, int64_t now_ms)
{
    return s->names && now_ms - s->read_ms < LIFETIME_MS;
}

bool dir_summary_is_current(const struct inode *dir, int64_t now_ms)
{
    const struct dir_summary *s = &dir->dir.summary;
    return dir_summary_is_recent(s, now_ms) && s->names == dir->dir.listing &&
           cache_is_watched(dir);
}

bool dir_summary_is_exhausted(const struct dir_summary *s)
{
    return s->reads >= READS_MAX;
}
