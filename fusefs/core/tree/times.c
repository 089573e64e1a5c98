/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/times.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/base/st_ino.h"
#include "fusefs/core/tree/inode.h"

#define SET_FOR_NEXT (-1)

enum { JUST_MS = 2000 };

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

int64_t times_to_ms(const struct timespec *t)
{
    return (int64_t)t->tv_sec * 1000 + t->tv_nsec / 1000000;
}

struct timespec times_from_ms(int64_t ms)
{
    int64_t rest = (ms % 1000 + 1000) % 1000; /* never negative, even for times before 1970 */
    struct timespec t = { .tv_sec = (ms - rest) / 1000, .tv_nsec = rest * 1000000 };
    return t;
}

static struct times *need(struct inode *inode)
{
    dirty_note(&inode->dirty);
    if (!inode->times) {
        inode->times = xcalloc(1, sizeof(*inode->times));
    }
    return inode->times;
}

bool times_is_set(const struct inode *inode)
{
    const struct times *own = inode->times;
    return own && own->is_set &&
           own->set_mzxid == (inode->stat_known ? inode->stat.mzxid : SET_FOR_NEXT);
}

/* Returns the mtime in milliseconds that the inode shows unless a program has set another mtime. */
static int64_t real_mtime(const struct inode *inode)
{
    return later(inode->stat.mtime, inode->times ? inode->times->entries_ms : 0);
}

static int64_t real_ctime(const struct inode *inode)
{
    int64_t attr_ms = inode->times ? inode->times->attr_ms : 0;
    return later(later(real_mtime(inode), inode->stat.ctime), attr_ms);
}

/* ---- keeping the times after the inode is freed ---------------------------------------------- */

static struct times *from_link(struct hlink *l)
{
    return (struct times *)((char *)l - offsetof(struct times, by_znode));
}

static uint64_t znode_of(const struct inode_table *t, const struct inode *inode)
{
    return st_ino_of_znode(st_ino_walk(t->root_hash, inode->path), inode->stat.czxid);
}

static void release_number(struct inode_table *t, struct times *own)
{
    if (own->by_number.hash != 0) {
        htable_remove(&t->held_numbers, &own->by_number);
    }
}

static void end_span(struct times *own, const struct Stat *stat)
{
    if (stat->mzxid == own->set_mzxid) {
        return;
    }
    own->spans_write = false;
    if (stat->version == own->next_version && stat->dataLength == own->next_len) {
        own->set_mzxid = stat->mzxid;
    }
}

void times_attach(struct inode_table *t, struct inode *inode)
{
    if (inode->times && inode->times->set_mzxid == SET_FOR_NEXT) {
        inode->times->set_mzxid = inode->stat.mzxid;
    }
    if (inode->times && inode->times->spans_write) {
        end_span(inode->times, &inode->stat);
    }
    if (inode->dead && inode->st_ino) {
        return; /* processes that have the deleted file open still know it by its old st_ino */
    }
    if (!inode_is_znode(inode)) {
        /* A file without a znode uses this temporary number until it is stored. */
        inode->st_ino = st_ino_of_node(inode->ino, t->seed);
        return;
    }
    if (st_ino_is_znode(inode->st_ino)) {
        return;
    }
    /* Keep the temporary inode number if a program read the file before the file was stored in
     * ZooKeeper. If the number changed, a program that follows a log would assume that the file was
     * replaced, and would read it again. */
    if (inode->st_ino && inode_local(inode)->read_early) {
        need(inode)->st_ino = inode->st_ino;
    }
    if (inode->st_ino && inode->times && inode->times->st_ino == inode->st_ino) {
        return;
    }
    uint64_t znode = inode->st_ino = znode_of(t, inode);
    for (struct hlink *l = htable_first(&t->times, znode); l; l = hlink_next(l, znode)) {
        if (!inode->times && from_link(l)->znode == znode) {
            htable_remove(&t->times, l);
            inode->times = from_link(l);
            inode->st_ino = inode->times->st_ino;
            return;
        }
    }
    if (htable_first(&t->held_numbers, znode)) {
        times_renumber(t, inode);
    }
}

void times_hold_number(struct inode_table *t, struct inode *inode)
{
    struct times *own = st_ino_is_znode(inode->st_ino) ? need(inode) : NULL;
    if (own && own->by_number.hash != inode->st_ino) {
        release_number(t, own);
        htable_insert(&t->held_numbers, &own->by_number, inode->st_ino);
    }
}

void times_resume(struct inode_table *t, struct inode *inode)
{
    if (inode->times && (inode->dead || inode->st_ino != znode_of(t, inode))) {
        times_hold_number(t, inode);
    }
}

void times_renumber(const struct inode_table *t, struct inode *inode)
{
    inode->st_ino = st_ino_of_znode(znode_of(t, inode) ^ t->seed, (int64_t)inode->ino);
    need(inode); /* the struct times preserves the new inode number */
}

