/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_UNFINISHED_H
#define FUSEFS_CORE_FILE_UNFINISHED_H

/*
 * Some files need their znode before they are written: an exclusive create does, as cp makes it,
 * and so does a new file that is locked or opened twice. The mount marks such a znode as
 * unfinished (common/unfinished_mark.h), so that other hosts raise its write events only once it
 * has its contents.
 *
 * Any setData removes the mark. If the file stays empty, the mount that has created it sets the
 * empty value when its last writer closes it, and repeats that after an outage. After a failed
 * save, the mark stays.
 */
#include <stdbool.h>

#include "client/base/ensemble.h"
#include "fusefs/core/read/wait_queue.h"

struct ACL_vector;
struct core;
struct handle;
struct inode;
struct request;

/* Creates a marked znode, and passes a result to `done` that looks like that of a plain create. If
 * the ACL does not let this mount write the znode, it gets no mark. An empty ACL stands for that of
 * new znodes. The path and the ACL are borrowed until `done` is called. */
void unfinished_create(struct core *core, const char *path, const struct ACL_vector *acl,
                       struct request *requester, zkc_done_fn done, void *arg);
/* Makes this mount responsible for removing the mark of a znode that it has created. */
void unfinished_adopt(struct inode *inode);

/* Returns true if this mount will set the empty value, unless the file is saved first. */
bool unfinished_is_due(const struct inode *inode);
/* Returns true if the last close of this handle has to set the empty value. */
bool unfinished_is_due_at_close(const struct handle *h);

/* Sets the empty value. `done` may be NULL, and receives ZOK after the first attempt: the file has
 * the right contents in any case. */
void unfinished_finish(struct core *core, struct inode *inode, done_fn done, void *arg);
/* Calls unfinished_finish if that is due and the file has no writer. */
void unfinished_finish_if_closed(struct core *core, struct inode *inode);
/* Call this when a writable handle has been released. */
void unfinished_note_released(const struct handle *h);

#endif
