/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_MIRROR_H
#define FUSEFS_CACHE_MIRROR_H

/*
 * The mirror decides which znodes to read from the ensemble in order to keep the disk cache
 * complete and current. It holds each znode's Stat in memory, but not its data. It performs no I/O.
 *
 *      watch event --> dirty znodes --> pass --> changes, committed in one transaction
 *
 * A pass is one round of reads. It visits the znodes that were dirty when it began, and any new
 * znodes that it finds below them. Later events wait for the next pass, so a pass ends no matter
 * how busy the tree is. A visit is the following series of reads of one znode, which sets a child
 * watch and a data watch:
 *
 *      getChildren --+-- same Stat --> exists
 *                    +-- changed ----> getData --> getACL --> record
 *
 * All replies of a visit must have the same czxid and ACL version, or the visit starts again. Data
 * are therefore never stored with an ACL that they did not have.
 *
 * A large directory is not listed again for each change. Its visits end by adding a recursive
 * watch, whose events name the new and the deleted entries. Nothing relies on that watch: the next
 * visit begins with the directory's Stat, and lists the directory unless the events explain its
 * cversion and numChildren. The watch reports every single change below the directory, however busy
 * that is. So it is removed once its events have cost as much as a listing, until a visit finds
 * that the entries have changed.
 *
 * A withdrawal is a change that may forbid serving what is cached: a deletion, a new ACL or a new
 * czxid. It must reach the disk even if its pass is never committed, so the mirror also keeps
 * withdrawals in a separate list. The mirror is frozen when it exceeds the size limit or an error
 * occurs. A frozen mirror adds no znodes and returns only withdrawals.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"
#include "common/proto/wire.h"
#include "client/base/ensemble.h"

struct mirror;
struct record;

/* The fixed overhead that each znode counts towards the cache's size limit, in addition to its path
 * and its stored record. */
enum { MIRROR_ZNODE_BYTES = 128 };

/* The maximum number of znodes that are read concurrently, each with one request in flight. This is
 * the disk cache's share of the mount's limit on background reads. */
enum { MIRROR_VISITS_MAX = 64 };

/* The state of the mirror, which determines the functions that the caller must call next. */
enum mirror_state {
    /* The caller must load the existing records with mirror_seed, and then call mirror_end_seed. */
    MIRROR_NEW,
    MIRROR_CLEAN,
    MIRROR_DIRTY, /* Some znodes need to be read. The caller must call mirror_begin_pass. */
    /* Reads are in progress. The caller must call mirror_next_read and mirror_on_reply. */
    MIRROR_READING,
    MIRROR_READ, /* All reads have completed. The caller must call mirror_end_pass. */
    /* The mirror has failed permanently, and no read is outstanding. mirror_error returns the
     * cause. */
    MIRROR_FAILED,
};

enum mirror_read_kind {
    MIRROR_CHILDREN, /* sets a child watch */
    MIRROR_EXISTS,   /* sets a data watch */
    MIRROR_GET,      /* sets a data watch */
    MIRROR_GET_ACL,
    MIRROR_COUNT, /* an exists request that sets a child watch */
    MIRROR_WATCH, /* zkc_watch_entries */
};

/* Returns true for the requests that only save work, so that their failure does no harm. */
static inline bool mirror_is_optional(enum mirror_read_kind kind)
{
    return kind == MIRROR_COUNT || kind == MIRROR_WATCH;
}

/* A read that the caller must send to ZooKeeper. The mirror owns the struct, which stays valid
 * until mirror_on_reply is called for it. */
struct mirror_read {
    enum mirror_read_kind kind;
    char *path;
    int64_t pzxid; /* for MIRROR_WATCH */
    void *sender;  /* for the caller's own use */
    int retry_ms;  /* for the caller's own use */
};

struct mirror_change {
    struct list link;
    struct buf record; /* the znode's encoded record; empty if the znode was deleted */
    char path[];
};

/* Creates a mirror, which tracks the znodes that the disk cache must read. `paths` names the
 * subtrees to cache (see scope.h), and is borrowed. The first round of reads covers every znode,
 * and returns those that differ from the records given to mirror_seed. A directory is large if it
 * has at least large_count entries, unless that number is 0. */
struct mirror *mirror_new(const char *paths, size_t max_bytes, int large_count, uint64_t seed);
/* Frees the mirror, which may be NULL. No read may be outstanding. */
void mirror_free(struct mirror *m);

