/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/away.h"

#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/acl_text.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/base/lost.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/birth.h"
#include "fusefs/core/file/chores.h"
#include "fusefs/core/file/scratch.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/tree/cover.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

/* No editor takes this long between the two, and between two looks at whether it still runs. */
enum { PATIENCE_MS = 5000, LOOK_MS = 50 };
enum { NO_MEMORY_PAUSE_MS = 200 };

struct away {
    struct list link; /* in core->aways.all */
    struct core *core;
    char *path;                /* owned */
    struct lost_change source; /* the znode's end, as it was at that time */
    struct inode *copy;        /* the scratch file; NULL: gone, or the multi has made it */
    char *copy_path;           /* owned; what the multi makes; NULL: nothing */
    struct value *bytes;       /* counted; what it sends, or NULL */
    uint64_t copied;           /* scratch.changes of that */
    pid_t thread;              /* that renamed or deleted it; 0: it is not waited for */
    int64_t deadline_ms;       /* monotonic */
    bool is_settling;          /* the multi is on its way */
    bool sets_copy;            /* somebody has made a znode of the copy's name */
    bool has_source;           /* the znode is still to be deleted */
    struct ACL_vector acl;     /* owned; that the multi makes the copy with; empty: none */
};

struct away_waiter {
    struct list link; /* in core->aways.waiters */
    char *path;       /* owned */
    void (*done)(void *arg);
    void *arg;
};

/* ---- what is away ------------------------------------------------------------------------------------------------------ */

static struct away *find(const struct core *core, const char *path)
{
    list_for_each (l, &core->aways.all) {
        struct away *a = list_entry(l, struct away, link);
        if (strcmp(a->path, path) == 0) {
            return a;
        }
    }
    return NULL;
}

void away_add(struct core *core, const char *path, const struct Stat *stat, struct inode *copy,
              pid_t thread)
{
    struct away *a = xcalloc(1, sizeof(*a));
    a->core = core;
    a->path = xstrdup(path);
    a->source =
        (struct lost_change){ .kind = LOST_DELETE, .version = stat->version, .mzxid = stat->mzxid };
    a->copy = copy;
    a->thread = thread;
    a->deadline_ms = core->now.ms + PATIENCE_MS;
    a->has_source = true;
    if (copy) {
        copy->scratch->holder = &a->copy;
    }
    list_push_back(&core->aways.all, &a->link);
    chores_wake(core, LOOK_MS);
}

static void drop(struct away *a)
{
    list_remove(&a->link);
    if (a->copy) {
        a->copy->scratch->holder = NULL;
    }
    acl_free(&a->acl);
    value_unref(a->bytes);
    free(a->copy_path);
    free(a->path);
    free(a);
}

void aways_init(struct aways *all)
{
    list_init(&all->all);
    list_init(&all->waiters);
}

void aways_fini(struct aways *all)
{
    while (!list_is_empty(&all->all)) {
        drop(list_entry(list_take_front(&all->all), struct away, link));
    }
}

bool away_is(const struct core *core, const struct inode *dir, const char *name)
{
    if (list_is_empty(&core->aways.all)) {
        return false;
    }
    char *path = name_join(dir->path, name);
    bool is_away = find(core, path) != NULL;
    free(path);
    return is_away;
}

bool away_take(struct core *core, const char *path)
{
    struct away *a = find(core, path);
    if (!a || a->is_settling) {
        return false;
    }
    drop(a);
    return true;
}

bool away_hide_names(const struct core *core, const struct inode *dir, struct listing **names)
{
    bool is_done = true;
    list_for_each (l, &core->aways.all) {
        const char *path = list_entry(l, struct away, link)->path;
        const char *name = name_base(path);
        char *here = name_join(dir->path, name);
        if (strcmp(here, path) == 0) {
            is_done = listing_remove(names, name) && is_done;
        }
        free(here);
    }
    return is_done;
}

/* ---- waiting for their end --------------------------------------------------------------------------------------------- */

