/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_MAKE_H
#define FUSEFS_CORE_CONTROL_CONTROL_MAKE_H

/*
 * Files that make znodes of other kinds:
 *
 *      D/.zk/ephemeral/NAME              ephemeral D/NAME
 *      D/.zk/service/NAME                the same, from its first value on
 *      D/.zk/sequential/PREFIX           D/PREFIX0000000042
 *      D/.zk/ephemeral-sequential/PREFIX both
 *      D/.zk/container/NAME              container D/NAME, with null data
 *      D/.zk/ttl/SECONDS/NAME            D/NAME, deleted when nobody has changed it for so long
 *
 * Creating one creates the znode, always a new one: EEXIST if the name is taken. A sequential one and a service may come a
 * moment later, with their first bytes (control_deferred.h). Each write(2) is one setData of its bytes, wherever the
 * descriptor stands. Reading gives the name that was made, a line. An ephemeral znode is deleted when the last descriptor is
 * closed, by exit or kill too: a duplicate, a child's copy and what /proc/PID/fd opens again each hold it. If its session is
 * lost before, every read and write is ESTALE, unless it is a service (control_service.h).
 *
 * The znode is announced in this kernel as one that somebody else made: the caller's own system calls have
 * raised their events elsewhere.
 */
struct inode;
struct op;
struct request;

/* Carries out a CREATE in one of those directories (inode_is_maker), and answers the request. */
void control_make(struct request *r, const struct op *op, struct inode *maker);

#endif
