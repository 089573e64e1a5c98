/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_LOCK_DIRECTORY_H
#define FUSEFS_CORE_OPS_LOCK_DIRECTORY_H

/* Supports programs that lock a file NAME by creating the directory NAME.lock, as SQLite does with
 * its unix-dotfile VFS. It also cleans up lock files such as git's. */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct request;

/* Returns true if the path is NAME.lock for a file NAME that is open on this mount. */
bool lock_directory_guards_open_file(const struct core *core, const char *path);

/* Stores the data that must reach ZooKeeper before an rmdir, because removing a directory may
 * release a lock. If the directory is NAME.lock, the caller's changes to the file NAME are stored.
 * Unless that fails or no server is connected, the complete appended lines of all files are stored
 * too. The callback `done` receives the result of storing NAME, or ZOK if no attempt was made, as
 * with a handle that has already failed. The request and the path must stay valid until `done` is
 * called. */
void lock_directory_store_first(struct request *r, const char *path, done_fn done, void *arg);

/* Deletes a lock's znode after an outage has made the first delete fail or has hidden its outcome.
 * It retries in the background for as long as the outage lasts. A znode with a different czxid
 * belongs to the next lock holder, and is not deleted. If the server refuses the delete or the
 * daemon stops first, it logs that the lock may remain. */
void lock_directory_finish_removal(struct core *core, const char *path, int64_t czxid);

/* Removes the lock file that the request has just created, if the open has already failed with
 * EINTR, or if a signal is about to kill the caller. This is needed because git can clean up its
 * lock file only after the open has succeeded. Call this function before replying to the
 * request. */
void lock_directory_remove_if_abandoned(const struct request *r, const char *path, int64_t czxid);

#endif
