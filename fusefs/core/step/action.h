/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_ACTION_H
#define FUSEFS_CORE_STEP_ACTION_H

/* Adds actions to the output of the current call of mount_step. An action is a side effect, such as
 * a log message, that the I/O layer executes after mount_step has returned. See zk_request.h for
 * ZooKeeper requests, and request.h for FUSE replies. */
#include <stdint.h>

#include "common/log.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/cause.h"

struct core;
struct fuse_pollhandle;

/* Initializes an empty list of actions. mount_step calls this function. */
void actions_init(struct mount_actions *actions);

/* Adds a copy of the action to the output of the current call of mount_step. Takes ownership of
 * take->text and take->more. */
void action_add(struct core *core, const struct action *take);

/*
 * Invalidates the inode's attributes in the kernel before the next FUSE reply is sent. The
 * invalidation does not block, so it is allowed in any call of mount_step.
 *
 * Since Linux 5.8, the kernel does not cache the reply to a LOOKUP or GETATTR that was pending
 * during an invalidation, and only passes that reply to the calling program. So the kernel keeps
 * the old file size, which readers of the cached pages still need.
 */
void action_inval_attr(struct core *core, uint64_t ino);

/* Frees a poll handle without waking the process that polls. take_poll may be NULL. */
void action_free_poll(struct core *core, struct fuse_pollhandle *take_poll);

/* Writes a line to the log. module must be a string literal. */
__attribute__((format(printf, 4, 5))) void action_log(struct core *core, enum log_level level,
                                                      const char *module, const char *fmt, ...);

/* Logs a failure to save a file. The line has the message, the errno's text and the cause. */
__attribute__((format(printf, 5, 6))) void
action_log_failure(struct core *core, enum log_level level, const char *module,
                   struct failure failure, const char *fmt, ...);

/* Queries /proc, and passes the result to done in a later call of mount_step. */
void action_proc_query(struct core *core, struct proc_query question,
                       void (*done)(void *arg, const struct proc_query *p), void *arg);

#endif
