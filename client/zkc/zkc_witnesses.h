/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_WITNESSES_H
#define CLIENT_ZKC_ZKC_WITNESSES_H

/*
 * Keeps the "witnesses": the most recently changed znodes that the mount has seen. After a
 * reconnect, a witness that still shows its change proves that the ensemble has all earlier changes
 * too. A witness that has changed again proves nothing, so the next older witness decides.
 *
 * A creation that the ensemble has lost looks like a deletion, and so is poor evidence. Creations
 * and other changes are therefore each entitled to half of the entries. For the same reason, many
 * changes in one subtree evict each other before they evict other entries.
 *
 * The module does no I/O, and is private to client/zkc. Zero-initialise the struct before use.
 */
#include <stddef.h>
#include <stdint.h>

struct Stat;

enum { ZKC_WITNESSES_MAX = 256, ZKC_WITNESS_ANCESTORS = 2 };

enum zkc_witness_kind { ZKC_WITNESS_CREATED, ZKC_WITNESS_CHANGED, ZKC_WITNESS_KINDS };

struct zkc_witness {
    int64_t zxid; /* the zxid of the znode's newest change */
    uint64_t hash;
    /* Hashes of the paths of the znode's parent and grandparent. */
    uint64_t ancestors[ZKC_WITNESS_ANCESTORS];
    char *path; /* owned */
    /* These fields are copied from the znode's Stat. They are all 0 if the entry was moved here
     * from a deleted descendant (zkc_witness_move_up). The zxid field then holds the newest change
     * of that descendant. */
    int64_t czxid, mzxid, pzxid, mtime_ms;
};

struct zkc_witnesses {
    struct zkc_witness entries[ZKC_WITNESSES_MAX]; /* unordered; each path appears at most once */
    size_t count;
    /* For each kind of entry, the zxid of the last entry that was dropped because the array was
     * full. */
    int64_t dropped_zxid[ZKC_WITNESS_KINDS];
};

enum zkc_testimony { ZKC_TESTIMONY_INTACT, ZKC_TESTIMONY_OVERWRITTEN, ZKC_TESTIMONY_LOST };

/* Records the Stat from a reply, if the znode's last change is recent enough to be kept. */
void zkc_witnesses_note(struct zkc_witnesses *all, const char *path, const struct Stat *stat);
/* Moves the entry of a deleted znode to its parent, so that short-lived znodes do not evict other
 * entries. Call it when the znode is known to be gone. */
void zkc_witnesses_note_deleted(struct zkc_witnesses *all, const char *path);
/* Copies all entries into *out, sorted newest first. */
void zkc_witnesses_copy_sorted(const struct zkc_witnesses *all, struct zkc_witnesses *out);
void zkc_witnesses_clear(struct zkc_witnesses *all);

/* Compares a recorded change with the znode's current Stat. Returns whether the change is intact,
 * was overwritten by a later change, or was lost. */
enum zkc_testimony zkc_witness_compare(const struct zkc_witness *witness, const struct Stat *now);
/* Makes the entry of a deleted znode refer to the znode's parent instead. The parent can stand in
 * for the znode, because the deletion has raised the parent's pzxid. The entry must not be for the
 * root. */
void zkc_witness_move_up(struct zkc_witness *witness);

/* Returns the zxid of the last change to the znode's data or list of children. */
int64_t zkc_newest_zxid(const struct Stat *stat);

#endif
