/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_WITNESSES_H
#define CLIENT_ZKC_ZKC_WITNESSES_H

/*
 * The most recently changed znodes that the mount has seen. After a reconnect, one that still has its change proves that the
 * ensemble has all earlier changes too. One that has changed again proves nothing, so the next older one decides. Pure.
 * Private to zkc*.c. Starts as all 0.
 *
 * A lost creation looks like a deletion, and so is poor evidence. Creations and other changes are therefore each entitled to
 * half of the entries. For the same reason, many changes in one subtree displace each other before they displace the rest.
 */
#include <stddef.h>
#include <stdint.h>

struct Stat;

enum { ZKC_WITNESSES_MAX = 256, ZKC_WITNESS_ANCESTORS = 2 };

enum zkc_witness_kind { ZKC_WITNESS_CREATED, ZKC_WITNESS_CHANGED, ZKC_WITNESS_KINDS };

struct zkc_witness {
    int64_t zxid; /* of its newest change */
    uint64_t hash;
    uint64_t ancestors[ZKC_WITNESS_ANCESTORS]; /* hashes of its parent and of its grandparent */
    char *path;                                /* owned */
    /* As in its Stat. All are 0 if it stands for a deleted descendant, whose newest change zxid is. */
    int64_t czxid, mzxid, pzxid, mtime_ms;
};

struct zkc_witnesses {
    struct zkc_witness entries[ZKC_WITNESSES_MAX]; /* in no order; each path once */
    size_t count;
    int64_t dropped_zxid[ZKC_WITNESS_KINDS]; /* the newest for which there was no room */
};

enum zkc_testimony { ZKC_TESTIMONY_INTACT, ZKC_TESTIMONY_OVERWRITTEN, ZKC_TESTIMONY_LOST };

/* Records the Stat of a reply. */
void zkc_witnesses_note(struct zkc_witnesses *all, const char *path, const struct Stat *stat);
/* Call when the znode is known to be gone. Its parent takes its place, so that short-lived znodes displace no others. */
void zkc_witnesses_note_deleted(struct zkc_witnesses *all, const char *path);
/* Fills out with copies, the newest first. */
void zkc_witnesses_copy_sorted(const struct zkc_witnesses *all, struct zkc_witnesses *out);
void zkc_witnesses_clear(struct zkc_witnesses *all);

/* Compares a witness with the present Stat of its path. */
enum zkc_testimony zkc_witness_compare(const struct zkc_witness *witness, const struct Stat *now);
/* Makes it stand for its znode at the parent, whose pzxid a deletion raises. It must not be the root. */
void zkc_witness_move_up(struct zkc_witness *witness);

/* Returns the zxid of the last change to the znode's data or list of children. */
int64_t zkc_newest_zxid(const struct Stat *stat);

#endif
