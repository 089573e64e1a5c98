/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_ZXID_REGRESSION_H
#define FUSEFS_CORE_READ_ZXID_REGRESSION_H

/*
 * The cache ignores replies that are older than its copy. In a new session such a reply is valid: zxids have regressed, as
 * after a restore (zkc_regression.h). So the Stat of each cached znode is checked first. If it is older than the copy, the copy
 * is backdated, and the following read finds and reports an ordinary change.
 */
struct core;

/* Issues that check. Call it before the znode is read. */
void zxid_regression_check(struct core *core, const char *path);

#endif
