/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_ZXID_REGRESSION_H
#define FUSEFS_CORE_READ_ZXID_REGRESSION_H

/*
 * Detects that the ensemble's data has gone back in time. A new session may find a tree that was
 * restored from a backup or rebuilt, but the cache normally ignores a Stat that is older than its
 * own copy. So the first Stat that a session receives for each znode is checked. If the cached copy
 * is newer, it is backdated to just before that Stat, so that the cache accepts the Stat as a
 * change.
 */
#include <stdbool.h>

struct Stat;
struct core;
struct inode;

/* Returns true if zxid_regression_check has already checked the inode in the current session. */
bool zxid_regression_is_checked(const struct core *core, const struct inode *inode);

/* Backdates the inode's cached Stat if it is newer than `now`, the Stat from the server. Call this
 * before passing `now` to the cache. */
void zxid_regression_check(struct core *core, struct inode *inode, const struct Stat *now);

#endif
