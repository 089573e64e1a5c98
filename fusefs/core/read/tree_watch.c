/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/tree_watch.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/backoff.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/child_watch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/quiet.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/rescan.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/listing_delta.h"
#include "fusefs/core/tree/refresh_plan.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

/* One request removes the watches of up to AT_ONCE files. If the connection cannot accept the
 * request at the moment, the request is retried every PAUSE_MS. There are at most TRIES attempts,
 * because a request with very long names may never be accepted. */
enum { AT_ONCE = 64, PAUSE_MS = 100, TRIES = 20 };
/* The pause between two requests that remove watches after a reconnect. */
enum { PAUSE_AGAIN_MS = 5000 };
/* If a directory is too large to read every child, the mount samples this many children to detect
 * subdirectories. A sample is enough, because a large directory that has any subdirectories
 * probably has many. */
enum { ASKED_MAX = 20 };

/* The state of the job that gives a directory a recursive watch, and then removes the individual
 * watches of its files. */
struct thinning {
    struct core *core;
    struct inode *dir;     /* holds a reference */
    struct listing *names; /* the names of the files, with a reference; NULL until known */
    size_t done, sent;     /* how many of `names` are finished, and how many were sent */
    int pause_ms;          /* the last backoff delay after the server throttled the request */
    int tries;             /* number of consecutive failed attempts */
    unsigned round;  /* core->tree_watch_round when the job began; identifies the connection */
    bool is_watched; /* the server has confirmed the recursive watch */
    bool is_again;   /* the job restores the watch after a reconnect */
    struct fetch_batch *arming; /* the batch of fetch_arm that waits for the watch, or NULL */
    int asked;                  /* number of requests in flight that sample the children */
    bool has_directories;
};

static void go_on(struct thinning *t);

/* Resumes a fetch_arm that has been waiting for the recursive watch, so that it reads the
 * directory's children. This is called once the recursive watch is set, or has turned out to be
 * impossible to set. */
static void go_on_arming(struct thinning *t)
{
    struct fetch_batch *arming = t->arming;
    t->arming = NULL;
    if (arming) {
        fetch_children(t->core, t->dir, arming);
        fetch_batch_leave(arming);
    }
}

static void end_thinning(struct thinning *t)
{
    go_on_arming(t);
    listing_unref(t->names);
    core_unref(t->core, t->dir);
    free(t);
}

static void on_pause(void *arg, bool is_due)
{
    (is_due ? go_on : end_thinning)(arg);
}

/* Records that the last request has removed the individual watches of a batch of children. If one
 * of these children has become a directory in the meantime, its child watch is set again. */
static void note_thinned(struct thinning *t)
{
    for (size_t i = t->done; i < t->sent; i++) {
        struct inode *child = inode_find_child(&t->core->cache.table, t->dir, t->names->names[i]);
        if (child) {
            child->dir.child_watch.state = CHILD_WATCH_ABSENT;
            child_watch_ensure(t->core, child);
        }
    }
}

static void on_thinned(void *arg, const struct zkc_result *result)
{
    struct thinning *t = arg;
    bool is_full = result->rc == ZBADARGUMENTS || result->rc == ZTHROTTLEDOP;
    note_thinned(t);
    t->tries = is_full ? t->tries + 1 : 0;
    if (result->rc == ZOK || (t->tries == TRIES && t->sent > t->done)) {
        t->done = t->sent;
        if (t->is_again) {
            zk_request_timer(t->core, PAUSE_AGAIN_MS, on_pause, t);
        } else {
            go_on(t);
        }
    } else if (result->rc == ZTHROTTLEDOP && !t->is_watched) {
        t->tries = 0;
        t->pause_ms = backoff_next_ms(t->pause_ms);
        zk_request_defer_read(t->core, t->pause_ms, on_pause, t);
    } else if (is_full && t->tries < TRIES && !t->is_watched) {
        zk_request_defer_read(t->core, PAUSE_MS, on_pause, t);
    } else if (is_full && t->tries < TRIES) {
        zk_request_timer(t->core, PAUSE_MS, on_pause, t);
    } else {
        end_thinning(t);
    }
}

