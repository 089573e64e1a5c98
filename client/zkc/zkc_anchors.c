/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_anchors.h"

#include <stdbool.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#include "common/path_below.h"

void zkc_anchors_forget(struct zkc_anchors *a, const char *path)
{
    size_t len = strlen(path);
    for (size_t i = a->count; i > 0; i--) {
        struct zkc_anchor *anchor = &a->entries[i - 1];
        if (path_is_within_len(anchor->path, anchor->path_len, path, len)) {
            a->count--;
            memmove(anchor, &a->entries[a->count], sizeof(*anchor));
        }
    }
}

static struct zkc_anchor *find_room(struct zkc_anchors *a)
{
    if (a->count < ZKC_ANCHORS_MAX) {
        return &a->entries[a->count++];
    }
    struct zkc_anchor *youngest = &a->entries[0];
    for (size_t i = 1; i < a->count; i++) {
        if (a->entries[i].czxid > youngest->czxid) {
            youngest = &a->entries[i];
        }
    }
    return youngest;
}

void zkc_anchors_note(struct zkc_anchors *a, const char *path, const struct Stat *stat)
{
    /* Skip ephemeral znodes, and the built-in znodes that every database has, whose czxid is 0. */
    if (stat->czxid == 0 || stat->ephemeralOwner != 0) {
        return;
    }
    size_t len = strlen(path);
    for (size_t i = 0; i < a->count; i++) {
        const struct zkc_anchor *above = &a->entries[i];
        if (above->path_len < len && path_is_within_len(path, len, above->path, above->path_len)) {
            return;
        }
    }
    if (len >= ZKC_ANCHOR_PATH_BYTES) {
        return;
    }
    zkc_anchors_forget(a, path);
    struct zkc_anchor *anchor = find_room(a);
    anchor->czxid = stat->czxid;
    anchor->ctime_ms = stat->ctime;
    anchor->path_len = len;
    memcpy(anchor->path, path, len + 1);
}
