/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/fetch_read.h"

#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "fusefs/cache/perms.h"
#include "fusefs/cache/refetch.h"
#include "fusefs/cache/tree_watch.h"
#include "fusefs/core/glance.h"
#include "fusefs/fs.h"
#include "fusefs/zkc/errno_map.h"

/* Until what there was no memory for is tried again. */
enum { NO_MEMORY_PAUSE_MS = 200 };

static void on_value(void *arg, const struct zkc_result *result);
static void on_stat(void *arg, const struct zkc_result *result);
static void on_kids(void *arg, const struct zkc_result *result);
static void on_perms(void *arg, const struct zkc_result *result);
static void on_look(void *arg, const struct zkc_result *result);
static void on_news(void *arg, const struct zkc_result *result);

struct fetch_batch *fetch_batch_new(struct fusefs *fs, fetch_done_fn done, void *arg)
{
    struct fetch_batch *b = xcalloc(1, sizeof(*b));
    b->fs = fs;
    b->pending = 1;
    b->done = done;
    b->arg = arg;
    return b;
}

void fetch_batch_join(struct fetch_batch *b)
{
    __atomic_add_fetch(&b->pending, 1, __ATOMIC_RELAXED);
}

void fetch_batch_leave(struct fetch_batch *b)
{
    if (!b || __atomic_sub_fetch(&b->pending, 1, __ATOMIC_ACQ_REL) > 0) {
        return;
    }
    if (b->arming) {
        fetch_finish_arming(b);
    }
    if (b->glanced) {
        fetch_finish_glance(b);
    }
    if (b->done) {
        b->done(b->arg, b->rc);
    }
    free(b);
}

struct fetch_read *fetch_read_new(struct fusefs *fs, struct inode *inode, struct fetch_batch *batch)
{
    struct fetch_read *r = xcalloc(1, sizeof(*r));
    r->fs = fs;
    r->inode = inode_ref(inode);
    r->path = xstrdup(inode->path);
    r->batch = batch;
    if (batch) {
        fetch_batch_join(batch);
    }
    return r;
}

void fetch_read_end(struct fetch_read *r)
{
    struct fetch_batch *batch = r->batch;
    fs_lock(r->fs);
    if (r->is_of_names) {
        moves_end_read(r->fs);
    }
    inode_unref(&r->fs->cache.table, r->inode);
    fs_unlock(r->fs);
    free(r->path);
    free(r);
    fetch_batch_leave(batch);
}

static unsigned read_flags(const struct fetch_read *r)
{
    if (!r->batch) {
        return ZKC_WATCH | ZKC_PATIENT | ZKC_MANY;
    }
    return ZKC_WATCH | (r->is_one_of_many ? ZKC_MANY : 0);
}

void fetch_send_value(struct fetch_read *r)
{
    zkc_get(r->fs->zkc, r->path, read_flags(r), on_value, r);
}

void fetch_send_stat(struct fetch_read *r)
{
    zkc_exists(r->fs->zkc, r->path, read_flags(r), on_stat, r);
}

void fetch_send_kids(struct fetch_read *r)
{
    if (r->is_by_news) {
        zkc_exists(r->fs->zkc, r->path, read_flags(r) & ~(unsigned)ZKC_WATCH, on_news, r);
    } else {
        zkc_children(r->fs->zkc, r->path, read_flags(r), on_kids, r);
    }
}

static void on_kids_due(void *arg, bool is_due)
{
    const struct zkc_result closed = { .rc = ZCLOSING };
    if (is_due) {
        fetch_send_kids(arg);
    } else {
        on_kids(arg, &closed);
    }
}

void fetch_send_perms(struct fetch_read *r)
{
    zkc_get_acl(r->fs->zkc, r->path, r->is_one_of_many ? ZKC_MANY : 0, on_perms, r);
}

void fetch_send_look(struct fetch_read *r)
{
    zkc_get_acl(r->fs->zkc, r->path, read_flags(r), on_look, r);
}

