/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_ANCHORS_H
#define CLIENT_ZKC_ZKC_ANCHORS_H

/*
 * Persistent znodes by which the mount recognizes its ensemble: another database has no znode with the same path, czxid and
 * ctime, unless it is a copy. A znode outlives its descendants, so only the topmost known ones are kept. If there are too
 * many, the oldest stay, and the last one seen. Pure. Starts as all 0.
 */
#include <stddef.h>
#include <stdint.h>

struct Stat;

enum { ZKC_ANCHORS_MAX = 8, ZKC_ANCHOR_PATH_BYTES = 256 };

struct zkc_anchor {
    int64_t czxid;
    int64_t ctime_ms;
    size_t path_len;
    char path[ZKC_ANCHOR_PATH_BYTES]; /* without the chroot */
};

struct zkc_anchors {
    struct zkc_anchor entries[ZKC_ANCHORS_MAX];
    size_t count;
};

/* Records the Stat of a reply. */
void zkc_anchors_note(struct zkc_anchors *a, const char *path, const struct Stat *stat);
/* Call when the znode is known to be gone. */
void zkc_anchors_forget(struct zkc_anchors *a, const char *path);

#endif
