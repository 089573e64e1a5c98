/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_LOOK_H
#define FUSEFS_CORE_READ_LOOK_H

/* A look at the Stat of a znode in the background, without a watch and without holding its inode. */
struct core;
struct inode;
struct zkc_result;

/* Takes the answer, and the inode that stands for the path by then. It is not called if there is none. */
typedef void (*look_fn)(struct core *core, struct inode *inode, const struct zkc_result *result);

/* Asks for the Stat at the path, however long that takes. */
void look_at(struct core *core, const char *path, look_fn fn);

#endif