static bool is_below(const char *path, const char *top)
{
    size_t len = strcmp(top, "/") == 0 ? 0 : strlen(top);
    return strncmp(path, top, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* Whether there is something to wait for at the path or below it. */
static bool must_wait(const struct core *core, const char *top)
{
    list_for_each (l, &core->aways.all) {
        if (is_below(list_entry(l, struct away, link)->path, top)) {
            return core->phase != CORE_CLOSED;
        }
    }
    return false;
}

void away_settle(struct core *core, const char *path, void (*done)(void *arg), void *arg)
{
    if (!must_wait(core, path)) {
        done(arg);
        return;
    }
    struct away_waiter *w = xmalloc(sizeof(*w));
    *w = (struct away_waiter){ .path = xstrdup(path), .done = done, .arg = arg };
    list_push_back(&core->aways.waiters, &w->link);
    list_for_each (l, &core->aways.all) {
        struct away *a = list_entry(l, struct away, link);
        a->deadline_ms = is_below(a->path, path) ? 0 : a->deadline_ms;
    }
    if (core->session.is_connected) {
        away_settle_due(core);
    }
}

/* Lets those go on who wait for nothing any more. */
static void wake_waiters(struct core *core)
{
    struct list ready;
    list_init(&ready);
    list_for_each_safe (l, next, &core->aways.waiters) {
        if (!must_wait(core, list_entry(l, struct away_waiter, link)->path)) {
            list_remove(l);
            list_push_back(&ready, l);
        }
    }
    for (struct list *l = list_pop_front(&ready); l; l = list_pop_front(&ready)) {
        struct away_waiter *w = list_entry(l, struct away_waiter, link);
        w->done(w->arg);
        free(w->path);
        free(w);
    }
}

void away_stop(struct core *core)
{
    wake_waiters(core);
}

/* ---- the rename after all ---------------------------------------------------------------------------------------------- */

static void send_multi(struct away *a);

/* Returns the directory that it was in, if that is known. */
static struct inode *find_dir(const struct away *a)
{
    size_t len = (size_t)(name_base(a->path) - a->path);
    char *path = xstrndup(a->path, len > 1 ? len - 1 : len);
    struct inode *dir = core_find_path(a->core, path);
    free(path);
    return dir;
}

static void end_away(struct away *a)
{
    struct core *core = a->core;
    drop(a);
    wake_waiters(core);
}

/* The znode is gone: by the multi, if that is certain, or by another host, and then no copy was made. */
static void on_done(struct away *a, bool is_certain)
{
    struct inode *dir = find_dir(a);
    if (dir && dir->listing) {
        listing_remove(&dir->listing, name_base(a->path));
    }
    if (a->copy_path && a->copy && strcmp(a->copy->path, a->copy_path) == 0) {
        if (is_certain) {
            birth_was_done(a->core, a->copy, a->copied, &a->acl);
        } else {
            birth_now(a->core, a->copy, NULL, NULL); /* which finds out whether it is there */
        }
    } else if (a->copy_path) {
        /* The scratch file was deleted, or renamed, after the multi had been sent. Without an answer the bytes stay, which is
         * the lesser evil. */
        ask_delete(a->core, a->copy_path, -1, NULL, NULL, NULL);
    }
    end_away(a);
}

/* Somebody else has written it, or it cannot be deleted: it is back, as if made anew. */
static void on_refused(struct away *a, int rc)
{
    struct core *core = a->core;
    move_log(core, LOG_INFO, "away",
             "shown again, although it was renamed or deleted here path=%s: %s", a->path,
             zerror(rc));
    struct inode *dir = find_dir(a);
    if (dir && cover_is_armed(dir->cover) && !core_find_path(core, a->path)) {
        struct inode *inode = inode_add(&core->cache.table, dir, a->path, INODE_UNKNOWN);
        inode->announce = true;
        refetch_listed(core, inode);
    }
    end_away(a);
}

static void on_source_read(void *arg, const struct zkc_result *result)
{
    struct away *a = arg;
    int rc = lost_settle(&a->source, result->rc, result->stat, NULL, -1);
    if (rc == ZOK) {
        on_done(a, false);
    } else if (rc == LOST_AGAIN) {
        send_multi(a);
    } else {
        on_refused(a, rc);
    }
}

/* There was no memory for it: it is tried again. A mount that ends does not wait for that. */
static void put_off(struct away *a)
{
    if (a->core->phase != CORE_SERVING) {
        on_refused(a, ZKC_NO_MEMORY);
        return;
    }
    a->is_settling = false;
    a->thread = 0;
    a->deadline_ms = a->core->now.ms + NO_MEMORY_PAUSE_MS;
    chores_wake(a->core, NO_MEMORY_PAUSE_MS);
}

static void on_multi(void *arg, const struct zkc_result *result)
{
    struct away *a = arg;
    int rc = result->rc;
    if (rc == ZOK) {
        on_done(a, true);
    } else if (rc == ZCONNECTIONLOSS) {
        ask_exists(a->core, a->path, 0, on_source_read, a);
    } else if (rc == ZKC_NO_MEMORY) {
        put_off(a);
    } else if (rc == ZNODEEXISTS && !a->sets_copy) {
        a->sets_copy = true;
        send_multi(a);
    } else if (rc == ZNONODE && !a->sets_copy && a->has_source) {
        a->has_source = false; /* deleted elsewhere; the copy is still to be made */
        send_multi(a);
    } else {
        on_refused(a, rc);
    }
}

static void send_multi(struct away *a)
{
    struct zkc_step steps[3];
    int count = 0;
    free(a->copy_path);
    value_unref(a->bytes);
    a->copy_path = a->copy ? xstrdup(a->copy->path) : NULL;
    a->bytes = a->copy ? scratch_value(a->copy) : NULL;
    acl_free(&a->acl);
    int rc = a->copy && !a->bytes ? ZKC_NO_MEMORY : ZOK;
    if (rc == ZOK && a->copy) {
        rc = scratch_copy_acl(a->copy->scratch, &a->acl);
    }
    if (rc != ZOK) {
        on_multi(a, &(struct zkc_result){ .rc = rc });
        return;
    }
    if (a->copy) {
        /* Protected bytes replace another client's znode, so that their ACL applies. */
        bool sets = a->sets_copy && !perms_protect(a->core, &a->acl);
        if (sets) {
            acl_free(&a->acl);
        } else if (a->sets_copy) {
            steps[count++] = (struct zkc_step){
                .type = ZKC_STEP_DELETE, .path = a->copy_path, .len = -1, .version = -1
            };
        }
        a->copied = a->copy->scratch->changes;
        steps[count++] = (struct zkc_step){ .type = sets ? ZKC_STEP_SET : ZKC_STEP_CREATE,
                                            .path = a->copy_path,
                                            .data = a->bytes->bytes,
                                            .len = (int)a->bytes->len,
                                            .acl = a->acl.count > 0 ? &a->acl : NULL,
                                            .version = -1 };
    }
    if (a->has_source) {
        steps[count++] = (struct zkc_step){
            .type = ZKC_STEP_DELETE, .path = a->path, .len = -1, .version = a->source.version
        };
    }
    if (count > 0) {
        ask_multi(a->core, steps, count, NULL, on_multi, a);
    } else {
        on_done(a, true);
    }
}

/* Looks at the znode first: its version says little, should it have been deleted and made again elsewhere. */
static void settle(struct away *a)
{
    a->is_settling = true;
    ask_exists(a->core, a->path, 0, on_source_read, a);
}

/* ---- when -------------------------------------------------------------------------------------------------------------- */

/* Nothing is known of a process outside of our PID namespace but that it takes no longer than others. */
void away_peek(struct core *core)
{
    list_for_each (l, &core->aways.all) {
        const struct away *a = list_entry(l, struct away, link);
        if (a->thread > 0 && !a->is_settling) {
            chores_peek(core, a->thread);
        }
    }
}

void away_note_ended(struct core *core, pid_t thread)
{
    list_for_each (l, &core->aways.all) {
        struct away *a = list_entry(l, struct away, link);
        a->deadline_ms = a->thread == thread ? 0 : a->deadline_ms;
    }
}

void away_settle_due(struct core *core)
{
    list_for_each (l, &core->aways.all) {
        struct away *a = list_entry(l, struct away, link);
        if (!a->is_settling && (core->now.ms >= a->deadline_ms || core->phase != CORE_SERVING)) {
            settle(a);
        }
        chores_wake(core, LOOK_MS); /* also for its copy, should that be left */
    }
}
