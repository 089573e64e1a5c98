/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_LOCK_RIVAL_H
#define CTL_LOCK_RIVAL_H

/* Notices that Curator or kazoo uses a path which zkfsctl locks as a file. Their lock consists of
 * the znode's children, so neither side waits for the other. */
#include <stdbool.h>
#include <stdint.h>

/* A znode's counters when its lock was taken. */
struct lock_rival {
    int64_t czxid;
    int64_t cversion;
    int64_t aversion;
};

/* Reads the counters of the file that is locked through the descriptor. Returns -CTL_EPARENT if the
 * file is evidently an idle lock of Curator or kazoo, and otherwise 0 or another -errno. */
int lock_rival_check(const char *path, int fd, struct lock_rival *out);
/* Returns true if the znode has certainly had a child since lock_rival_check. */
bool lock_rival_has_come(const char *path, const struct lock_rival *before);

#endif
