/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_ACTION_H
#define FUSEFS_CORE_STEP_ACTION_H

/* Adds moves to the step that is being taken. Asks have zk_request.h, answers to the kernel request.h. */
#include <stdint.h>

#include "common/log.h"
#include "fusefs/core/mount.h"

struct core;
struct fuse_pollhandle;

/* Makes moves empty. For mount_step. */
void actions_init(struct mount_actions *actions);

/* Adds a copy of the move, and takes over its text and more. */
void action_add(struct core *core, const struct action *take);

/* Has the kernel forget the inode's attributes, before whatever is answered next. This waits for nobody, so any step may do it.
 * The kernel then shows the attributes of a LOOKUP or GETATTR that is about to be answered to who has asked, but does not take
 * them over (since Linux 5.8): the inode's size stays as its readers through the page cache need it. */
void action_inval_attr(struct core *core, uint64_t ino);

/* Frees a poll handle of the kernel without waking anybody. NULL is fine. */
void action_free_poll(struct core *core, struct fuse_pollhandle *take_poll);

/* Writes a line to the log. module is a literal. */
__attribute__((format(printf, 4, 5))) void action_log(struct core *core, enum log_level level,
                                                      const char *module, const char *fmt, ...);

/* Asks the question about a process, and calls done with the answer in a later step. */
void action_proc_query(struct core *core, struct proc_query question,
                       void (*done)(void *arg, const struct proc_query *p), void *arg);

#endif
