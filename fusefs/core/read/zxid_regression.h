/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_ZXID_REGRESSION_H
#define FUSEFS_CORE_READ_ZXID_REGRESSION_H

/*
 * A new session may find a tree that was restored from a backup, or rebuilt. The cache ignores a Stat that is older than its
 * own. So the first Stat of each znode in a session is checked, and a copy that is ahead of it is dated back to just before it.
 */
#include <stdbool.h>

struct Stat;
struct core;
struct inode;

/* Whether the inode has been checked in this session. */
bool zxid_regression_is_checked(const struct core *core, const struct inode *inode);

/* Call it before the cache learns of the Stat. */
void zxid_regression_check(struct core *core, struct inode *inode, const struct Stat *now);

#endif
