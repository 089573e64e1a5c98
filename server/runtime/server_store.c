/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "server/config/member_record.h"
#include "server/store/txnlog_tail.h"

/* Bytes on their way to the disk before clients that wait for it are not read any more. */
enum { LOG_BACKLOG_BYTES_MAX = 64 * 1024 * 1024, LOG_BATCH_BYTES_USUAL = 256 * 1024 };

static const char module[] = "server";

size_t server_entry_bytes_max(const struct server *s)
{
    return 2 * (size_t)s->cfg->jute_maxbuffer;
}

/* ---- recovery -------------------------------------------------------------------------------- */

/* What to do, behind the reason. */
static const char *advise_on_recovery(int err)
{
    return err == -EACCES  ? "; the directory must belong to the user who runs the server"
           : err == -EBUSY ? "; stop that one, or give this one a dataDir of its own"
                           : "";
}

static int recover(const struct server *s, bool is_locked, struct recovery *out)
{
    const struct config *cfg = s->cfg;
    const struct recovery_options options = {
        .data_dir = cfg->data_dir,
        .log_dir = cfg->log_dir,
        .frame_bytes_max = (size_t)cfg->jute_maxbuffer,
        .is_locked = is_locked,
        .trust_empty_snapshot = cfg->snapshot_trust_empty,
        .has_others = s->membership.ensemble.active->server_count > 1,
        .needs_marker = !cfg->db_autocreate,
        .ignores_digests = !cfg->digest_enabled,
        .tree = { .hash_seed = s->seed, .extended_types = cfg->extended_types },
    };
    int err = recovery_run(&fsops_posix, &options, out);
    if (err < 0) {
        log_error(module, "cannot recover %s: %s%s", cfg->data_dir,
                  out->error ? out->error : strerror(-err), advise_on_recovery(err));
        recovery_fini(out); /* the text is the caller's, also after a failure */
        return err;
    }
    if (out->digest_mismatches > 0) {
        log_warn(module, "%" PRId64 " txns left a tree whose digest is not the logged one",
                 out->digest_mismatches);
    }
    return 0;
}

/* Each member's own, without a txn. */
void server_store_set_config_node(const struct server *s, struct data_tree *tree)
{
    if (!server_is_alone(s)) {
        const struct quorum_config *c = s->membership.ensemble.active;
        data_tree_set_config(tree, slice_of_str(c->text), quorum_config_shown_version(c),
                             clock_wall_ms());
    }
}

int server_store_recover(struct server *s)
{
    int64_t begin_ms = clock_now_ms();
    int err = recover(s, false, &s->recovered);
    if (err < 0) {
        return err;
    }
    /* After a restore, currentEpoch is about to be created from the backup. */
    err = server_is_alone(s) ? 0
                             : member_record_confirm(&fsops_posix, s->recovered.snapshot_dir,
                                                     &s->membership.ensemble);
    if (err < 0) {
        log_warn(module, "cannot update %s/members: %s", s->recovered.snapshot_dir, strerror(-err));
    }
    server_store_set_config_node(s, s->recovered.tree);
    struct server_counters *n = &s->counters;
    int64_t now_ms = clock_now_ms();
    summary_add(&n->starts_ms, now_ms - begin_ms, now_ms);
    summary_add(&n->starts_snapshot_ms, s->recovered.snapshot_ms, now_ms);
    if (s->recovered.txn_count > 0) {
        summary_add(&n->starts_txns, s->recovered.txn_count, now_ms);
    }
    return 0;
}

static int read_epochs(const struct recovery *r, struct epochs *epochs)
{
    int err = epochs_read(&fsops_posix, r->snapshot_dir, r->abstains ? 0 : r->last_zxid, epochs);
    if (err < 0) {
        log_error(module, "cannot use acceptedEpoch and currentEpoch in %s: %s", r->snapshot_dir,
                  err == -EBADMSG ? "they do not fit together, or not to the log" : strerror(-err));
    }
    return err;
}

int server_store_read_epochs_and_tail(const struct server *s, const struct recovery *r,
                                      struct epochs *epochs, struct history_tail *tail)
{
    int err = read_epochs(r, epochs);
    if (err < 0) {
        return err;
    }
    err = txnlog_read_tail(&fsops_posix, r->snapshot_dir, r->log_dir, r->last_zxid,
                           (size_t)s->cfg->commit_log_count, server_entry_bytes_max(s), tail);
    if (err < 0) {
        /* Costs a snapshot where a few txns would do. */
        log_warn(module, "cannot read the end of the log: %s", strerror(-err));
    }
    return 0;
}

int server_store_read_state(const struct server *s, struct store_state *state)
{
    *state = (struct store_state){ .tail = { .entries = BUF_EMPTY } };
    int err = recover(s, true, &state->recovered);
    if (err == 0 && !server_is_alone(s)) {
        err = server_store_read_epochs_and_tail(s, &state->recovered, &state->epochs, &state->tail);
    }
    if (err < 0) {
        store_state_fini(state);
    }
    return err;
}