/* Returns the names of the directory's cached children that are not directories, or NULL if memory
 * runs out. */
static struct listing *list_known(const struct inode *dir)
{
    size_t count = 0;
    list_for_each (l, &dir->children) {
        count++;
    }
    const char **names = try_calloc(count + 1, sizeof(*names));
    count = 0;
    list_for_each (l, &dir->children) {
        const struct inode *child = list_entry(l, struct inode, sibling);
        if (names && inode_is_znode(child) && child->kind != INODE_DIR && !child->dead) {
            names[count++] = inode_name(child);
        }
    }
    struct listing *known = names ? listing_new(names, count) : NULL;
    free(names);
    return known;
}

static void on_watched(void *arg, const struct zkc_result *result)
{
    struct thinning *t = arg;
    if (result->rc == ZOK) {
        t->is_watched = inode_need_tree_watch(t->dir)->is_requested = true;
        t->names = t->arming ? list_known(t->dir) : NULL;
        rescan_start(t->core, t->dir);
        if (t->dir->dir.is_quiet) { /* user.zk.quiet was set while the request was in flight */
            tree_watch_end(t->core, t->dir);
        }
    } else if (result->rc == ZUNIMPLEMENTED || result->rc == ZBADARGUMENTS ||
               result->rc == ZTHROTTLEDOP) {
        /* Read the directory's Stat again. Any read of the directory that was sent after the failed
         * request relied on the recursive watch, and has set no watch of its own. */
        static const struct refresh_plan plan = { .stat = true };
        fetch_planned(t->core, t->dir, &plan, NULL);
    }
    go_on_arming(t);
    on_thinned(t, result);
}

/* Sets t->names to the files that may have individual watches, because they were cached before the
 * recursive watch was set. Returns false if no file is left to process, or if memory runs out. */
static bool find_names(struct thinning *t)
{
    struct inode *dir = t->dir;
    if (!t->names && watch_has_too_many(dir->watch)) {
        t->names = list_known(dir);
    } else if (!t->names && dir->dir.listing) {
        t->names = listing_ref(dir->dir.listing);
    }
    return t->names && t->done < t->names->count;
}

static bool is_over(const struct thinning *t)
{
    bool was_ended = t->is_watched && !inode_has_tree_watch(t->dir);
    return t->dir->dead || t->dir->dir.is_quiet || t->round != t->core->tree_watch_round ||
           was_ended;
}

static void thin_some(void *arg, bool is_due)
{
    struct thinning *t = arg;
    if (!is_due || is_over(t)) {
        end_thinning(t);
        return;
    }
    size_t left = t->names->count - t->done;
    size_t count = left < AT_ONCE ? left : AT_ONCE;
    t->sent = t->done + count;
    zk_request_thin_watches(t->core, t->dir->path, (const char *const *)t->names->names + t->done,
                            count, on_thinned, t);
}

static void go_on(struct thinning *t)
{
    if (!is_over(t) && !t->is_watched && !MUTANT(TREE)) {
        zk_request_watch_tree(t->core, t->dir->path, on_watched, t);
        /* Renew the child watch, because on servers before 3.9 addWatch replaces it. */
        child_watch_renew(t->core, t->dir);
    } else if (!is_over(t) && find_names(t)) {
        go_on_arming(t); /* a waiting program must not be delayed by the background queue */
        background_submit(t->core, BACKGROUND_IDLE, AT_ONCE, thin_some, t);
    } else {
        end_thinning(t);
    }
}

/* ---- directories that are too large to read every child -------------------------------------- */

static void on_child(void *arg, const struct zkc_result *result)
{
    struct thinning *t = arg;
    t->has_directories = t->has_directories || (result->rc == ZOK && result->stat->numChildren > 0);
    if (--t->asked == 0) {
        (t->has_directories ? end_thinning : go_on)(t);
    }
}