void times_detach(struct inode_table *t, struct inode *inode)
{
    struct times *own = inode->times;
    if (!own) {
        return;
    }
    inode->times = NULL;
    uint64_t znode = znode_of(t, inode);
    bool has_unstored_bytes = own->has_moved || own->attr_ms || inode->st_ino != znode;
    bool has_room = t->times.count < TIMES_KEPT_MAX;
    if (inode->dead || !inode->stat_known || !has_unstored_bytes || !has_room) {
        release_number(t, own);
        free(own);
        return;
    }
    own->znode = znode;
    own->st_ino = inode->st_ino;
    htable_insert(&t->times, &own->by_znode, znode);
}

static void free_one(struct hlink *l, void *arg)
{
    (void)arg;
    free(from_link(l));
}

void times_fini(struct inode_table *t)
{
    htable_drain(&t->times, free_one, NULL);
    htable_fini(&t->times);
    htable_fini(&t->held_numbers);
}

/* ---- updating the times ---------------------------------------------------------------------- */

void times_entries_changed(struct inode *dir, int64_t now_ms)
{
    struct times *own = need(dir);
    own->entries_ms = later(now_ms, real_mtime(dir) + 1);
    own->has_moved = true;
    own->is_set = false;
}

void times_names_read(struct inode *dir, int64_t pzxid, bool are_compared, int64_t now_ms)
{
    struct times *own = dir->times;
    if (own && own->entries_zxid && pzxid > own->entries_zxid && !are_compared) {
        times_entries_changed(dir, now_ms);
    }
    if (own) {
        own->entries_zxid = pzxid;
    }
}

void times_entry_read(struct inode *dir, int64_t ctime_ms)
{
    bool is_shown = watch_is_armed(dir->watch) || (dir->times && dir->times->has_moved);
    if (!is_shown && ctime_ms > real_mtime(dir)) {
        need(dir)->entries_ms = ctime_ms;
    }
}

void times_attr_changed(struct inode *inode, int64_t now_ms)
{
    need(inode)->attr_ms = later(now_ms, real_ctime(inode) + 1);
}

void times_data_changed(struct inode *inode)
{
    if (inode->times && inode->times->is_set) {
        need(inode)->is_set = false;
    }
}

/* Returns true if the file existed only in memory until just now, and no program has set its times.
 * Such a file takes the times of its new znode. */
static bool is_just_stored(const struct inode *inode, int64_t now_ms)
{
    return !st_ino_is_znode(inode->st_ino) && !times_is_set(inode) &&
           llabs(inode->stat.mtime - now_ms) < JUST_MS;
}

/* Freezes the atime and mtime that the inode currently shows, as if a program had set them
 * explicitly. Returns the inode's struct times. */
static struct times *set_shown(struct inode *inode)
{
    struct times *own = need(inode);
    if (!times_is_set(inode)) {
        own->mtime = own->atime = times_from_ms(real_mtime(inode));
    }
    own->is_set = true;
    return own;
}

void times_keep_shown(struct inode *inode, int64_t now_ms)
{
    if (is_just_stored(inode, now_ms)) {
        return;
    }
    struct times *own = set_shown(inode);
    own->set_mzxid = SET_FOR_NEXT;
    times_attr_changed(inode, now_ms);
    own->entries_ms = own->entries_zxid = 0;
    own->has_moved = false;
}

bool times_set(const struct inode_table *t, struct inode *inode, const struct timespec *atime,
               const struct timespec *mtime, int64_t now_ms)
{
    if (t->times.count >= TIMES_KEPT_MAX) {
        return false;
    }
    struct times *own = set_shown(inode);
    own->mtime = mtime ? *mtime : own->mtime;
    own->atime = atime ? *atime : own->atime;
    own->set_mzxid = inode->stat_known ? inode->stat.mzxid : SET_FOR_NEXT;
    times_attr_changed(inode, now_ms);
    return true;
}

void times_span_write(struct inode *inode, int32_t len)
{
    if (!inode->stat_known) {
        return;
    }
    struct times *own = set_shown(inode);
    own->set_mzxid = inode->stat.mzxid;
    own->spans_write = true;
    own->next_len = len;
    own->next_version = (int32_t)((uint32_t)inode->stat.version + 1);
}

void times_cancel_span(struct inode *inode)
{
    struct times *own = inode->times;
    if (own) {
        own->spans_write = false;
        own->is_set = own->is_set && inode->stat.version != own->next_version;
    }
}

void times_show(const struct inode *inode, struct stat *out)
{
    struct timespec real = times_from_ms(real_mtime(inode));
    out->st_ctim = times_from_ms(real_ctime(inode));
    out->st_mtim = times_is_set(inode) ? inode->times->mtime : real;
    out->st_atim = times_is_set(inode) ? inode->times->atime : real;
}
