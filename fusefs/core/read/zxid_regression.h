/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_ZXID_REGRESSION_H
#define FUSEFS_CORE_READ_ZXID_REGRESSION_H

/*
 * The cache takes no notice of an answer that is older than its copy. In a new session such an answer is right: the ensemble
 * went back, as after a restore (zkc_history.h). So each znode that was known is looked at there before it is read again. If it
 * is older than the copy, the copy is made a little older still. The read that follows then finds a change like any other, and
 * announces it.
 */
struct core;

/* Asks for that look. The reads of the znode have to be asked for after it. */
void zxid_regression_check(struct core *core, const char *path);

#endif
