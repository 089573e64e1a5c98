/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_BACKGROUND_STAT_H
#define FUSEFS_CORE_READ_BACKGROUND_STAT_H

/* Reads a znode's Stat in the background, without a watch and without pinning its inode. */
struct core;
struct inode;
struct zkc_result;

/* Takes the answer, and the inode that stands for the path by then. It is not called if there is none. */
typedef void (*background_stat_fn)(struct core *core, struct inode *inode,
                                   const struct zkc_result *result);

/* Asks for the Stat at the path, however long that takes. */
void background_stat(struct core *core, const char *path, background_stat_fn fn);

#endif
