/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_MIRROR_H
#define FUSEFS_CACHE_MIRROR_H

/*
 * Decides what to read from the ensemble to keep the disk cache complete. It holds each znode's Stat, but no data. Pure.
 *
 *      watch event --> dirty znodes --> pass: reads --> changes, which the caller commits in one transaction
 *
 * A pass visits the znodes that were dirty at its start, and the new ones that it finds below them. Later events wait for the
 * next pass, so a pass ends however busy the tree is. A visit leaves a child watch and a data watch:
 *
 *      getChildren --+-- same Stat --> exists
 *                    +-- changed ----> getData --> getACL --> record
 *
 * The replies of a visit must have one czxid and one ACL version, or it starts again. So data are never stored with an ACL that
 * they did not have.
 *
 * A withdrawal is a change that takes something back: a deletion, or a new ACL or czxid. It must reach the copy even if its pass
 * does not, so the mirror also keeps it in a list of its own. A frozen mirror, such as one above the size limit, adds no znodes and
 * returns only withdrawals.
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

/* What a znode counts towards the size limit, beside its path and its record. */
enum { MIRROR_ZNODE_BYTES = 128 };

/* Visits at a time, each with one read in flight. This is the disk cache's share of the mount's window. */
enum { MIRROR_VISITS_MAX = 64 };

enum mirror_state {
    MIRROR_NEW, /* call mirror_seed and mirror_end_seed */
    MIRROR_CLEAN,
    MIRROR_DIRTY,   /* call mirror_begin_pass */
    MIRROR_READING, /* call mirror_next_read and mirror_on_reply */
    MIRROR_READ,    /* call mirror_end_pass */
    MIRROR_FAILED,  /* for good, and no read is outstanding; see mirror_error */
};

enum mirror_read_kind { MIRROR_CHILDREN, MIRROR_EXISTS, MIRROR_GET, MIRROR_GET_ACL };

/* Owned by the mirror, and valid until its reply. All but MIRROR_GET_ACL must leave a watch. */
struct mirror_read {
    enum mirror_read_kind kind;
    char *path;
    void *sender; /* for the caller */
    int retry_ms; /* the same */
};

struct mirror_change {
    struct list link;
    struct buf record; /* empty: the znode is deleted */
    char path[];
};

/* paths is borrowed; see scope.h. The first pass reads every znode, and returns those that differ from the seed. */
struct mirror *mirror_new(const char *paths, size_t max_bytes, uint64_t seed);
/* No read may be outstanding. m may be NULL. */
void mirror_free(struct mirror *m);

/* Takes a record of the existing copy, and its encoding. Parents come before their children. */
void mirror_seed(struct mirror *m, const char *path, const struct record *r, struct slice bytes);
/* Also applies the withdrawals and observations that have come meanwhile. */
void mirror_end_seed(struct mirror *m);

enum mirror_state mirror_state(const struct mirror *m);
/* Why it is frozen or has failed: ZKC_TOO_LARGE, ZKC_NO_MEMORY, the result of a read, or what mirror_freeze was given. Else ZOK. */
int mirror_error(const struct mirror *m);
/* For good. */
void mirror_freeze(struct mirror *m, int rc);
/* What counts towards the size limit. */
size_t mirror_bytes(const struct mirror *m);

/* The znode may have changed, or lost a watch. Paths that the mirror does not hold are ignored. */
void mirror_invalidate(struct mirror *m, const char *path);
/* The znode has new data or children, which no pass reads before mirror_end_deferral, unless the znode is due for another reason.
 * Until then that watch is not renewed, so further changes cost nothing. The other one still reports a deletion. */
void mirror_defer(struct mirror *m, const char *path);
void mirror_end_deferral(struct mirror *m);
bool mirror_has_deferred(const struct mirror *m);
/* Like mirror_invalidate, for the znode and its children. */
void mirror_invalidate_dir(struct mirror *m, const char *path);
void mirror_invalidate_all(struct mirror *m);
/* The znode is known to be deleted, or else to have a new ACL. */
void mirror_withdraw(struct mirror *m, const char *path, bool is_deleted);
/* The znode exists. If it was withdrawn as deleted, it has been replaced, and counts as one with a new ACL. */
void mirror_note_created(struct mirror *m, const char *path);
/* Takes the reply to a read of the core, which may reveal a deletion or a new ACL. No watch reports the latter. */
void mirror_observe(struct mirror *m, const char *path, const struct zkc_result *result);
/* Has the next pass compare the Stats of the next count znodes, in rotation. */
void mirror_recheck(struct mirror *m, size_t count);

void mirror_begin_pass(struct mirror *m);
/* NULL if there is none to send now. */
struct mirror_read *mirror_next_read(struct mirror *m);
void mirror_on_reply(struct mirror *m, struct mirror_read *read, const struct zkc_result *result);
/* Appends the pass's struct mirror_change, oldest first, and the withdrawals, which are needed only if the changes are not
 * committed. A frozen mirror has no changes. */
void mirror_end_pass(struct mirror *m, struct list *changes, struct list *withdrawals);

bool mirror_has_withdrawals(const struct mirror *m);
/* Appends them, for when no pass can end. A znode whose new ACL has not been read yet gets a record that refuses every read. */
void mirror_take_withdrawals(struct mirror *m, struct list *withdrawals);

void mirror_free_changes(struct list *changes);

#endif
