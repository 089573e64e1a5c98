/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_ZXID_REGRESSION_H
#define FUSEFS_CORE_READ_ZXID_REGRESSION_H

/*
 * Detects that the ensemble's data has gone back in time, because the tree was restored from a
 * backup or rebuilt. The cache normally ignores a Stat that is older than its own copy, so it would
 * miss such a change.
 *
 * The mount therefore checks the first Stat that a session receives for each znode. If the cached
 * Stat is newer, the cached Stat is backdated to just before the received Stat. The cache then
 * accepts the received Stat as a change.
 */
#include <stdbool.h>

struct Stat;
struct core;
struct inode;

/* Returns true if zxid_regression_check has already checked the inode in the current session. */
bool zxid_regression_is_checked(const struct core *core, const struct inode *inode);

/* Compares the inode's cached Stat with `now`, the Stat from the server. If the cached Stat is
 * newer, backdates it so that the cache will accept `now`. Call this before passing `now` to the
 * cache. */
void zxid_regression_check(struct core *core, struct inode *inode, const struct Stat *now);

#endif
