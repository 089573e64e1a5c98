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
#include "fusefs/core/tree/untold.h"

/* Names that are asked about at a time, and the pause behind them: a thousand mounts may have come back together. */
enum { AT_ONCE = 100, PAUSE_MS = 50 };

/* Goes through one directory. */
struct search {
    struct core *core;
    struct inode *dir;  /* referenced */
    struct untold *gap; /* owned; one of the directory's */
    size_t next;        /* of its names */
    size_t asked;       /* and not answered */
};

struct question {
    struct search *search;
    const char *name;
};

void missed_note(struct core *core, struct inode *dir)
{
    if (core->told_zxid > 0) {
        untold_open(&dir->untold, dir->listing, core->told_zxid);
    }
}

static void ask_some(void *arg, bool is_due);

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct question *q = arg;
    struct search *s = q->search;
    if (result->rc == ZOK && untold_take(&s->dir->untold, q->name, result->stat->mzxid)) {
        cache_note_changed(&s->core->cache, s->dir, q->name);
    }
    free(q);
    if (--s->asked == 0) {
        ask_defer_read(s->core, PAUSE_MS, ask_some, s);
    }
}

static void ask_some(void *arg, bool is_due)
{
    struct search *s = arg;
    const struct listing *names = s->gap->names;
    if (!is_due || s->next == names->count || s->dir->dead) {
        untold_free(s->gap);
        core_unref(s->core, s->dir);
        free(s);
        return;
    }
    for (; s->asked < AT_ONCE && s->next < names->count; s->asked++) {
        struct question *q = xmalloc(sizeof(*q));
        *q = (struct question){ s, names->names[s->next++] };
        char *path = name_join(s->dir->path, q->name);
        ask_exists(s->core, path, ZKC_PATIENT | ZKC_MANY, on_stat, q);
        free(path);
    }
}

void missed_search(struct core *core, struct inode *dir)
{
    struct untold *gap = untold_close(&dir->untold, core->session.heard_zxid);
    if (gap && gap->until_zxid <= gap->since_zxid) {
        untold_free(gap);
    } else if (gap) {
        struct search *s = xmalloc(sizeof(*s));
        *s = (struct search){ .core = core, .dir = inode_ref(dir), .gap = gap };
        ask_some(s, true);
    }
}
