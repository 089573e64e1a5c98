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
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"
#include "client/base/ensemble.h"

struct mirror;

/* What a znode counts towards the size limit, beside its path and its record. */
enum { MIRROR_ZNODE_BYTES = 128 };

/* Visits at a time, each with one read in flight. This is the disk cache's share of the mount's window. */
enum { MIRROR_VISITS_MAX = 64 };

enum mirror_state {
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

/* paths is borrowed; see scope.h. The first pass returns every znode. */
struct mirror *mirror_new(const char *paths, size_t max_bytes, uint64_t seed);
/* No read may be outstanding. m may be NULL. */
void mirror_free(struct mirror *m);

enum mirror_state mirror_state(const struct mirror *m);
/* ZKC_TOO_LARGE, ZKC_NO_MEMORY, the result of a failed read, or what mirror_fail was given. */
int mirror_error(const struct mirror *m);
void mirror_fail(struct mirror *m, int rc);
/* What counts towards the size limit. */
size_t mirror_bytes(const struct mirror *m);

/* The znode may have changed, or lost a watch. Paths that the mirror does not hold are ignored. */
void mirror_invalidate(struct mirror *m, const char *path);
/* The same for the znode and its children. */
void mirror_invalidate_dir(struct mirror *m, const char *path);
void mirror_invalidate_all(struct mirror *m);
/* Takes the reply to someone else's read, which may reveal a new ACL. No watch reports one. */
void mirror_observe(struct mirror *m, const char *path, const struct zkc_result *result);
/* Has the next pass compare the Stats of the next count znodes, in rotation. */
void mirror_recheck(struct mirror *m, size_t count);

void mirror_begin_pass(struct mirror *m);
/* NULL if there is none to send now. */
struct mirror_read *mirror_next_read(struct mirror *m);
void mirror_on_reply(struct mirror *m, struct mirror_read *read, const struct zkc_result *result);
/* Appends the pass's struct mirror_change, oldest first. */
void mirror_end_pass(struct mirror *m, struct list *changes);
void mirror_free_changes(struct list *changes);

#endif
