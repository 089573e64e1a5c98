/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_DEFERRED_CREATE_H
#define FUSEFS_CORE_FILE_DEFERRED_CREATE_H

/*
 * How a file that is in this process's memory becomes a znode under its own name: one create with all its bytes. The
 * inode stays, and open descriptors go on in the znode.
 *
 * The create of a new file is deferred until it is first stored, so that the znode appears with its contents. Until then other
 * processes on this host see an empty file. An operation that needs the znode (create_barrier.h) creates it empty. If the create
 * fails, close returns the error and the file is discarded. If another client has created the name, its znode is written.
 *
 * A scratch file (memfile.h) is stored when nobody works with it any more:
 *
 *      closed, and not used for a moment      at once; what is renamed or deleted before was never there for others. The
 *                                             end of its maker is enough where nobody else goes on with it
 *      open for longer                        after half a minute, as a local disk would have it
 *      of an editor's session                 when the editor has ended (scratch_is_session)
 *      fsync, or the mount is about to end    at once (create_barrier.h), and whoever asks waits for it
 *
 * It gets the ACL that it was given, or has had before a rename (memfile.h). Else it gets that of the file that it is a copy of,
 * as far as its name says (f~), so that nobody can read the copy who cannot read the original; else that of new znodes.
 *
 * What the ensemble refuses stays in memory, is named in the log and tried again. What is still there when the mount
 * ends goes to a local folder (mount_each_unstored).
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct ACL_vector;
struct core;
struct deferred_create;
struct inode;
struct memfile;
struct op;

struct deferred_creates {
    struct list files;   /* struct memfile, all; those that are being born first */
    struct list control; /* struct control_deferred, see control_deferred.h */
    unsigned count;      /* of those, and of the files that are being born */
    unsigned in_flight;  /* files whose create has been sent */
};

void deferred_creates_init(struct deferred_creates *all);

/* Creates the file's znode, or waits for the one who does. done gets ZOK, also if there is a znode already, or why there is none.
 * It may be NULL. */
void deferred_create_start(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Does the same for a file whose contents are complete, and go along with the create. */
void deferred_create_complete(struct core *core, struct inode *inode, done_fn done, void *arg);

/* Whether the create of this in-memory file is in flight. */
bool deferred_create_is_sent(const struct inode *inode);

/* Takes in that somebody else's request has stored the file as it was at scratch.changes. take_acl is what that has created the
 * znode with; empty: the ACL of new znodes, or the znode was there. */
void deferred_create_note_stored(struct core *core, struct inode *inode, uint64_t changes,
                                 struct ACL_vector *take_acl);

/* Marks the scratch file as a new file, which will be born in a moment. flags are those of open(2). */
void deferred_create_add(struct core *core, struct inode *inode, int flags);

/* Whether this operation of its writer needs the znode of a file that is being born: he builds on what is in the file, and another
 * host may have been faster. */
bool deferred_create_is_forced_by(const struct inode *inode, const struct op *op);

/* Whether a file that is made in dir with these flags of open(2) can get its znode a moment later: it is opened for write, it does
 * not ask for more certainty, and nothing is known that stands against a znode there. */
bool deferred_create_is_allowed(const struct core *core, const struct inode *dir, int flags);

/* Whether something has been written to the new file. */
bool deferred_create_is_written(const struct inode *inode);

/* Ends the birth of a file that has gone, unless it has been sent. For memfile.c. */
void deferred_create_cancel(struct deferred_create *b);

/* Whether the writeback timer is responsible for storing the file. */
bool deferred_create_is_waiting(const struct memfile *s);

/* Returns a file that is not being born and has not been refused yet, or NULL. */
struct inode *deferred_create_find_untried(struct core *core);

/* Returns what a create with this ACL takes in a request, beyond what a setData of the same value takes. */
size_t deferred_create_acl_bytes(const struct ACL_vector *acl);

/* ---- for writeback_timer.c ------------------------------------------------------------------------------------------------------ */

/* Begins the births that are due; all, if the mount stops. */
void deferred_create_start_due(struct core *core);

#endif
