/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H
#define FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H

/*
 * This module keeps the ephemeral znode of an open .zk/service file in existence, by recreating it
 * with the last written bytes after it has been lost. Other ephemeral znodes are never recreated,
 * because programs use them for elections. A service has these states:
 *
 *      REGISTERED --> LOST       the session ends, or the file is written during an outage
 *      REGISTERED --> DELETED    the znode is deleted
 *      DELETED    --> LOST       the znode's directory is deleted too
 *      LOST       --> CREATING   the mount connects, the retry timer fires, or the file is written
 *      CREATING   --> REGISTERED the attempt succeeds
 *      CREATING   --> LOST       the attempt fails, and will be retried with backoff
 *
 * A file that is opened during an outage starts as LOST. Until it has a znode, its handles hold the
 * inode of the directory instead.
 *
 * An attempt can fail because the directory is missing, or because the name is taken by the
 * previous session's znode or by another client. The retries then continue for as long as the file
 * is open. A znode whose ACL was changed is not recreated, because the mount's own ACL might expose
 * its bytes.
 *
 * The functions take the file's INODE_CONTROL_MADE inode, and do nothing for the other kinds of
 * files in control_made.h.
 */
#include <stdbool.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct gauges;
struct handle;
struct inode;
struct value;

/* These numbers are saved for a takeover, so they must not change. */
enum service_stage { SERVICE_STAGE_NONE, SERVICE_STAGE_REGISTERED, SERVICE_STAGE_LOST };

/* Starts tracking a service file whose znode has just been created, so that the znode is recreated
 * if it is lost. */
void control_service_add(struct core *core, struct inode *made);
/* Starts tracking a service file that has no znode yet. If the program does not write to the file,
 * the znode is created empty, but not before first_write_ms have passed. */
void control_service_add_unregistered(struct core *core, struct inode *made, int first_write_ms);
/* Stops tracking a service file, so that its znode is no longer recreated. Call this function at
 * the file's last close. */
void control_service_remove(struct inode *made);

/* Records the bytes that were stored in the znode through the service file, for use when the znode
 * is recreated. Does nothing if value is NULL. */
void control_service_set_value(struct inode *made, struct value *value);

/* Records bytes that are to be stored in the service's znode once a server is reachable. The file
 * must already be tracked as a service. */
void control_service_set_later(struct inode *made, struct value *value);

/* Returns true if the service has or once had a znode, in which case h->node is the inode of that
 * znode. Otherwise h->node is the directory. */
bool control_service_had_znode(const struct handle *h);
/* Returns true if the service's znode must still be created, or must still receive the last written
 * bytes. */
bool control_service_is_lost(const struct inode *made);
/* Tries to recreate a lost znode now, or waits for the attempt that is already in flight. `done`
 * receives the result. `first` is the initial value for a service that has had neither a znode nor
 * a write. */
void control_service_restore(struct inode *made, struct value *first, done_fn done, void *arg);

/* Returns the service's stage for the state that is saved for a takeover, and sets *value to its
 * last bytes (borrowed, and possibly NULL). Whenever these change, the file's handles are marked to
 * be saved again. */
enum service_stage control_service_save(const struct inode *made, struct value **value);
/* After a takeover, resumes tracking a service file that was open in the previous daemon. */
void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value);

/* Checks all services for a lost znode, and starts the attempts that are due. Call this function
 * when the session's state has changed, before any reply of a new session has reached the cache.
 * Also call it after each step that has set has_dead_made in the inode table. */
void control_service_check_all(struct core *core);
/* Counts the open service files, and how many of them have no znode, for the metrics. */
void control_service_measure(struct core *core, struct gauges *g);
/* Stops tracking all service files, so that no znode is recreated any more. */
void control_service_stop(struct core *core);

#endif
