/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_LOCK_DIRECTORY_H
#define FUSEFS_CORE_OPS_LOCK_DIRECTORY_H

/* The directory NAME.lock, which is the conventional lock of the file NAME. SQLite uses it with the VFS unix-dotfile. */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct request;

/* Whether the path is the lock of a file that is open on this mount. */
bool lock_directory_guards_open_file(const struct core *core, const char *path);

/* Stores what must precede any rmdir: the caller's changes of the locked file, and all appended lines. done gets the result of the
 * former. The kept request and the path must stay valid until then. */
void lock_directory_store_first(struct request *r, const char *path, done_fn done, void *arg);

/* Completes a delete that is in doubt, in the background and however long the outage lasts. A znode with another czxid is
 * the next holder's, and stays. If the daemon ends first, it logs that the lock may remain. */
void lock_directory_finish_removal(struct core *core, const char *path, int64_t czxid);

/* Removes the lock file that the request has just created, if a signal ends the caller before its open returns. git can remove its
 * lock only from then on. Call it before the reply. */
void lock_directory_remove_if_abandoned(const struct request *r, const char *path, int64_t czxid);

#endif
