/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_ANCHORS_H
#define CLIENT_ZKC_ZKC_ANCHORS_H

/*
 * Keeps a few "anchors": persistent znodes by which the mount recognises its own ensemble. No other
 * database has a znode with the same path, czxid and ctime, unless it is a copy. A znode outlives
 * its descendants, so only the topmost known znodes are kept. When the set is full, a new anchor
 * replaces the most recently created one. The module does no I/O. Zero-initialise the struct before
 * use.
 */
#include <stddef.h>
#include <stdint.h>

struct Stat;

enum { ZKC_ANCHORS_MAX = 8, ZKC_ANCHOR_PATH_BYTES = 256 };

struct zkc_anchor {
    int64_t czxid;
    int64_t ctime_ms;
    size_t path_len;
    char path[ZKC_ANCHOR_PATH_BYTES]; /* the znode's path, without the chroot */
};

struct zkc_anchors {
    struct zkc_anchor entries[ZKC_ANCHORS_MAX];
    size_t count;
};

/* Records the znode as an anchor (a znode that identifies the ensemble), if it is suitable. stat
 * comes from a server's reply. */
void zkc_anchors_note(struct zkc_anchors *a, const char *path, const struct Stat *stat);
/* Forgets the znode and its descendants. Call it when the znode is known to have been deleted. */
void zkc_anchors_forget(struct zkc_anchors *a, const char *path);

#endif
