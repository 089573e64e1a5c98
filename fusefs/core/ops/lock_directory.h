/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_LOCK_DIRECTORY_H
#define FUSEFS_CORE_OPS_LOCK_DIRECTORY_H

/* The directory NAME.lock, which is the conventional lock of the file NAME. SQLite uses it with the VFS unix-dotfile. */
#include <stdint.h>

struct core;
struct inode;

/* Returns the known file whose lock has this path, or NULL. */
const struct inode *lock_directory_find_file(const struct core *core, const char *path);

/* Completes a delete that is in doubt, in the background and however long the outage lasts. A znode with another czxid is
 * the next holder's, and stays. If the daemon ends first, it logs that the lock may remain. */
void lock_directory_finish_removal(struct core *core, const char *path, int64_t czxid);

#endif
