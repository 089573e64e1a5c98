/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_TAKEOVER_H
#define FUSEFS_CORE_TAKEOVER_TAKEOVER_H

/*
 * What a successor needs in order to continue the mount (docs/dev/takeover.md). After each step the objects that it has
 * marked (dirty.h) are appended to a log, in which the last record of an object counts.
 *
 *      format.c    the fields of each record
 *      save.c      objects to records
 *      load.c      the log to the last record of each object
 *      restore.c   records to objects; resumes what was in flight
 *      repeat.c    FUSE requests that the predecessor had begun
 *
 * Watches, ACLs and the values of closed files are not saved. The successor reads them again, as after a lost session.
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
    int64_t own_names; /* see takeover_hash_own_names; 0: unknown */
};

struct takeover {
    struct saved_mount saved; /* as the log has it */
    /* Values and listings are saved once, under a number. Those up to first_shared are no longer in the log. */
    uint64_t first_shared;
    uint64_t last_shared;
    bool saves_values; /* of closed files too, see takeover_leave */
    int64_t own_names; /* of this daemon; 0 until the first save */
    bool has_other_login; /* see mount_saved */
    unsigned round; /* counts the copies of the whole state that were begun */
};

/* Returns a hash of the names that the options add to each directory. */
int64_t takeover_hash_own_names(const struct core *core);

/* Begins a new copy of the whole state, which the next calls of takeover_save append, a few hundred inodes each. */
void takeover_begin_copy(struct core *core);

/* Appends what has changed since the last call and a part of that copy, or else the whole state at once. */
void takeover_save(struct core *core, struct record_log *log, bool is_whole);

/* Rebuilds the state of a new core from its predecessor's log. False if that is damaged; the core can then only be stopped. */
bool takeover_restore(struct core *core, const uint8_t *log, size_t len);

/* Prepares for a planned exit. It withdraws the changes that wait for a connection, so that the successor can run their requests from
 * the start. During an outage the cached values are saved too, because the successor could not read them again. */
void takeover_leave(struct core *core);
/* Whether such a withdrawal has no reply yet. */
bool takeover_is_withdrawing(const struct core *core);

/* Runs an operation with op.is_begun, without repeating its effects. */
void takeover_repeat(struct request *r, const struct op *op);

#endif
