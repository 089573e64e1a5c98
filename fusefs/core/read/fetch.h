/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_FETCH_H
#define FUSEFS_CORE_READ_FETCH_H

/*
 * Reads with a watch, for an operation that waits for them. All requests of one call leave in one burst, and their answers
 * bring the cache up to date (fetch_read.h). What is read because a watch fired is in refetch.h.
 *
 * done gets ZOK or the rc of what failed, and is called before the function returns if nothing has to be read. It may be NULL.
 * The caller holds the inode until then. An answer may replace the inode, so the live one has to be looked up by its path
 * afterwards.
 */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;
struct zkc_result;

/* Arming a directory takes three requests for each name. So a large one is armed only after one path walk through it for
 * each so many names. */
enum { FETCH_NAMES_PER_PASS = 100 };

/* Reads the data and the Stat of the inode's znode; the names of its children, unless it is known to have none; and its ACL,
 * unless that is known. */
void fetch_node(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Reads the data and the Stat only. */
void fetch_value(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Reads the ACL only, for the mode bits. All who want it at a time share one request. */
void fetch_perms(struct core *core, struct inode *inode, done_fn done, void *arg);
/* Whether that request is in flight. */
bool fetch_is_reading_perms(const struct inode *inode);

/* Takes in an answer of zk_request_get_acl about the inode's znode. */
void fetch_learn_acl(struct core *core, struct inode *inode, const struct zkc_result *result);

/* Arms a directory: reads its children, each with a watch, up to the option child_watches. From then on nothing that happens in
 * it is missed. */
void fetch_arm(struct core *core, struct inode *dir, done_fn done, void *arg);

/* Reads a directory's summary (dir_summary.h), or arms it if that is cheaper. done must be given. */
void fetch_summary(struct core *core, struct inode *dir, done_fn done, void *arg);

/* For read-ahead, whose requests are sent together: reads what is not known yet of Stat, kind and ACL. */
void fetch_attributes(struct core *core, struct inode *inode, done_fn done, void *arg);
/* The same for fetch_value. */
void fetch_value_ahead(struct core *core, struct inode *inode, done_fn done, void *arg);

#endif
