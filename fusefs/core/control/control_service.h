/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H
#define FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H

/*
 * Keeps the znode of an open .zk/service file in existence, with its last bytes. The other ephemerals elect, and are never
 * recreated.
 *
 *      REGISTERED --session ends, or write in an outage--> LOST --connected, timer or write--> CREATING --> REGISTERED
 *          |                                               ^  ^                                   |
 *          +--znode deleted--> DELETED --directory deleted-+  +------- retry with backoff --------+
 *
 * A file that is opened in an outage begins as LOST. Its handles hold the directory's inode until there is a znode.
 *
 * The name may be taken, by the previous session's znode or by another client, or the directory may be missing. The retries then
 * go on for as long as the file is open. A znode whose ACL was changed is not recreated, because the mount's ACL might expose its
 * bytes.
 *
 * The functions take the file's INODE_CONTROL_MADE inode, and do nothing for the other kinds of control_made.h.
 */
#include <stdbool.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct gauges;
struct handle;
struct inode;
struct value;

/* The numbers are part of the takeover's state. */
enum service_stage { SERVICE_STAGE_NONE, SERVICE_STAGE_REGISTERED, SERVICE_STAGE_LOST };

/* Starts to follow a file whose handle has just got its znode. */
void control_service_add(struct core *core, struct inode *made);
/* The same for one that has none. Without a write it is created empty, but not before first_write_ms have passed. */
void control_service_add_unregistered(struct core *core, struct inode *made, int first_write_ms);
/* Stops doing so, at the file's last close. */
void control_service_remove(struct inode *made);

/* Records bytes that the znode has got through the file. value may be NULL. */
void control_service_set_value(struct inode *made, struct value *value);

/* Records bytes that the znode is to get when a server answers. The file must be followed. */
void control_service_set_later(struct inode *made, struct value *value);

/* Whether the node of a service's handle is its znode, present or past. Otherwise it is the directory. */
bool control_service_had_znode(const struct handle *h);
/* Whether the znode is yet to be created, or to get its last bytes. */
bool control_service_is_lost(const struct inode *made);
/* Tries to recreate a lost znode now, or joins the attempt in flight. done gets its result. first: the bytes for
 * a service that has had neither a znode nor a write. */
void control_service_restore(struct inode *made, struct value *first, done_fn done, void *arg);

/* Returns what a successor needs to know; *value is borrowed, and may be NULL. A change marks the file's handles dirty. */
enum service_stage control_service_save(const struct inode *made, struct value **value);
/* Follows a file of the predecessor. */
void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value);

/* Call it when the session's state has changed, before any reply of a new session has reached the cache, and after each step that
 * has set the inode table's has_dead_made. */
void control_service_check_all(struct core *core);
/* Counts the open service files, and those without a znode. */
void control_service_measure(struct core *core, struct gauges *g);
/* Stops following all files. */
void control_service_stop(struct core *core);

#endif
