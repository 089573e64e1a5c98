/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_STORAGE_STORAGE_H
#define SERVER_RUNTIME_STORAGE_STORAGE_H

/*
 * Connects the server's state machine (the core) to the data directory. The module manages
 * recovery, the transaction log, snapshots, and the threads that write them. The file formats are
 * implemented in server/store. Call these functions on the event loop's thread, unless a function's
 * comment says otherwise. The order of calls is:
 *
 *   storage_recover -> storage_start -> ... -> storage_stop -> storage_close
 */
#include <stdatomic.h>

#include "common/thread_queue.h"
#include "server/core/sync_limit.h"
#include "server/runtime/base/runtime.h"
#include "server/runtime/storage/snapshotter.h"
#include "server/store/backup_tree.h"
#include "server/store/epoch_file.h"
#include "server/store/job_thread.h"
#include "server/store/log_thread.h"
#include "server/store/recovery.h"
#include "server/store/txnlog_tail.h"

/* The callbacks through which the storage module calls higher modules. */
struct storage_ops {
    /* Called when a snapshot has ended. error is 0 if snapshot.<zxid> is durable, or -errno if the
     * snapshot failed or was cancelled. */
    void (*on_snapshot)(void *arg, int64_t zxid, int error);
    /* Called when storage_restore has ended. zxid is the zxid of the restored tree, or 0 if the
     * server is stopping or the disk has failed. reason is a static string if the backup could not
     * be written and the server continues, and NULL otherwise. If there are several calls for one
     * restore, only the first counts. */
    void (*on_restored)(void *arg, int64_t zxid, const char *reason);
    /* Called when the snapshot that storage_save_received started is durable. */
    void (*on_received_saved)(void *arg);
    /* Returns true if the tree is being sent to a learner. No snapshot can begin during that
     * transfer, because the tree can provide only one point-in-time image at a time. */
    bool (*is_transferring)(void *arg);
    /* Cancels any transfer of the tree to a learner, because the tree is about to be replaced. */
    void (*cancel_transfer)(void *arg);
};

/* The state of the storage module. Before use, its owner must set rt, ops and arg, and zero the
 * other fields. */
struct storage {
    struct runtime *rt;
    const struct storage_ops *ops;
    void *arg;
    struct recovery recovered; /* owns the tree and the directory names */
    /* The thread that writes the transaction log. It is NULL after a disk failure, and while a job
     * of history_jobs.c is rewriting or reloading the data. */
    struct log_thread *log;
    /* The snapshot thread, which is NULL whenever the log thread is NULL. */
    struct snap_thread *snap;
    struct job_thread *jobs;
    int32_t disk_jobs; /* the number of unfinished jobs of history_jobs.c */
    /* Carries struct store_event from the log, snapshot and job threads. */
    struct thread_queue events;
    struct loop_io events_io;

    struct snapshotter snapshotter;
    struct loop_timer snapshot_slice;
    atomic_bool snapshot_wanted;
    int64_t log_bytes;      /* bytes logged since the last snapshot */
    int64_t snapshot_count; /* snapshots written since the server started */
    /* True if storage_save_received started the snapshot that is being written. */
    bool is_saving_received;
    /* The zxid up to which this server's old log matches the leader's history, as passed to
     * storage_save_received. */
    int64_t shared_zxid;

    struct loop_timer sync_tick; /* set while the log has data to sync */
    struct sync_limit sync_limit;
    /* True after a disk failure; the server stays out of the quorum until a probe of the disk
     * succeeds. */
    bool is_disk_bad;
    /* True if the event DISK_FAILED must be delivered once the current call of peer_step has
     * returned. */
    bool is_failure_pending;
    int disk_pause_ms; /* the delay between a disk failure and the first probe of the disk */
    /* When the disk last recovered from a failure, on the monotonic clock, or 0 if it never has. */
    int64_t disk_back_ms;
    struct loop_timer disk_retry;

