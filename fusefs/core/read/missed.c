/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/missed.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

/* Names that are asked about at a time, and the pause behind them: a thousand mounts may have come back together. */
enum { AT_ONCE = 100, PAUSE_MS = 50 };

/* Goes through one directory. */
struct search {
    struct core *core;
    struct inode *dir;     /* referenced */
    struct listing *names; /* counted */
    size_t next;           /* of these */
    size_t asked;          /* and not answered */
    int64_t since_zxid, until_zxid;
};

struct question {
    struct search *search;
    const char *name;
};

void missed_note(struct core *core, struct inode *dir)
{
    if (dir->told_zxid == 0) {
        dir->told_zxid = core->told_zxid;
    }
}

/* What was made meanwhile is found by its name. */
static bool is_missed(const struct search *s, const struct Stat *stat)
{
    return stat->mzxid > s->since_zxid && stat->mzxid <= s->until_zxid &&
           stat->czxid <= s->since_zxid;
}

static void ask_some(void *arg, bool is_due);

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct question *q = arg;
    struct search *s = q->search;
    if (result->rc == ZOK && is_missed(s, result->stat)) {
        cache_note_changed(&s->core->cache, s->dir, q->name);
    }
    free(q);
    if (--s->asked == 0) {
        ask_wake(s->core, PAUSE_MS, ask_some, s);
    }
}

static void ask_some(void *arg, bool is_due)
{
    struct search *s = arg;
    if (!is_due || s->next == s->names->count || s->dir->dead) {
        listing_unref(s->names);
        core_unref(s->core, s->dir);
        free(s);
        return;
    }
    for (; s->asked < AT_ONCE && s->next < s->names->count; s->asked++) {
        struct question *q = xmalloc(sizeof(*q));
        *q = (struct question){ s, s->names->names[s->next++] };
        char *path = name_join(s->dir->path, q->name);
        ask_exists(s->core, path, ZKC_PATIENT | ZKC_MANY, on_stat, q);
        free(path);
    }
}

void missed_search(struct core *core, struct inode *dir)
{
    int64_t since_zxid = dir->told_zxid;
    dir->told_zxid = 0;
    if (since_zxid > 0 && core->session.heard_zxid > since_zxid && dir->listing) {
        struct search *s = xmalloc(sizeof(*s));
        *s = (struct search){ .core = core,
                              .dir = inode_ref(dir),
                              .names = listing_ref(dir->listing),
                              .since_zxid = since_zxid,
                              .until_zxid = core->session.heard_zxid };
        ask_some(s, true);
    }
}