/* Reads the Stat of a sample of the children, and sets the recursive watch only if none of them has
 * children of its own. The directory must have at least one child. */
static void request_children_first(struct thinning *t)
{
    const struct listing *names = t->dir->dir.listing;
    for (; t->asked < ASKED_MAX && (size_t)t->asked < names->count; t->asked++) {
        char *path =
            name_join(t->dir->path, names->names[names->count / ASKED_MAX * (size_t)t->asked]);
        zk_request_exists(t->core, path, ZKC_PATIENT | ZKC_MANY, on_child, t);
        free(path);
    }
}

/* ---- the list of large directories ----------------------------------------------------------- */

void tree_watches_init(struct tree_watches *all)
{
    list_init(&all->dirs);
    list_init(&all->due);
}

bool tree_watch_note_large(struct core *core, struct inode *dir)
{
    int least = core->options->tree_watch;
    /* A directory that once had too many children to watch individually still counts as large, even
     * if few children are left. */
    bool is_large = least > 0 && dir->dir.listing &&
                    (dir->dir.listing->count >= (size_t)least || watch_has_too_many(dir->watch));
    if (is_large && list_is_empty(&inode_need_tree_watch(dir)->link)) {
        list_push_back(&core->tree_watches->dirs, &dir->dir.tree_watch->link);
    }
    return is_large;
}

/* Returns true if the directory should get a recursive watch, and no attempt to set one has been
 * made on the current connection. */
static bool wants_watch(struct core *core, struct inode *dir)
{
    return tree_watch_note_large(core, dir) && !dir->dead && inode_is_znode(dir) &&
           !dir->dir.is_quiet && dir->dir.subdirs == 0 &&
           dir->dir.tree_watch->round != core->tree_watch_round && !core->session.is_cached;
}

/* Returns a new job that sets a recursive watch on the directory, or NULL if the directory should
 * not get one. */
static struct thinning *thinning_new(struct core *core, struct inode *dir)
{
    if (!wants_watch(core, dir)) {
        return NULL;
    }
    struct thinning *t = xcalloc(1, sizeof(*t));
    t->core = core;
    t->dir = inode_ref(dir);
    t->round = dir->dir.tree_watch->round = core->tree_watch_round;
    return t;
}

/* Starts the job that sets a directory's recursive watch. This function only sends requests, so
 * nothing is freed before the first reply arrives. */
static void start(struct thinning *t, bool has_too_many)
{
    (has_too_many && t->dir->dir.listing->count > 0 ? request_children_first : go_on)(t);
}

bool tree_watch_first(struct core *core, struct inode *dir, struct fetch_batch *arming)
{
    struct thinning *t = thinning_new(core, dir);
    if (!t) {
        return false;
    }
    fetch_batch_join(arming);
    t->arming = arming;
    start(t, fetch_is_partial(core, dir));
    return true;
}

void tree_watch_later(struct core *core, struct inode *dir)
{
    struct thinning *t = thinning_new(core, dir);
    if (t) {
        start(t, watch_has_too_many(dir->watch));
    }
}

struct unwatched {
    struct core *core;
    struct inode *dir; /* holds a reference */
};

/* Rereads the directory's watched children after the recursive watch has been removed, so that each
 * child gets its own watch. Children whose reads were in flight during the removal are reread too.
 * Those reads relied on the recursive watch, and their replies arrive before this callback runs. */
static void on_unwatched(void *arg, const struct zkc_result *result)
{
    struct unwatched *u = arg;
    u->core->tree_watches->has_ended = true;
    list_for_each_safe (l, next, &u->dir->children) {
        struct inode *child = inode_ref(list_entry(l, struct inode, sibling));
        if (result->rc != ZCLOSING && watch_has_data(child->watch)) {
            refetch_on_watch(u->core, ZOO_CHANGED_EVENT, child->path);
        }
        if (result->rc != ZCLOSING && watch_has_children(child->watch)) {
            refetch_on_watch(u->core, ZOO_CHILD_EVENT, child->path);
        }
        core_unref(u->core, child);
    }
    core_unref(u->core, u->dir);
    free(u);
}