void store_state_fini(struct store_state *state)
{
    recovery_fini(&state->recovered);
    buf_fini(&state->tail.entries);
}

/* ---- the threads ----------------------------------------------------------------------------- */

static int start_log(struct server *s, int64_t last_zxid)
{
    const struct config *cfg = s->cfg;
    const struct log_thread_config config = {
        .fs = &fsops_posix,
        .dir = s->recovered.log_dir,
        .log = {
            .prealloc_bytes = (int64_t)cfg->prealloc_kb * 1024,
            .file_bytes_max = cfg->txnlog_size_limit_kb > 0 ? cfg->txnlog_size_limit_kb * 1024 : 0,
            .entry_bytes_max = server_entry_bytes_max(s),
            .force_sync = cfg->force_sync,
        },
        .last_zxid = last_zxid,
        .backlog_bytes_max = LOG_BACKLOG_BYTES_MAX,
        .fsync_warning_us = (int64_t)cfg->fsync_warning_ms * 1000,
        .events = &s->store_events,
    };
    return log_thread_start(&config, &s->log);
}

static int start_snapshots(struct server *s)
{
    const struct config *cfg = s->cfg;
    const struct snap_thread_config config = {
        .fs = &fsops_posix,
        .snapshot_dir = s->recovered.snapshot_dir,
        .log_dir = s->recovered.log_dir,
        .retain_count = cfg->purge_interval_ms > 0 ? (size_t)cfg->purge_retain_count : 0,
        .events = &s->store_events,
    };
    int err = snap_thread_start(&config, &s->snap);
    if (err == 0) {
        struct snapshotter_stats stats = s->snapshotter.stats;
        snapshotter_init(&s->snapshotter, s->peer, s->snap);
        s->snapshotter.stats = stats;
    }
    return err;
}

int server_store_start_threads(struct server *s, int64_t last_zxid)
{
    int err = start_log(s, last_zxid);
    if (err < 0) {
        return err;
    }
    err = start_snapshots(s);
    if (err < 0) {
        log_thread_stop(s->log);
        s->log = NULL;
    }
    return err;
}

int server_store_start(struct server *s)
{
    int err = thread_queue_init(&s->store_events);
    if (err < 0) {
        return err;
    }
    err = job_thread_start(&s->store_events, &s->jobs);
    if (err < 0) {
        goto err_queue;
    }
    err = server_store_start_threads(s, s->recovered.last_zxid);
    if (err < 0) {
        goto err_jobs;
    }
    return 0;

err_jobs:
    job_thread_stop(s->jobs);
err_queue:
    thread_queue_fini(&s->store_events);
    return err;
}

/* ---- a disk that hangs ----------------------------------------------------------------------- */

static void wait_a_tick(struct server *s)
{
    loop_timer_set(&s->loop, &s->sync_tick, s->loop.now_ms + s->cfg->tick_time_ms);
}

/* A server alone has nobody who could go on without it. */
static void expect_sync(struct server *s)
{
    if (!server_is_alone(s) && s->sync_tick.place == 0) {
        sync_limit_begin(&s->sync_limit);
        wait_a_tick(s);
    }
}

void server_store_on_sync_tick(void *arg)
{
    struct server *s = arg;
    server_store_take_events(s); /* it may have been this thread that was late */
    if (!s->log || s->sync_tick.place != 0 || log_thread_backlog_bytes(s->log) == 0) {
        return;
    }
    if (sync_limit_tick(&s->sync_limit)) {
        server_disk_failed(s, -ETIME, "sync the transaction log within syncLimit");
        server_zab_after_step(s);
    } else {
        wait_a_tick(s);
    }
}

/* ---- what the threads say -------------------------------------------------------------------- */

static void on_log_synced(struct server *s, const struct store_event *done)
{
    struct server_counters *n = &s->counters;
    summary_add(&n->fsyncs_us, done->duration_us, s->loop.now_ms);
    summary_add(&n->fsyncs_txns, done->txn_count, s->loop.now_ms);
    n->fsync_slow_count += done->duration_us > (int64_t)s->cfg->fsync_warning_ms * 1000;
    loop_timer_cancel(&s->loop, &s->sync_tick);
    if (log_thread_backlog_bytes(s->log) > 0) {
        expect_sync(s);
    }
    struct peer_event ev = { .type = PEER_LOG_SYNCED, .zxid = done->zxid };
    server_step(s, &ev);
}

static void on_snap_written(struct server *s, const struct store_event *done)
{
    if (!snapshotter_ended(&s->snapshotter, done->serial, true)) {
        return; /* of a tree that is not ours any more */
    }
    log_info(module, "snapshot written zxid=0x%" PRIx64 " ms=%" PRId64, done->zxid,
             done->duration_us / 1000);
    server_backup_written(s, done->zxid, 0);
    if (s->replication.is_saving) {
        server_zab_snap_saved(s);
    }
}