static struct fetch_read *plan_one(struct fusefs *fs, struct inode *inode, const struct due *due,
                                   struct fetch_batch *batch)
{
    struct fetch_read *r = fetch_read_new(fs, inode, batch);
    r->is_alone = !due->leads_on;
    r->is_of_names = due->is_of_names;
    r->is_by_news = due->kids_by_news;
    if (r->is_of_names) {
        moves_begin_read(fs);
    }
    return r;
}

struct fetch_reads fetch_plan(struct fusefs *fs, struct inode *inode, const struct due *due,
                              struct fetch_batch *batch)
{
    return (struct fetch_reads){
        .kids = due->kids ? plan_one(fs, inode, due, batch) : NULL,
        .value = due->value ? plan_one(fs, inode, due, batch) : NULL,
        .stat = due->stat ? plan_one(fs, inode, due, batch) : NULL,
        .perms = due->perms ? plan_one(fs, inode, due, batch) : NULL,
        .kids_delay_ms = due->kids_delay_ms,
    };
}

/* The names first, so that the value is covered as soon as it is there; the ACL last, since it is of no use before the Stat. */
void fetch_send(const struct fetch_reads *reads)
{
    if (reads->kids && reads->kids_delay_ms > 0) {
        zkc_after(reads->kids->fs->zkc, reads->kids_delay_ms, on_kids_due, reads->kids);
    } else if (reads->kids) {
        fetch_send_kids(reads->kids);
    }
    if (reads->value) {
        fetch_send_value(reads->value);
    }
    if (reads->stat) {
        fetch_send_stat(reads->stat);
    }
    if (reads->perms) {
        fetch_send_perms(reads->perms);
    }
}

size_t fetch_plan_look(struct fusefs *fs, struct inode *inode, bool wants_stat,
                       struct fetch_batch *batch, struct fetch_read **reads)
{
    const struct glance_entry *seen = glance_find_inode(inode);
    bool wants_perms = !inode->perms_known && !(seen && seen->perms_known);
    bool has_tree_watch = inode->parent && inode->parent->has_tree_watch;
    size_t count = 0;
    if (wants_stat) {
        reads[count] = fetch_read_new(fs, inode, batch);
        reads[count++]->send = wants_perms && has_tree_watch ? fetch_send_look : fetch_send_stat;
    }
    if (wants_perms && !(wants_stat && has_tree_watch)) {
        reads[count] = fetch_read_new(fs, inode, batch);
        reads[count++]->send = fetch_send_perms; /* of no use before the stat is known */
    }
    return count;
}

void fetch_send_looks(struct fetch_read **take_reads)
{
    for (size_t i = 0; take_reads[i]; i++) {
        struct fetch_read *r = take_reads[i];
        r->is_one_of_many = true;
        r->send(r);
    }
    free(take_reads);
}

/* ---- answers ------------------------------------------------------------------------------------------ */

/* Takes an answer's outcome into the batch. Returns the inode that the answer is about, if it says that
 * there is a znode; the lock is held. A local rename may have moved r->inode away from the path. */
static struct inode *note_rc(struct fetch_read *r, int rc)
{
    bool is_missed = r->batch && !fetch_is_answer(rc);
    /* A directory is not armed if any of its children could not be looked at. */
    if ((r->batch && r->decides && rc != ZOK) || (is_missed && r->batch->arming)) {
        r->batch->rc = rc;
    }
    if (is_missed && !r->batch->arming) {
        refetch_note_unread(r->fs, r->inode);
    }
    struct inode *inode = inode_find_path(&r->fs->cache.table, r->path);
    if (inode && !inode_is_znode(inode)) {
        return NULL; /* a scratch file has taken the name */
    }
    if (inode && rc == ZNONODE) {
        cache_learn_gone(&r->fs->cache, inode);
    } else if (inode && rc == ZNOAUTH) {
        cache_learn_unreadable(&r->fs->cache, inode);
    }
    return rc == ZOK ? inode : NULL;
}

/* What is still missing of a znode whose Stat has come; the lock is held. */
static struct fetch_reads plan_follow_up(struct fetch_read *r, struct inode *live)
{
    struct due due = { 0 };
    if (!r->is_alone) {
        due = due_after_answer(live);
        due.is_of_names = r->is_of_names;
    }
    return fetch_plan(r->fs, live, &due, r->batch);
}

