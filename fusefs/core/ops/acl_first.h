/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_ACL_FIRST_H
#define FUSEFS_CORE_OPS_ACL_FIRST_H

/*
 * tar makes a file, gives it its attributes, and only then opens it to write. On a local disk no attribute keeps it out;
 * here the ACL of a read-only znode would. So a file that such a program has just made, and closes to itself, goes back
 * into memory (memfile.h): its znode is deleted, and made again with the first bytes and the ACL in one create.
 */
#include <stdbool.h>

struct ACL_vector;
struct inode;
struct op;
struct request;

/* Gives the inode the ACL in that way, if the caller is such a program and has yet to write the file. Programs are known by the
 * option replacers. False: nothing has been done. The caller frees the ACL in either case. */
bool acl_first_set(struct request *r, const struct op *op, struct inode *inode,
                   struct ACL_vector *acl);

#endif