/* Loads one record of the existing disk cache into the mirror. bytes is the encoding of r. Parents
 * must be loaded before their children. */
void mirror_seed(struct mirror *m, const char *path, const struct record *r, struct slice bytes);
/* Ends the loading of existing records. Calls of mirror_withdraw and mirror_observe that were made
 * earlier take effect now. */
void mirror_end_seed(struct mirror *m);

enum mirror_state mirror_state(const struct mirror *m);
/* Returns the error that has stopped the mirror from updating the cache, or ZOK if there is none.
 * The error is ZKC_TOO_LARGE, ZKC_NO_MEMORY, the result of a failed read, or the code that was
 * passed to mirror_freeze. */
int mirror_error(const struct mirror *m);
/* Freezes the mirror permanently, with rc as the reason. From then on it adds no znodes, and
 * reports only deleted or replaced znodes and ACL changes. */
void mirror_freeze(struct mirror *m, int rc);
/* Returns the number of bytes that count towards the cache's size limit. */
size_t mirror_bytes(const struct mirror *m);

/* Schedules the znode to be read again, because it may have changed or lost a watch. Ignores paths
 * that the mirror does not track. */
void mirror_invalidate(struct mirror *m, const char *path);
/* Records that the znode has new data or children, but delays reading the znode until
 * mirror_end_deferral. The znode is read sooner if another change requires that. The watch that
 * fired is not renewed in the meantime, so further changes cause no work. A deletion is still
 * noticed, because each readable znode in a cached subtree has both a data watch and a child
 * watch. */
void mirror_defer(struct mirror *m, const char *path);
void mirror_end_deferral(struct mirror *m);
bool mirror_has_deferred(const struct mirror *m);
/* Schedules the znode and its direct children to be read again. */
void mirror_invalidate_dir(struct mirror *m, const char *path);
void mirror_invalidate_all(struct mirror *m);
/* Records that the znode was deleted or, if is_deleted is false, that it has a new ACL. */
void mirror_withdraw(struct mirror *m, const char *path, bool is_deleted);
/* Records that the znode exists. If mirror_withdraw had reported the znode as deleted, the znode
 * must have been recreated, and is now treated as if its ACL had changed. */
void mirror_note_created(struct mirror *m, const char *path);
/* Records an event that any watch has raised for the entry `name` of the directory `dir`. Events
 * must arrive in their order among the replies, but they may be missing or repeated. */
void mirror_on_entry(struct mirror *m, int type, const char *dir, const char *name);
/* Inspects the reply to one of the mount's ordinary reads. The reply may reveal a
 * deletion, or an ACL change, which no watch reports. */
void mirror_observe(struct mirror *m, const char *path, const struct zkc_result *result);
/* Schedules `count` znodes for a check that their cached Stats are still current. The checks run in
 * the next round of reads (mirror_begin_pass). Successive calls cycle through all znodes. */
void mirror_recheck(struct mirror *m, size_t count);

void mirror_begin_pass(struct mirror *m);
/* Returns the next read to send to ZooKeeper, or NULL if there is none at the moment. */
struct mirror_read *mirror_next_read(struct mirror *m);
/* Returns a path that the caller must pass to zkc_unwatch_entries and then free, or NULL. Call this
 * after mirror_on_reply and mirror_on_entry. */
char *mirror_next_unwatch(struct mirror *m);
void mirror_on_reply(struct mirror *m, struct mirror_read *read, const struct zkc_result *result);
/* Ends the round of reads that mirror_begin_pass started, and appends the results to two lists of
 * struct mirror_change. The list `changes` receives all changes, oldest first, or nothing if
 * mirror_error reports an error. The list `withdrawals` receives only the deletions and ACL
 * changes. The caller needs `withdrawals` only if it does not store `changes` in the database. */
void mirror_end_pass(struct mirror *m, struct list *changes, struct list *withdrawals);

bool mirror_has_withdrawals(const struct mirror *m);
/* Appends the pending deletions and ACL changes to the list `withdrawals`. Use this when the cache
 * cannot be updated normally, for example during an outage. A znode whose new ACL has not been read
 * yet gets a record that denies every read. */
void mirror_take_withdrawals(struct mirror *m, struct list *withdrawals);

void mirror_free_changes(struct list *changes);

#endif