    struct storage_stats {
        struct summary starts_ms; /* The three starts_ fields measure the recovery at startup. */
        struct summary starts_snapshot_ms;
        struct summary starts_txns;
        struct summary fsyncs_us;
        struct summary fsyncs_txns; /* the number of txns per fsync */
        int64_t fsync_slow_count;
    } stats;
};

/* ---- storage.c ---- */

/* Reads the data directory into s->recovered. Returns 0, or -errno after logging an error. */
int storage_recover(struct storage *s);
/* Reads the epoch files and the last txns of the log. A member of an ensemble needs these in
 * addition to the recovered state r. The caller frees tail->entries. Returns 0, or -errno after
 * logging an error. An unreadable log causes only a warning. */
int storage_read_epochs_and_tail(const struct storage *s, const struct recovery *r,
                                 struct epochs *epochs, struct history_tail *tail);
/* Starts the log, snapshot and job threads. The event loop and the core (struct peer) must already
 * exist. Returns 0 or -errno. */
int storage_start(struct storage *s);
/* Begins a snapshot at startup if one is due, and waits briefly for it. The snapshot of a small
 * tree is thus durable before the server reports that it is ready. The core (struct peer) must have
 * been started. */
void storage_begin_first_snapshot(struct storage *s);
/* Takes a member out of the quorum until its disk works, if the start had no room for the mark
 * (D10). Call it before the loop runs. */
void storage_check_mark(struct storage *s);
/* Syncs the log, stops the storage threads, and handles their last events. */
void storage_stop(struct storage *s);
/* Removes the timers and the event queue. */
void storage_close(struct storage *s);

/* Returns the size of the largest txn that every peer can read, which is twice jute.maxbuffer. */
size_t storage_entry_bytes_max(const struct storage *s);
/* Passes the new log entries to the log thread as one batch. Call it once per loop iteration. */
void storage_flush_log(struct storage *s);
/* Begins a snapshot if one is due, or encodes the next part of the snapshot in progress. Call it
 * once per loop iteration. Returns true if more work is ready. */
bool storage_turn(struct storage *s);

/* Requests a snapshot. It is safe to call this function from any thread and from a signal
 * handler. */
void storage_request_snapshot(struct storage *s);
/* Writes the tree that the leader has sent as a snapshot, without throttling. This server's old log
 * will be kept up to shared_zxid, because it matches the leader's history up to that zxid. */
void storage_save_received(struct storage *s, int64_t shared_zxid);
void storage_cancel_snapshot(struct storage *s);

/* Handles a disk failure, and logs "cannot <what>". A standalone server then exits. An ensemble
 * member leaves the quorum until its disk works again (S13), and ignores further calls until
 * then. */
void storage_fail(struct storage *s, int err, const char *what);

/* ---- history_jobs.c ---- */

/* These two functions write the files acceptedEpoch and currentEpoch, respectively. On return, the
 * file is durable, or the function has called storage_fail. */
void storage_save_accepted_epoch(struct storage *s, int64_t epoch);
void storage_save_current_epoch(struct storage *s, int64_t epoch);
/* Replaces the tree in memory. Takes ownership of tree and sessions. */
void storage_install_tree(struct storage *s, struct data_tree *tree, struct saved_session *sessions,
                          size_t session_count);

/* These three functions truncate the log, reload the data from disk, and discard the history,
 * respectively. The work runs on the job thread, and the result is passed to peer_step as an
 * event. */
void storage_truncate(struct storage *s, int64_t zxid);
void storage_reload(struct storage *s);
void storage_discard(struct storage *s);
/* Moves the txns that are not in the leader's history to a separate directory, and starts a new
 * log. Call this function once the leader's tree is durable as snapshot.<zxid>. */
void storage_restart_log(struct storage *s, int64_t zxid);
/* Begins a new history with the backup's tree, and takes ownership of that tree. The old files are
 * kept for a week. The server does not serve clients until the callback on_restored is called. Only
 * a standalone server may call this function. */
void storage_restore(struct storage *s, const struct backup_tree *backup);
/* Stops writing to the disk, and probes the disk until it works again. Call it after the event
 * DISK_FAILED has been delivered. */
void storage_suspend(struct storage *s);

#endif
