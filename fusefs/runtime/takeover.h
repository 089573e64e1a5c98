/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_TAKEOVER_H
#define FUSEFS_RUNTIME_TAKEOVER_H

/*
 * Keeps the journal current, and continues a predecessor's (docs/dev/takeover.md). A step ends with a transaction,
 * committed before any of its actions is executed. A step that only reads is left to the next one. A planned handover only
 * waits for a quiet moment; it saves nothing that a crash would not have left.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>
#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc.h"
#include "fusefs/runtime/inflight.h"
#include "fusefs/runtime/journal.h"

struct fuse_buf;
struct fusefs;
struct fusefs_setup;
struct mount_actions;
struct mount_event;
struct op;

/* The fields of RECORD_SESSION. */
struct saved_session {
    clientid_t id;
    char *members; /* owned; with anchors, a struct zkc_learned */
    struct zkc_anchors anchors;
};

/* By the mount's lock, but for the atomics. */
struct takeover_io {
    struct journal journal;
    struct inflight inflight;
    struct saved_session session;
    char *settings; /* owned; see fusefs_setup */
    unsigned unsaved_steps; /* since the last transaction */
    bool is_inherited;
    bool is_saving;           /* false until a predecessor's state is restored */
    bool has_connected;       /* in this process */
    bool is_notifier_stopped; /* for a handover */
    atomic_bool is_leaving;   /* new requests are left to the successor */
    atomic_bool is_cache_stopped; /* by a handover or an unmount, whichever came first */
    /* Killed with their daemons, but a request of theirs may still arrive; 0: none. */
    atomic_int old_helpers[JOURNAL_HELPERS];
};

/* Creates the journal, or opens that of setup. 0 or -errno, which is logged. */
int takeover_init(struct fusefs *fs, const struct fusefs_setup *setup);
void takeover_fini(struct fusefs *fs);

/* Restores the core and the session. fs->se exists, and zkc has not been started. 0 or -errno, which is logged. */
int takeover_load(struct fusefs *fs);
/* Waits for the session, at most for its timeout, and runs the predecessor's requests. Before the workers start. */
void takeover_replay(struct fusefs *fs);

/* Reports that the mount cannot be served, before anything is given up. */
void takeover_note_failure(struct fusefs *fs, int err);

/* Reads the last session of a log into *out, which starts as all 0. */
void takeover_read_session(const uint8_t *log, size_t len, struct saved_session *out);

/* Makes pid the event helper, or none with 0. */
void takeover_set_helper(struct fusefs *fs, pid_t pid);

/* Gives libfuse the request that a worker has read into this slot. */
void takeover_dispatch(struct fusefs *fs, struct fuse_buf *buf, int slot);
/* Fills in what libfuse does not pass on of the request that this thread dispatches. */
void takeover_describe(struct op *op);
/* Commits a step, and drops a reply that is left to the successor; with the lock. */
void takeover_save_step(struct fusefs *fs, const struct mount_event *ev,
                        struct mount_actions *actions);
/* Commits what the session has learned about its ensemble; without the lock. */
void takeover_save_learned(struct fusefs *fs, const struct zkc_learned *learned);
/* Reports that a reply of a step has been written. */
void takeover_note_sent(struct fusefs *fs);

#endif
