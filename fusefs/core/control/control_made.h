/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_MADE_H
#define FUSEFS_CORE_CONTROL_CONTROL_MADE_H

/*
 * The open files of control_make.h. The inode is no znode's and no lookup finds it; its handles point to the
 * znode's, which counts them:
 *
 *      inode "D/.zk/ephemeral/NAME"  <--handle->inode--  handle  --handle->node-->  inode "D/NAME"
 *      INODE_CONTROL_MADE                                                           holders
 */
#include <stdbool.h>

#include <fuse_lowlevel.h>

struct core;
struct handle;
struct inode;
struct op;
struct request;

/* Returns the open file of a name that is created in maker, which stands for no znode yet, and fills in fi. */
struct handle *control_made_new(struct core *core, struct inode *maker, const char *name,
                                struct fuse_file_info *fi);

/* Has h hold the znode that control_create has given, from here on. False without memory: the znode is let go, and h is as it
 * was. */
bool control_made_bear(struct handle *h, struct inode *take_node);

/* Ends the handle's hold, which deletes an ephemeral znode if it was the last. Call it before handle_release. */
void control_made_release(struct handle *h);

/* Opens a file that is held already, by way of /proc/PID/fd, and answers the request. */
void control_made_reopen(struct request *r, const struct op *op, struct inode *made);

/* Returns the inode of the znode that a made file stands for; NULL if its last descriptor is closed, or it could not be made. The
 * file's create is no longer deferred (control_deferred.h). */
struct inode *control_made_node(const struct inode *made);

#endif
