/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_FETCH_H
#define FUSEFS_CORE_READ_FETCH_H

/*
 * Reads znodes into the cache and sets watches on them, for an operation that waits for the result.
 * The requests of one call are sent together where possible, and their replies update the cache
 * (fetch_read.h). The reads that follow a watch event are in refetch.h.
 *
 * The callback `done`, which may be NULL, receives ZOK or the result code of a failed read. Not
 * every failure is passed on: fetch_node and fetch_value report only a failed read of the data, and
 * fetch_attributes reports no failed read. If nothing has to be read, `done` is called before the
 * function returns. The caller must hold a reference to the inode until done is called. A reply may
 * replace the inode, so the caller must afterwards look up the current inode by its path.
 */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;
struct zkc_result;

/* Reading and watching all children of a directory (fetch_arm) takes three requests per child. So
 * for a large directory, the mount does this only after programs have resolved one path through the
 * directory for every FETCH_NAMES_PER_PASS children. */
enum { FETCH_NAMES_PER_PASS = 100 };

/* Reads the data and the Stat of the inode's znode. Also reads the names of the znode's children,
 * unless the znode is known to have none. Also reads the ACL, unless the ACL is already known. */
void fetch_node(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Reads the data and the Stat of the inode's znode, but not its children. With -o posix, also reads
 * the ACL if it is unknown. */
void fetch_value(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Reads only the znode's ACL, from which the mode bits are derived. Concurrent callers share one
 * request. */
void fetch_perms(struct core *core, struct inode *inode, done_fn done, void *arg);
/* Works like fetch_perms, but shares no request, and ends only when the leader has replied too. */
void fetch_synced_perms(struct core *core, struct inode *inode, done_fn done, void *arg);
/* Returns true if a request of fetch_perms is in flight for the inode. */
bool fetch_is_reading_perms(const struct inode *inode);

/* Returns true if no event has arrived since the directory was listed. */
bool fetch_is_listing_current(const struct inode *dir);
/* If the directory's next listing is being delayed, lists it now and returns true. Otherwise done
 * is not called. */
bool fetch_delayed_listing(struct core *core, struct inode *dir, done_fn done, void *arg);

/* Updates the cache from the reply to a zk_request_get_acl for the inode's znode. */
void fetch_learn_acl(struct core *core, struct inode *inode, const struct zkc_result *result);

/* Arms a directory, which means reading and watching each of its children, so that the mount misses
 * no later change in the directory. If the directory has more children than the option
 * child_watches allows, they are not watched individually. */
void fetch_arm(struct core *core, struct inode *dir, done_fn done, void *arg);

/* Reads what stat(2) of a directory needs to know about the directory's entries (dir_summary.h). If
 * reading and watching all entries is cheaper, calls fetch_arm instead. done must not be NULL. */
void fetch_summary(struct core *core, struct inode *dir, done_fn done, void *arg);

/* Reads the inode's Stat, kind and ACL, except for those that are already known. Read-ahead uses
 * this function, and sends many such requests together. */
void fetch_attributes(struct core *core, struct inode *inode, done_fn done, void *arg);
/* Reads the data and the Stat of the inode's znode. Read-ahead uses this function, and sends many
 * such requests together. */
void fetch_value_ahead(struct core *core, struct inode *inode, done_fn done, void *arg);

#endif
