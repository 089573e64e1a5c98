/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_CREATE_H
#define FUSEFS_CORE_CONTROL_CONTROL_CREATE_H

/*
 * This module sends the create request for a file that a program creates in the control directory
 * .zk (control_made.h), and then reads the new znode. If the connection is lost before the reply
 * arrives, the module determines the outcome where that is possible.
 *
 * The name of a new ephemeral znode may be taken by a leftover from an earlier attempt, or from a
 * descriptor that was just closed. A leftover is an ephemeral znode that this session owns and that
 * no open file uses. The module deletes the leftover first.
 *
 * The module also deletes an ephemeral znode when the last open file that uses it is closed,
 * however long the ensemble takes to respond. It avoids deleting a newer znode that has taken the
 * same name.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

struct control_deferred;
struct core;
struct request;
struct service;
struct value;

/* The per-inode state for znodes that programs create through the control directory .zk. Three
 * kinds of inodes have this state: the created znode, the znode's parent directory, and the file in
 * .zk that represents the znode. */
struct inode_made {
    /* For a znode: the number of open files in .zk that represent it. An ephemeral znode is deleted
     * when this count drops to 0. */
    unsigned holders;
    /* For a directory: the number of searches for leftover znodes that are in progress. A create
     * request whose reply was lost can leave such a znode behind. */
    unsigned sweeps;
    unsigned deferred; /* For a directory: the number of pending creates of its children. */
    /* For an ephemeral znode that is being deleted: the session that owns it. Otherwise 0. */
    int64_t leaving_session_id;
    struct control_deferred *create; /* For a control file: its pending create, or NULL. */
    /* For a control file: the state for recreating its znode (control_service.h), or NULL if the
     * znode is not to be recreated. */
    struct service *service;
};

/* Returns the inode's struct inode_made for reading. If the inode has none, returns a struct in
 * which all fields are zero. */
const struct inode_made *control_state(const struct inode *inode);
/* Returns the inode's struct inode_made for modification, and allocates it if necessary. */
struct inode_made *control_need_state(struct inode *inode);

/* Describes the znode that control_create is to create. */
struct control_spec {
    /* The kind of the subdirectory of .zk in which the file was created, such as .zk/ephemeral. It
     * determines the type of the znode. */
    enum inode_kind kind;
    int64_t ttl_ms;      /* the znode's TTL, or -1 if it has none */
    struct inode *dir;   /* the parent directory of the new znode */
    const char *name;    /* the znode's name, without any sequence number */
    struct value *value; /* the znode's initial data, or NULL */
    struct metadata metadata;
    /* Returns true if the create should keep waiting for its name to become free. The name may be
     * taken by an ephemeral znode of another session, which a crash has left behind. The create
     * waits up to two session timeouts for that znode to expire. The callback receives the `arg` of
     * control_create. If the callback is NULL, the create does not wait. */
    bool (*may_wait)(void *arg);
};

/* Receives the outcome of control_create, which is ZOK or an error. With ZOK, take_node is the new
 * znode's inode. The callback then owns one reference to the inode and one count in
 * inode_made.holders, and can pass both on to control_made_bear. The kernel has not been notified
 * of the znode yet, and may still have the name cached as absent. */
typedef void (*control_created_fn)(void *arg, int rc, struct inode *take_node);

/* Creates the znode, and calls `done` asynchronously, from a later call of mount_step. The function
 * copies or references everything that `spec` points to. `requester` is the FUSE request that waits
 * for the create, or NULL (see zk_request.h). */
void control_create(struct core *core, const struct control_spec *spec, struct request *requester,
                    control_created_fn done, void *arg);

/* Drops one reference to the inode, and decrements inode_made.holders, the number of open files
 * that keep the znode alive. When that number reaches 0, deletes the znode if it is an ephemeral
 * znode of session_id. Pass a session_id of 0 if the znode must not be deleted. */
void control_let_go(struct core *core, struct inode *take_node, int64_t session_id);

/* Returns the id of the session that owns the znode if `kind` creates ephemeral znodes. Otherwise
 * returns 0. */
int64_t control_session(enum inode_kind kind, const struct inode *node);

/* Returns the number of bytes that the ACL occupies in a create request. The value in that request
 * must be smaller by the same amount. */
size_t control_create_acl_bytes(const struct core *core, const struct inode *made);

/* Returns true if this kind creates sequential znodes, to whose names ZooKeeper appends a
 * number. */
bool control_is_sequential(enum inode_kind kind);

/* Deletes the inode's znode in the background, provided that it is still an ephemeral znode of the
 * given session. */
void control_gone(struct core *core, struct inode *node, int64_t session_id);

/* Cleans up in the background after a create request whose outcome is no longer awaited, by
 * deleting any ephemeral znode with this name that the request has left behind. If name is NULL,
 * deletes every ephemeral znode of this session in dir that no open file uses, except for the
 * znodes of locks. */
void control_forsake(struct core *core, struct inode *dir, const char *name, bool is_sequential);

#endif
