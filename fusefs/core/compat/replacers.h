/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_REPLACERS_H
#define FUSEFS_CORE_COMPAT_REPLACERS_H

/*
 * Implements -o replacers, which names programs that replace a file by unlinking it and creating it
 * again. The mount defers the unlink of such a program (deferred_unlink.h), so that the znode
 * survives. The unlink is not deferred if the program may have read the file, because mv and tar
 * --remove-files read a file before they delete it permanently.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "client/base/ensemble.h"

struct core;
struct inode;
struct request;

/* Records that the thread has opened the file for reading. */
void replacers_note_reader(struct inode *inode, pid_t thread, int64_t now_ms);

/* Returns true if the deletion of the inode's znode could be deferred after an unlink. The mount
 * must be connected, and the file must be either ephemeral or not open for writing. inode may be
 * NULL. */
bool replacers_may_apply(const struct core *core, const struct inode *inode);

/* Returns true if this unlink should be deferred, because the caller is probably replacing the
 * file. started_ms is the result of PROC_QUERY_REPLACER. */
bool replacers_is_replacing(const struct request *r, const struct inode *inode, int64_t started_ms);

/* Tests whether the znode could be set and deleted now, without changing it. */
void replacers_dry_run(struct request *r, const char *path, int32_t version, zkc_done_fn done,
                       void *arg);
bool replacers_dry_run_passed(const struct zkc_result *result);

#endif
