/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/rescan.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/watch_gap.h"

/* The rescan requests AT_ONCE Stats at a time, and then pauses for PAUSE_MS, because a thousand
 * mounts may have reconnected at the same moment. */
enum { AT_ONCE = 100, PAUSE_MS = 50 };

/* The state of the rescan of one directory. */
struct search {
    struct core *core;
    struct inode *dir;     /* holds a reference */
    struct watch_gap *gap; /* owned; the range of missed zxids, which is also in dir->dir.gaps */
    size_t next;           /* index in gap->names of the next file to check */
    size_t asked;          /* number of requests in flight */
};

struct question {
    struct search *search;
    const char *name;
};

void rescan_note_gap(struct core *core, struct inode *dir)
{
    if (core->notified_zxid > 0) {
        watch_gap_open(&dir->dir.gaps, dir->dir.listing, core->notified_zxid);
        dirty_note(&dir->dirty);
    }
}

static void request_some(void *arg, bool is_due);

static void await_turn(void *arg, bool is_due)
{
    struct search *s = arg;
    if (is_due) {
        background_submit(s->core, BACKGROUND_WATCHES, AT_ONCE, request_some, s);
    } else {
        request_some(s, false);
    }
}

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct question *q = arg;
    struct search *s = q->search;
    if (result->rc == ZOK && watch_gap_take(&s->dir->dir.gaps, q->name, result->stat->mzxid)) {
        cache_note_changed(&s->core->cache, s->dir, q->name);
    }
    free(q);
    if (--s->asked == 0) {
        zk_request_defer_read(s->core, PAUSE_MS, await_turn, s);
    }
}

static void request_some(void *arg, bool is_due)
{
    struct search *s = arg;
    const struct listing *names = s->gap->names;
    if (!is_due || s->next == names->count || s->dir->dead) {
        watch_gap_free(s->gap);
        dirty_note(&s->dir->dirty);
        core_unref(s->core, s->dir);
        free(s);
        return;
    }
    for (; s->asked < AT_ONCE && s->next < names->count; s->asked++) {
        struct question *q = xmalloc(sizeof(*q));
        *q = (struct question){ s, names->names[s->next++] };
        char *path = name_join(s->dir->path, q->name);
        zk_request_exists(s->core, path, ZKC_PATIENT | ZKC_MANY, on_stat, q);
        free(path);
    }
}

void rescan_start(struct core *core, struct inode *dir)
{
    struct watch_gap *gap = watch_gap_close(&dir->dir.gaps, core->session.heard_zxid);
    if (gap && gap->until_zxid <= gap->since_zxid) {
        watch_gap_free(gap);
        dirty_note(&dir->dirty);
    } else if (gap) {
        struct search *s = xmalloc(sizeof(*s));
        *s = (struct search){ .core = core, .dir = inode_ref(dir), .gap = gap };
        await_turn(s, true);
    }
}
