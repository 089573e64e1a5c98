/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RECHECK_H
#define FUSEFS_CORE_READ_RECHECK_H

/*
 * Finds the changes that no watch reports. A server sends no event for a new ACL, and none to a
 * session that may not read the znode. zkserver sends such an event once the session may read
 * again, but Apache's server discards the watch. So the mount compares the cache with every Stat
 * that a getACL returns, and once per recheck_time with those of the next RECHECK_MOST znodes:
 *
 *      every recheck_time --> exists for the next RECHECK_MOST znodes
 *                         --> refresh_plan_after_stat --> reread whatever differs
 *
 * A read that is denied sets no watch on any server. The mount therefore tries one such znode again
 * every RECHECK_DENIED_MS, beginning with the latest. Each success leads to two more attempts at
 * once, so a repaired subtree is soon reread, while secrets that stay closed cost one request per
 * interval, however many they are.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

struct Stat;
struct core;
struct inode;

enum { RECHECK_MOST = 100, RECHECK_DENIED_MS = 1000 };

struct recheck {
    /* The inode at which the last round of checks stopped, with a reference. If it is NULL, the
     * next round starts at the first inode. */
    struct inode *last;
    struct list denied; /* struct inode_fetch.denied, in the order of the next attempts */
    bool has_denied_timer;
    /* The last inode whose cached value recheck_compare found outdated, and their number. */
    uint64_t outdated_ino;
    uint64_t outdated_count;
};

void recheck_init(struct recheck *r);

/* Starts the periodic checks, which continue until the session is closed. Does nothing if the
 * option recheck_time is 0. */
void recheck_start(struct core *core);

/* Records that a read of the inode was denied. Does nothing if the option recheck_time is 0. */
void recheck_note_denied(struct core *core, struct inode *inode);

/* Rereads the znode if a Stat, which was read without a watch, shows a change that the inode's
 * watches should have reported. Returns true in that case. */
bool recheck_compare(struct core *core, struct inode *inode, const struct Stat *stat);

/* Checks a cached file before it is locked. The lock is not granted until a missed change has been
 * read, if the caller sends the lock's last read after this call. */
void recheck_before_lock(struct core *core, const struct inode *inode);

#endif
