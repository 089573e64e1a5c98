/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RECHECK_H
#define FUSEFS_CORE_READ_RECHECK_H

/*
 * Periodically checks cached znodes for changes that no watch has reported. If a session may not
 * read a znode when the znode changes, the server discards the session's watch without an event.
 * The server also sends no event for a new ACL. Without this check, the mount would show the old
 * value forever, even after the znode became readable again. Once per recheck_time, the mount reads
 * the Stat of the next RECHECK_MOST znodes, and rereads whatever differs from the cache:
 *
 *      every recheck_time --> exists for the next RECHECK_MOST znodes
 *                         --> refresh_plan_after_stat --> reread whatever differs
 *
 * So a mount that caches at most RECHECK_MOST znodes notices such a change within one interval, and
 * no mount checks more than RECHECK_MOST znodes per interval.
 */
struct core;
struct inode;

enum { RECHECK_MOST = 100 };

struct recheck {
    /* The inode at which the last round of checks stopped, with a reference. If it is NULL, the
     * next round starts at the first inode. */
    struct inode *last;
};

/* Starts the periodic checks, which continue until the session is closed. Does nothing if the
 * option recheck_time is 0. */
void recheck_start(struct core *core);

#endif