static void on_snap_failed(struct server *s, const struct store_event *done)
{
    if (!snapshotter_ended(&s->snapshotter, done->serial, false)) {
        return;
    }
    log_warn(module, "cannot write snapshot zxid=0x%" PRIx64 ", the older ones stay: %s",
             done->zxid, strerror(-done->error));
    server_backup_written(s, done->zxid, done->error);
    if (s->replication.is_saving) {
        server_disk_failed(s, done->error, "save the leader's snapshot");
    }
}

static void on_store_event(struct server *s, const struct store_event *done)
{
    switch (done->type) {
    case STORE_LOG_SYNCED:
        if (s->log) { /* else it was taken over, and is being ended (S11) */
            on_log_synced(s, done);
        }
        break;
    case STORE_LOG_FAILED:
        /* What the kernel kept of the pages is unknown: trying again could acknowledge a lie (L1).
         */
        if (s->log) {
            server_disk_failed(s, done->error, "write the transaction log");
        }
        break;
    case STORE_JOB_DONE:
        done->job->done(done->job);
        break;
    case STORE_SNAP_WRITTEN:
        on_snap_written(s, done);
        break;
    case STORE_SNAP_FAILED:
        on_snap_failed(s, done);
        break;
    }
}

void server_store_take_events(struct server *s)
{
    struct queue_item *item = thread_queue_pop_all(&s->store_events);
    while (item) {
        struct queue_item *next = item->next;
        struct store_event *done = (struct store_event *)item;
        on_store_event(s, done);
        free(done);
        item = next;
    }
    server_zab_after_step(s);
}

void server_store_stop(struct server *s)
{
    server_store_carry_out_log(s);
    if (s->log) {
        log_thread_stop(s->log);
        s->log = NULL;
    }
    server_store_take_events(s);
    snapshotter_abandon(&s->snapshotter);
    if (s->snap) {
        snap_thread_stop(s->snap);
        s->snap = NULL;
    }
    s->is_stopping = true;
    job_thread_stop(s->jobs);
    server_store_take_events(s);
}

/* ---- turns ----------------------------------------------------------------------------------- */

void server_store_carry_out_log(struct server *s)
{
    struct buf *batch = &s->outbox.log_batch;
    size_t len = buf_readable(batch);
    if (len > 0 && s->log) {
        s->log_bytes += (int64_t)len;
        snap_thread_note_logged(s->snap, (int64_t)len);
        log_thread_append(s->log, batch);
        expect_sync(s);
        /* The next is likely to be like it, and need not grow step by step. */
        buf_reserve(batch, len < LOG_BATCH_BYTES_USUAL ? len : LOG_BATCH_BYTES_USUAL);
    }
}

void server_snapshot(struct server *s)
{
    atomic_store(&s->snapshot_wanted, true);
    loop_wake(&s->loop);
}

static bool is_due_by_space(const struct server *s)
{
    enum { SNAPSHOT_BYTES_PER_ZNODE = 80 }; /* Stat, ACL id and lengths */
    const struct data_tree *tree = s->peer->tree;
    int64_t tree_bytes = tree->data_size + data_tree_count(tree) * SNAPSHOT_BYTES_PER_ZNODE;
    return s->snap && snap_thread_wants_snapshot(s->snap, s->log_bytes, tree_bytes);
}

/* snapCount, snapSizeLimitInKb, free space, or a request. The log is rolled at the same point, so that a purge can drop
 * whole files. The tree has one image at a time. */
static void begin_snapshot(struct server *s)
{
    if (atomic_exchange(&s->snapshot_wanted, false)) {
        s->outbox.snapshot_due = true; /* until one has begun */
    }
    int64_t limit = s->cfg->snap_size_limit_kb * 1024;
    bool is_due =
        (s->outbox.snapshot_due || (limit > 0 && s->log_bytes > limit) || is_due_by_space(s)) &&
        s->peer->tree->last_zxid >= 0; /* else it has none of its own (recovery.h) */
    if (is_due && s->log && !s->snapshotter.is_writing && !s->replication.sender.is_walking) {
        s->outbox.snapshot_due = false;
        s->log_bytes = 0;
        log_thread_roll(s->log);
        snapshotter_begin(&s->snapshotter, false);
    }
}

bool server_store_turn(struct server *s)
{
    if (s->failure) {
        return false;
    }
    begin_snapshot(s);
    bool busy = snapshotter_turn(&s->snapshotter, s->loop.now_ms, s->log_bytes);
    if (s->snapshotter.is_walking && !busy) {
        loop_timer_set(&s->loop, &s->snapshot_slice, s->snapshotter.due_ms);
    }
    return busy;
}