/* There was no memory for the answer of a read that somebody waits for; the lock is held. */
static void note_no_memory(struct fetch_read *r)
{
    if (r->batch) {
        r->batch->rc = ZKC_NO_MEMORY;
    }
}

/* Whether the znode was known as one that may not be read, before this answer, which has its Stat. What it grants is to be
 * read again then. The lock is held. */
static bool end_refusal(struct inode *inode)
{
    bool was_refused = inode->perms_known && !inode->stat_known;
    inode->perms_known = inode->perms_known && !was_refused;
    return was_refused;
}

/* Whoever has seen an empty file without permissions is told that there is more to see; the lock is held. */
static void tell_of_grant(struct cache *c, struct inode *inode, bool was_refused)
{
    if (was_refused) {
        c->on_change(c->owner, CHANGE_ACL, inode);
        c->on_change(c->owner, CHANGE_DATA, inode);
    }
}

/* The names are known, as of that Stat; the lock is held. */
static void note_listed(struct inode *inode, const struct Stat *stat, bool is_kept)
{
    inode->listed_ms = clock_now_ms();
    inode->listed_pzxid = stat->pzxid;
    cover_step(&inode->cover, is_kept ? COVER_KIDS_KNOWN : COVER_KIDS_DROPPED);
}

/* The data are known, as of that answer, and there may be no names to be read; the lock is held. */
static struct inode *note_read(struct fetch_read *r, struct inode *inode,
                               const struct zkc_result *result)
{
    bool is_kept;
    cover_step(&inode->cover, COVER_DATA_KNOWN);
    if (result->has_no_children && !cover_has_kids(inode->cover)) {
        inode =
            cache_learn_kids(&r->fs->cache, inode, result->stat, NULL, 0, clock_now_ms(), &is_kept);
        note_listed(inode, result->stat, is_kept);
    }
    fetch_use_glance(r->fs, inode);
    return inode;
}

static void on_value(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    struct fetch_read *stat = NULL;
    struct fetch_reads next = { 0 };
    fs_lock(r->fs);
    struct inode *inode = note_rc(r, result->rc);
    if (inode) {
        int len = result->value ? result->value_len : -1;
        bool was_refused = end_refusal(inode);
        inode = cache_learn_value(&r->fs->cache, inode, result->stat, result->value, len,
                                  clock_now_ms());
        tell_of_grant(&r->fs->cache, inode, was_refused);
        inode = note_read(r, inode, result);
        if (len >= 0 && !inode->value && inode->stat.mzxid == result->stat->mzxid) {
            note_no_memory(r);
        }
        next = plan_follow_up(r, inode);
    } else if (result->rc == ZNOAUTH && !r->inode->dead) {
        stat = fetch_read_new(r->fs, r->inode, r->batch);
        stat->is_alone = true;
        stat->is_unreadable = true;
    } else if (result->rc == ZNONODE && !r->inode->parent) {
        /* The mount's root has been deleted: this read, of nothing, leaves a watch for its return. */
        stat = fetch_read_new(r->fs, r->inode, NULL);
        stat->is_alone = true;
    }
    fs_unlock(r->fs);
    if (stat) {
        fetch_send_stat(stat);
    }
    fetch_send(&next);
    refetch_pump(r->fs);
    fetch_read_end(r);
}

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    struct fetch_reads next = { 0 };
    fs_lock(r->fs);
    struct inode *inode = note_rc(r, result->rc);
    if (inode) {
        bool was_refused = end_refusal(inode);
        inode = cache_learn_stat(&r->fs->cache, inode, result->stat, clock_now_ms());
        tell_of_grant(&r->fs->cache, inode, was_refused);
        if (r->is_unreadable) {
            inode = cache_learn_unreadable(&r->fs->cache, inode);
        }
        inode = note_read(r, inode, result);
        fetch_learn_acl(r->fs, inode, result);
        next = plan_follow_up(r, inode);
    } else if (result->rc == ZNONODE && r->inode->parent) {
        /* exists has left a watch for the name's return, which would stay for ever. */
        inode_drop_watches(&r->fs->cache.table, r->path, true, false);
        r->path = NULL;
    } else if (result->rc == ZNOAUTH) {
        inode = inode_find_path(&r->fs->cache.table, r->path);
        if (inode) {
            cache_learn_refused(&r->fs->cache, inode);
        }
    }
    fs_unlock(r->fs);
    fetch_send(&next);
    refetch_pump(r->fs);
    fetch_read_end(r);
}

