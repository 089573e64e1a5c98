/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_GONE_H
#define FUSEFS_CORE_CONTROL_CONTROL_GONE_H

/*
 * The end of ephemeral znodes that were made through the control directory (control_make.h): deleting them
 * once nobody holds them, however long the ensemble takes, and never one that somebody else has made in
 * their place.
 */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;

/* Deletes the node's znode in the background, if it still is one of that session. */
void control_gone(struct core *core, struct inode *node, int64_t session_id);

/* Whether an open file holds the znode at this path. */
bool control_is_held(struct core *core, const char *path);

/* Deletes what a sequential create whose outcome is not known may have left: every znode in dir of this name and a sequence
 * number that belongs to this session and is held by nobody. Answers of a session arrive in order, so whoever got his answer holds
 * his by now. done gets ZOK or the rc of what failed. */
void control_sweep(struct core *core, struct inode *dir, const char *name, done_fn done, void *arg);

/* Does the same in the background, however long the ensemble takes, for the create of an ephemeral that nobody waits for any
 * more. Without a name it deletes every unheld ephemeral of the session in dir, but for those of locks. */
void control_forsake(struct core *core, struct inode *dir, const char *name, bool is_sequential);

#endif
