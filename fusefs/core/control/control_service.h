/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H
#define FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H

/*
 * Recreates the znode of an open .zk/service file in each new session, with its last bytes. The other ephemerals elect, and
 * are never recreated.
 *
 *      REGISTERED --session ends--> LOST --connected, timer or write--> CREATING --created--> REGISTERED
 *                                    ^                                     |
 *                                    +-------- retry with backoff ---------+
 *
 * The name may be taken, by the previous session's znode or by another client; the retries then go on for as long as the file
 * is open. A znode that another client has deleted stays deleted. So does one whose directory is gone, or whose ACL was changed,
 * because the mount's ACL might expose its bytes.
 *
 * The functions take the file's INODE_CONTROL_MADE inode, and do nothing for the other kinds of control_made.h.
 */
#include <stdbool.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;
struct value;

/* The numbers are part of the takeover's state. */
enum service_stage { SERVICE_STAGE_NONE, SERVICE_STAGE_REGISTERED, SERVICE_STAGE_LOST };

/* Starts to follow a file whose handle has just got its znode. */
void control_service_add(struct core *core, struct inode *made);
/* Stops doing so, at the file's last close. */
void control_service_remove(struct inode *made);

/* Records bytes that the znode has got through the file. value may be NULL. */
void control_service_set_value(struct inode *made, struct value *value);

/* Whether the znode ended with its session, and is yet to be recreated. */
bool control_service_is_lost(const struct inode *made);
/* Tries to recreate a lost znode now, or joins the attempt in flight. done gets its result. */
void control_service_restore(struct inode *made, done_fn done, void *arg);

/* Returns what a successor needs to know; *value is borrowed, and may be NULL. A change marks the file's handles dirty. */
enum service_stage control_service_save(const struct inode *made, struct value **value);
/* Follows a file of the predecessor. */
void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value);

/* Handles a change of the session's state. Call it before any reply of a new session has reached the cache. */
void control_service_on_session(struct core *core);
/* Stops following all files. */
void control_service_stop(struct core *core);

#endif
