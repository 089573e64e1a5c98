/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_FILE_H
#define FUSEFS_CORE_CONTROL_CONTROL_FILE_H

/*
 * The files of the control directory that are text and no znode's bytes: stat, acl, session, stats. A reader
 * gets the text of the moment at which it starts, again if it starts over at offset 0. What is written to acl
 * is set at close, all of it or nothing; close returns how that went.
 */
#include "fusefs/core/tree/inode.h"

struct handle_ops;
struct op;
struct request;

/* Opens any file of the control directory but data, and answers the request. */
void control_open(struct request *r, const struct op *op, struct inode *inode);

/* Returns the operations of such a file; NULL for every other kind. */
const struct handle_ops *control_file_ops(enum inode_kind kind);

#endif