/* The names could not be kept: whoever waits is told, and what was known before, which is to be
 * compared with them, is brought up to date a little later. The lock is held. */
static struct fetch_reads plan_again(struct fetch_read *r, struct inode *inode)
{
    const struct due due = { .kids = inode->listing, .kids_delay_ms = NO_MEMORY_PAUSE_MS };
    note_no_memory(r);
    return fetch_plan(r->fs, inode, &due, NULL);
}

static void on_kids(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    struct thinning *first = NULL;
    struct fetch_read **children = NULL;
    struct fetch_reads again = { 0 };
    bool is_kept = true;
    struct list trees;
    list_init(&trees);
    fs_lock(r->fs);
    struct inode *inode = note_rc(r, result->rc);
    if (inode) {
        inode = cache_learn_kids(&r->fs->cache, inode, result->stat,
                                 (const char *const *)result->names->data,
                                 (size_t)result->names->count, clock_now_ms(), &is_kept);
        note_listed(inode, result->stat, is_kept);
        if (!is_kept) {
            again = plan_again(r, inode);
        } else if (r->arms && inode == r->inode && inode->listing) {
            first = tree_watch_plan_first(r->fs, inode, r->batch);
            children = first ? NULL : fetch_plan_children(r->fs, inode, r->batch);
        } else if (cover_is_armed(inode->cover) && inode->listing) {
            fetch_is_partial(r->fs, inode);
            tree_watch_plan(r->fs, inode, &trees);
        }
    }
    fs_unlock(r->fs);
    if (first) {
        tree_watch_send_first(first);
    }
    if (children) {
        fetch_send_looks(children);
    }
    fetch_send(&again);
    tree_watch_send(&trees);
    refetch_pump(r->fs);
    fetch_read_end(r);
}

/* The directory's Stat has come, and its names are known by it or have to be read after all. */
static void on_news(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    fs_lock(r->fs);
    struct inode *inode = note_rc(r, result->rc);
    bool is_known = inode && cache_learn_news(&r->fs->cache, inode, result->stat, clock_now_ms());
    if (is_known) {
        note_listed(inode, result->stat, true);
    }
    fs_unlock(r->fs);
    refetch_pump(r->fs);
    if (inode && !is_known) {
        r->is_by_news = false;
        fetch_send_kids(r);
    } else {
        fetch_read_end(r);
    }
}

void fetch_learn_acl(struct fusefs *fs, struct inode *inode, const struct zkc_result *result)
{
    if (result->rc == ZOK && result->acl && result->stat && !inode->dead) {
        cache_learn_acl(&fs->cache, inode, result->stat, perms_of_mount(result->acl, &fs->options));
    }
}

static void on_perms(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    fs_lock(r->fs);
    struct inode *inode = note_rc(r, result->rc);
    if (inode) {
        fetch_learn_acl(r->fs, inode, result);
    } else if (result->rc == ZNOAUTH && !r->inode->dead && inode_is_znode(r->inode)) {
        /* Who may not read may not see the ACL either; what else is granted cannot be told. */
        cache_learn_perms(&r->fs->cache, r->inode, PERMS_ALL & ~(unsigned)ZOO_PERM_READ,
                          r->inode->stat.aversion);
    }
    fs_unlock(r->fs);
    fetch_read_end(r);
}

static void on_look(void *arg, const struct zkc_result *result)
{
    struct fetch_read *r = arg;
    if (result->rc != ZBADARGUMENTS && result->rc != ZNOAUTH) {
        on_stat(arg, result);
        return;
    }
    /* That watch is gone, or the ACL may not be read. */
    fs_lock(r->fs);
    struct fetch_read *perms = fetch_read_new(r->fs, r->inode, r->batch);
    perms->is_one_of_many = true;
    fs_unlock(r->fs);
    fetch_send_stat(r);
    fetch_send_perms(perms);
}
