/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_STORAGE_STORAGE_H
#define SERVER_RUNTIME_STORAGE_STORAGE_H

/*
 * Connects the core to the data directory: recovery, the transaction log, snapshots, and the threads that write them. The file
 * formats are in server/store. Loop thread, unless a function says otherwise.
 *
 *      storage_recover -> storage_start -> ... -> storage_stop -> storage_close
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

/* Calls to the modules above. */
struct storage_ops {
    /* snapshot.<zxid> is durable; or it failed or was cancelled, and error is the -errno. */
    void (*on_snapshot)(void *arg, int64_t zxid, int error);
    /* storage_restore has ended with the tree at zxid, or with 0 if the server is stopping. reason: static text if the restore
     * failed, else NULL. Only the first call for a restore counts. */
    void (*on_restored)(void *arg, int64_t zxid, const char *reason);
    /* The snapshot of storage_save_received is durable. */
    void (*on_received_saved)(void *arg);
    /* A snapshot transfer to a learner holds the tree's only image, so no snapshot can be written meanwhile. */
    bool (*is_transferring)(void *arg);
    /* The tree is about to be replaced. */
    void (*cancel_transfer)(void *arg);
};

/* The owner sets rt, ops and arg, and zeroes the rest. */
struct storage {
    struct runtime *rt;
    const struct storage_ops *ops;
    void *arg;
    struct recovery recovered; /* owns the tree and the directory names */
    struct log_thread *log;    /* NULL during a history job or a disk failure */
    struct snap_thread *snap;  /* likewise */
    struct job_thread *jobs;
    int32_t disk_jobs;          /* unfinished history jobs */
    struct thread_queue events; /* struct store_event, from the three threads */
    struct loop_io events_io;

    struct snapshotter snapshotter;
    struct loop_timer snapshot_slice;
    atomic_bool snapshot_wanted;
    int64_t log_bytes;       /* since the last snapshot */
    int64_t snapshot_count;  /* written since the start */
    bool is_saving_received; /* the running snapshot is storage_save_received's */
    int64_t shared_zxid;     /* of that call */

    struct loop_timer sync_tick; /* set while the log has data to sync */
    struct sync_limit sync_limit;
    bool is_disk_bad;        /* out of the quorum until a probe succeeds */
    bool is_failure_pending; /* the core gets DISK_FAILED after this step */
    int disk_pause_ms;       /* before the first probe */
    int64_t disk_back_ms;    /* monotonic, of the last recovery; 0: none */
    struct loop_timer disk_retry;

    struct storage_stats {
        struct summary starts_ms; /* recovery at startup, as the next two */
        struct summary starts_snapshot_ms;
        struct summary starts_txns;
        struct summary fsyncs_us;
        struct summary fsyncs_txns; /* txns per sync */
        int64_t fsync_slow_count;
    } stats;
};

/* ---- storage.c ---- */

/* Reads the data directory into recovered. 0, or -errno after logging an error. */
int storage_recover(struct storage *s);
/* Reads what an ensemble member needs besides r. The caller frees the tail's entries. Returns as above. */
int storage_read_epochs_and_tail(const struct storage *s, const struct recovery *r,
                                 struct epochs *epochs, struct history_tail *tail);
/* Starts the log, snapshot and job threads; the loop and the peer must exist. 0 or -errno. */
int storage_start(struct storage *s);
/* Begins the snapshot of the start, if one is due, and blocks for a moment: that of a small tree is then durable before the server
 * reports that it is ready. The peer must have started. */
void storage_begin_first_snapshot(struct storage *s);
/* Syncs what was logged, stops the threads, and handles their last events. */
void storage_stop(struct storage *s);
/* Removes the timers and the event queue. */
void storage_close(struct storage *s);

/* Twice jute.maxbuffer: the largest txn that every peer can read. */
size_t storage_entry_bytes_max(const struct storage *s);
/* Once per iteration: passes the core's new log entries to the log thread as one batch. */
void storage_flush_log(struct storage *s);
/* Once per iteration: begins a snapshot that is due, or encodes a slice of the running one. True: more work is ready. */
bool storage_turn(struct storage *s);

/* Any thread, and safe in a signal handler. */
void storage_request_snapshot(struct storage *s);
/* Writes the tree that the leader sent as a snapshot, at full speed. The old log will stay up to shared_zxid. */
void storage_save_received(struct storage *s, int64_t shared_zxid);
void storage_cancel_snapshot(struct storage *s);

/* Logs "cannot <what>". A standalone server then exits; a member leaves the quorum until its disk works again (S13). */
void storage_fail(struct storage *s, int err, const char *what);

/* ---- history_jobs.c ---- */

/* Durable on return, or storage_fail was called. */
void storage_save_accepted_epoch(struct storage *s, int64_t epoch);
void storage_save_current_epoch(struct storage *s, int64_t epoch);
/* Replaces the tree in memory. Takes ownership of tree and sessions. */
void storage_install_tree(struct storage *s, struct data_tree *tree, struct saved_session *sessions,
                          size_t session_count);

/* These run on the job thread, and the core receives the result as an event. */
void storage_truncate(struct storage *s, int64_t zxid);
void storage_reload(struct storage *s);
void storage_discard(struct storage *s);
/* The leader's tree is durable as snapshot.<zxid>: sets aside what the leader does not share, and starts a new log. */
void storage_restart_log(struct storage *s, int64_t zxid);
/* Standalone only. Begins a new history with the backup's tree, which it takes, and keeps the old files for a week. No client is
 * served until on_restored. */
void storage_restore(struct storage *s, const struct backup_tree *backup);
/* The core has received DISK_FAILED: stops writing, and probes the disk until it works. */
void storage_suspend(struct storage *s);

#endif
