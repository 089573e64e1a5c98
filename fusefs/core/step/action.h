/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_ACTION_H
#define FUSEFS_CORE_STEP_ACTION_H

/* Adds actions to the current step of the core. An action is a side effect, such as a log message,
 * that the I/O layer executes after the step. See zk_request.h for ZooKeeper requests, and
 * request.h for FUSE replies. */
#include <stdint.h>

#include "common/log.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/cause.h"

struct core;
struct fuse_pollhandle;

/* Initializes an empty list of actions. mount_step calls this function. */
void actions_init(struct mount_actions *actions);

/* Adds a copy of the action to the current step, and takes ownership of take->text and
 * take->more. */
void action_add(struct core *core, const struct action *take);

/* Invalidates the inode's attributes in the kernel before the next reply is sent. This does not
 * block, so any step may do it. Since Linux 5.8, the kernel then passes the reply to a pending
 * LOOKUP or GETATTR to the calling program without caching it. The inode therefore keeps the size
 * that readers of its cached pages need. */
void action_inval_attr(struct core *core, uint64_t ino);

/* Frees a poll handle without waking the process that polls. take_poll may be NULL. */
void action_free_poll(struct core *core, struct fuse_pollhandle *take_poll);

/* Writes a line to the log. module must be a string literal. */
__attribute__((format(printf, 4, 5))) void action_log(struct core *core, enum log_level level,
                                                      const char *module, const char *fmt, ...);

/* Logs two lines about a failure to save the file at path. The first line is the message followed
 * by ": " and the errno's text. The second line gives the cause, at the info level. The cause has
 * its own line because users' patterns expect the errno's text at the end of the first line, and
 * their alerts expect a single warning. */
__attribute__((format(printf, 6, 7))) void
action_log_failure(struct core *core, enum log_level level, const char *module,
                   struct failure failure, const char *path, const char *fmt, ...);

/* Queries /proc, and calls done with the result in a later step. */
void action_proc_query(struct core *core, struct proc_query question,
                       void (*done)(void *arg, const struct proc_query *p), void *arg);

#endif
