/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_TAKEOVER_H
#define FUSEFS_CORE_TAKEOVER_TAKEOVER_H

/*
 * In a takeover, a new daemon (the successor) continues the mount of a previous daemon (the
 * predecessor) without unmounting. This module saves and restores the state that the successor
 * needs (docs/dev/takeover.md). After each call of mount_step, the objects that the call has marked
 * as changed (dirty.h) are appended to a log. The last record of each object in the log is the one
 * that counts.
 *
 *      format.c    defines the fields of each record
 *      save.c      writes objects to the log as records
 *      load.c      reduces the log to the last record of each object
 *      restore.c   rebuilds the objects from the records, and resumes the work that was in flight
 *      repeat.c    handles FUSE requests that the predecessor had begun
 *
 * Watches, ACLs and the values of closed files are normally not saved. The successor reads them
 * again, as it would after losing its session.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct op;
struct record_log;
struct request;

/* The fields of RECORD_MOUNT. */
struct saved_mount {
    int64_t heard_zxid;
    int64_t session_changes;
    int64_t expired_session_id;
    int64_t is_read_only;
    int64_t own_names; /* the result of takeover_hash_own_names, or 0 if unknown */
    int64_t last_token; /* see struct receipts */
};

struct takeover {
    struct saved_mount saved; /* the fields of the last RECORD_MOUNT in the log */
    /* Values and listings can be shared between objects, so each is saved only once, under an id.
     * last_shared is the last id that was assigned. first_shared is the value that last_shared had
     * when the latest copy of the whole state began. A value or listing with an id up to
     * first_shared is not part of that copy, and must be saved again. */
    uint64_t first_shared;
    uint64_t last_shared;
    bool saves_values; /* the values of closed files are saved too; see takeover_leave */
    int64_t own_names; /* this daemon's takeover_hash_own_names; 0 until the first save */
    /* This daemon logs in with different credentials than the previous daemon did. See
     * mount_saved. */
    bool has_other_login;
    unsigned round; /* how many copies of the whole state have been started */
};

/* Returns a hash of the names that the mount adds to each directory. The options control_name= and
 * dir_data= set these names. */
int64_t takeover_hash_own_names(const struct core *core);

/* Starts a new copy of the whole state. The following calls of takeover_save append that copy to
 * the log, a few hundred inodes at a time. */
void takeover_begin_copy(struct core *core);

/* Appends to the log the objects that have changed since the last call, and the next part of any
 * copy that takeover_begin_copy has started. If is_whole is true, appends the whole state at
 * once. */
void takeover_save(struct core *core, struct record_log *log, bool is_whole);

/* Rebuilds the state of a new core from the previous daemon's log. Returns false if the log is
 * damaged, in which case the caller can only stop the core. */
bool takeover_restore(struct core *core, const uint8_t *log, size_t len);

/* Prepares for a planned exit of the daemon. Cancels the ZooKeeper writes that still wait for a
 * connection, so that the next daemon can run their FUSE requests from the start. A write is
 * cancelled only if it is the only write of its FUSE request. During an outage, the cached values
 * are saved too, because the next daemon could not read them again. */
void takeover_leave(struct core *core);
/* Returns true if a FUSE request still waits for a write of the kind that takeover_leave tries to
 * cancel. */
bool takeover_is_withdrawing(const struct core *core);

/* Handles a FUSE operation that the previous daemon had already begun (op.is_begun), without
 * repeating its effects. */
void takeover_repeat(struct request *r, const struct op *op);

#endif
