/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_REPLACERS_H
#define FUSEFS_CORE_COMPAT_REPLACERS_H

/*
 * -o replacers: programs that replace a file by unlinking it and creating it again. Their unlink is deferred (deferred_unlink.h),
 * so that the znode survives. A file that the program may have read is exempt: mv and tar --remove-files read what they delete
 * for good.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "client/base/ensemble.h"

struct core;
struct inode;
struct request;

/* Records an open for reading. */
void replacers_note_reader(struct inode *inode, pid_t thread, int64_t now_ms);

/* Whether an unlink of the inode could be deferred: it is an ephemeral, or a file without a writer. inode may be NULL. */
bool replacers_may_apply(const struct core *core, const struct inode *inode);

/* Whether this unlink is to be deferred. started_ms is the result of PROC_QUERY_REPLACER. */
bool replacers_is_replacing(const struct request *r, const struct inode *inode, int64_t started_ms);

/* Tests whether the znode could be set and deleted now, without changing it. */
void replacers_dry_run(struct request *r, const char *path, int32_t version, zkc_done_fn done,
                       void *arg);
bool replacers_dry_run_passed(const struct zkc_result *result);

#endif