static void unwatch(struct core *core, struct inode *dir, zkc_done_fn done)
{
    struct unwatched *u = xmalloc(sizeof(*u));
    *u = (struct unwatched){ core, inode_ref(dir) };
    /* A failure is not retried, because a leftover recursive watch ends with the connection. */
    zk_request_unwatch_tree(core, dir->path, done, u);
    inode_need_tree_watch(dir)->is_requested = false;
}

/* Rereads the directory and its children after tree_watch_end has removed the recursive watch. The
 * directory still counts as watched, so no other code would renew its own watches. */
static void on_ended(void *arg, const struct zkc_result *result)
{
    struct unwatched *u = arg;
    if (result->rc != ZCLOSING && !u->dir->dead) {
        listing_delta_clear(&u->dir->dir.delta);
        refetch_on_watch(u->core, ZOO_CHANGED_EVENT, u->dir->path);
        refetch_on_watch(u->core, ZOO_CHILD_EVENT, u->dir->path);
    }
    list_for_each (l, &u->dir->children) {
        /* Treat the child as opened, so that it is reread even in a directory with user.zk.quiet.
         * Without the reread, the mount would lose track of any individual watch that the child
         * has. */
        quiet_note_open(list_entry(l, struct inode, sibling));
    }
    on_unwatched(u, result);
}

void tree_watch_end(struct core *core, struct inode *dir)
{
    if (inode_has_tree_watch(dir)) {
        unwatch(core, dir, on_ended);
    }
}

void tree_watch_check(struct core *core, struct inode *dir)
{
    if (!inode_has_tree_watch(dir) || dir->dir.subdirs == 0 || watch_has_too_many(dir->watch)) {
        return;
    }
    unwatch(core, dir, on_unwatched);
    watch_state_step(&dir->watch, WATCH_FORGOTTEN);
    list_for_each (l, &dir->children) {
        struct inode *child = list_entry(l, struct inode, sibling);
        bool was_watched = watch_own_of(child->watch) != WATCH_NONE;
        watch_state_step(&child->watch, WATCH_ALL_FIRED);
        if (was_watched) {
            /* The client library still has the child's watch, and restores it after a reconnect. */
            fetch_note_stray_watch(child);
        }
    }
}

static void restore_some(void *arg, bool is_due)
{
    struct core *core = arg;
    struct tree_watches *all = core->tree_watches;
    for (bool has_room = is_due; has_room && !list_is_empty(&all->due);
         has_room = background_has_room(core, BACKGROUND_WATCHES)) {
        struct inode *dir =
            list_entry(list_take_front(&all->due), struct inode_tree_watch, link)->dir;
        list_push_back(&all->dirs, &dir->dir.tree_watch->link);
        struct thinning *t = watch_is_armed(dir->watch) ? thinning_new(core, dir) : NULL;
        if (t) {
            t->is_again = true;
            start(t, watch_has_too_many(dir->watch));
        }
    }
    all->has_job = is_due && !list_is_empty(&all->due);
    if (all->has_job) {
        background_submit(core, BACKGROUND_WATCHES, 1, restore_some, core);
    }
}

void tree_watch_on_connected(struct core *core)
{
    struct tree_watches *all = core->tree_watches;
    core->tree_watch_round++;
    list_move_all(&all->dirs, &all->due);
    list_for_each (l, &all->due) {
        struct inode *dir = list_entry(l, struct inode_tree_watch, link)->dir;
        if (dir->watch.below == WATCH_ARMED_MANY && inode_has_tree_watch(dir) &&
            wants_watch(core, dir)) {
            rescan_note_gap(core, dir);
        }
    }
    if (!all->has_job && !list_is_empty(&all->due)) {
        all->has_job = true;
        background_submit(core, BACKGROUND_WATCHES, 1, restore_some, core);
    }
}
