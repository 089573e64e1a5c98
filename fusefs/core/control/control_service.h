/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H
#define FUSEFS_CORE_CONTROL_CONTROL_SERVICE_H

/*
 * This module keeps the ephemeral znode of an open file in .zk/service (a service) in existence. If
 * the znode is lost, the module recreates it with the last written bytes, and retries with backoff.
 * Other ephemeral znodes are never recreated, because programs use them for elections. A service
 * changes its state as follows:
 *
 *      REGISTERED --> LOST       the session ends, or the file is written during an outage
 *      REGISTERED --> DELETED    the znode is deleted
 *      DELETED    --> LOST       the znode's directory is deleted too
 *      LOST       --> CREATING   the mount connects, the retry timer fires, or the file is written
 *      CREATING   --> REGISTERED the attempt succeeds
 *      CREATING   --> LOST       the attempt fails, and will be retried with backoff
 *
 * A file that is opened during an outage starts as LOST. Until the file has a znode, its handles
 * point to the inode of the directory instead.
 *
 * An attempt can fail because the directory is missing, or because the name is taken by the
 * previous session's znode or by another client. The retries then continue for as long as the file
 * is open. A znode whose ACL was changed is not recreated, because the mount's own ACL might expose
 * its bytes.
 *
 * The parameter `made` is the file's INODE_CONTROL_MADE inode. Unless a function requires a
 * service, it does nothing for the other kinds of files in control_made.h.
 */
#include <stdbool.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct gauges;
struct handle;
struct inode;
struct value;

/* Whether a file in .zk/service has its znode. These numbers are saved for the next daemon that
 * takes over the mount, so they must not change. */
enum service_stage { SERVICE_STAGE_NONE, SERVICE_STAGE_REGISTERED, SERVICE_STAGE_LOST };

/* Starts tracking a file in .zk/service whose znode has just been created, so that the znode is
 * recreated if it is lost. */
void control_service_add(struct core *core, struct inode *made);
/* Starts tracking a file in .zk/service that has no znode yet. If the program does not write to the
 * file, the znode is created empty, but not before first_write_ms have passed. */
void control_service_add_unregistered(struct core *core, struct inode *made, int first_write_ms);
/* Stops tracking a file in .zk/service, so that its znode is no longer recreated. Call this
 * function at the file's last close. */
void control_service_remove(struct inode *made);

/* Records the bytes that were stored in a znode through its file in .zk/service, for use when the
 * znode is recreated. Does nothing if value is NULL. */
void control_service_set_value(struct inode *made, struct value *value);

/* Records bytes that were written to a file in .zk/service, and that are to be stored in its znode
 * once a server is reachable. This module must already be tracking the file. */
void control_service_set_later(struct inode *made, struct value *value);

/* Returns true if this open file in .zk/service has or once had a znode. h->node is then the inode
 * of that znode. Otherwise h->node is the directory in which the znode will be created. */
bool control_service_had_znode(const struct handle *h);
/* Returns true if the znode of this file in .zk/service must still be created, or must still
 * receive the last written bytes. */
bool control_service_is_lost(const struct inode *made);
/* Tries to recreate the lost znode of a file in .zk/service now, or waits for the attempt that is
 * already in flight. `done` receives the result. `first` becomes the znode's initial value if the
 * file has never had a znode and has never been written. */
void control_service_restore(struct inode *made, struct value *first, done_fn done, void *arg);

/* Returns the stage of a file in .zk/service, so that it can be saved for the next daemon. Also
 * sets *value to the last written bytes, which are borrowed and may be NULL. Whenever the stage or
 * the bytes change, this module marks the file's handles to be saved again. */
enum service_stage control_service_save(const struct inode *made, struct value **value);
/* Resumes tracking a file in .zk/service that was open in the previous daemon, after this daemon
 * has taken over the mount. */
void control_service_resume(struct core *core, struct inode *made, enum service_stage stage,
                            struct value *value);

/* Checks whether any open file in .zk/service has lost its znode, and starts the attempts to
 * recreate znodes that are due. Call this function when the session's state has changed, before any
 * reply of a new session has reached the cache. Also call it whenever handling an event has set
 * has_dead_made in the inode table. */
void control_service_check_all(struct core *core);
/* Counts the open files in .zk/service, and how many of them have no znode, for the metrics. */
void control_service_measure(struct core *core, struct gauges *g);
/* Stops tracking all files in .zk/service, so that no znode is recreated any more. */
void control_service_stop(struct core *core);

#endif
