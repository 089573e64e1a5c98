/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_TAKEOVER_H
#define FUSEFS_RUNTIME_TAKEOVER_H

/*
 * Lets a new daemon take over a mount (docs/dev/takeover.md). This module keeps the journal of the
 * mount's state up to date, and resumes from the journal that a previous daemon left.
 *
 * Each call of mount_step ends with a journal transaction, which is committed before any of the
 * resulting actions is executed. A call that only reads is saved with a later transaction. A
 * planned handover relies on the same journal as recovery from a crash, and only waits until the
 * mount is quiet.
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
    /* The ensemble's member list, which this structure owns. Together with `anchors`, it forms a
     * struct zkc_learned. */
    char *members;
    struct zkc_anchors anchors;
};

/* The I/O layer's state for takeovers. The mount's lock protects all fields except the atomics. */
struct takeover_io {
    struct journal journal;
    struct inflight inflight;
    struct saved_session session;
    char *settings;         /* owned; see fusefs_setup */
    unsigned unsaved_steps; /* calls of mount_step since the last journal transaction */
    bool is_inherited;
    /* True if changes of the state are saved to the journal. In a daemon that takes over a mount,
     * this is false until the inherited state has been restored. */
    bool is_saving;
    bool has_connected;       /* this process has established a ZooKeeper session */
    bool is_notifier_stopped; /* the notifier threads have been paused for a handover */
    /* The mount is being handed over, so new requests are saved for the next daemon. */
    atomic_bool is_leaving;
    /* A handover or an unmount, whichever came first, has stopped the disk cache. */
    atomic_bool is_cache_stopped;
    /* The pids of the event helpers (the processes that raise inotify events) of earlier daemons.
     * Unused entries are 0. Each helper was killed with its daemon, but its last FUSE request may
     * still arrive. */
    atomic_int old_helpers[JOURNAL_HELPERS];
};

/* Creates the journal, or opens the inherited journal in setup->state_fd. Returns 0, or logs the
 * error and returns -errno. */
int takeover_init(struct fusefs *fs, const struct fusefs_setup *setup);
void takeover_fini(struct fusefs *fs);

/* Restores the core's state and the ZooKeeper session from the inherited journal. Call it after
 * fs->se has been created and before zkc is started. Returns 0, or logs the error and returns
 * -errno. */
int takeover_load(struct fusefs *fs);
/* Waits for the ZooKeeper session, for at most the session timeout, and then runs the FUSE requests
 * that the previous daemon left unanswered. Call it before the workers start. */
void takeover_replay(struct fusefs *fs);

/* Reports through the on_failure callback that an inherited mount cannot be served. Call it before
 * releasing any of the mount's resources. */
void takeover_note_failure(struct fusefs *fs, int err);

/* Reads the last session record in a journal's log into *out, which the caller must have zeroed. */
void takeover_read_session(const uint8_t *log, size_t len, struct saved_session *out);

/* Records pid as the process id of the event helper. Pass 0 if there is no helper. */
void takeover_set_helper(struct fusefs *fs, pid_t pid);

/* Passes a FUSE request to libfuse. `slot` is the journal's request buffer into which a worker has
 * read the request. While the mount is being handed over, most requests are saved for the next
 * daemon instead. */
void takeover_dispatch(struct fusefs *fs, struct fuse_buf *buf, int slot);
/* Fills in the fields of op that libfuse does not provide, from the raw FUSE request that this
 * thread is dispatching. */
void takeover_describe(struct op *op);
/* Commits the effects of one call of mount_step to the journal. While the mount is being handed
 * over, it may also remove a reply from `actions`, so that the next daemon runs that request again.
 * The caller must hold the mount's lock. */
void takeover_save_step(struct fusefs *fs, const struct mount_event *ev,
                        struct mount_actions *actions);
/* Commits to the journal what the ZooKeeper client has learned about the ensemble. The caller must
 * not hold the mount's lock. */
void takeover_save_learned(struct fusefs *fs, const struct zkc_learned *learned);
/* Records that a FUSE reply from mount_step has been written to the kernel. */
void takeover_note_sent(struct fusefs *fs);

#endif
