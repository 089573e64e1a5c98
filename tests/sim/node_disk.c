/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/node_parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "server/config/member_record.h"
#include "server/store/discard.h"
#include "server/store/doubt.h"
#include "server/store/rebuild.h"
#include "server/store/served.h"
#include "server/store/txnlog_tail.h"
#include "tests/sim/world.h"

enum {
    ENTRY_BYTES_MAX = 2 * FRAME_BYTES_MAX,
    LOG_LATENCY_US_MAX = 2000000,
    DISK_RETRY_US = 1000000,
    DISK_LOOK_US = 20000,
    SYNC_TICK_US = 200000,
    CUT_CHANGES_MAX = 28, /* file calls that set a log's end aside and truncate it */
};

static const char version_dir[] = "/d/version-2";

bool node_disk_hangs(const struct world *w, const struct node *n)
{
    return w->now_us < n->hangs_until_us;
}

/* The core will be told, and nothing else is asked of the disk until it works again. */
static void give_disk_up(struct world *w, struct node *n, int rc)
{
    world_note(w, n->index, "disk failed", -rc, 0);
    world_saw(w, SEEN_DISK_FAILED);
    n->is_disk_bad = true;
    n->is_failure_untold = true;
}

/* A file call failed, and only a fault that was planned may do that. */
static void disk_failed(struct world *w, struct node *n, const char *what, int rc)
{
    if (!fake_fs_has_failed(n->fs)) {
        sim_fail(w, "server %d: %s without a fault: %s", n->index + 1, what, strerror(-rc));
    }
    give_disk_up(w, n, rc);
}

/* The log was to end at zxid, and that broke off half-way: the disk has what it had, or no more than this. Others may
 * commit what is gone from it before this server says so. */
static void note_half_cut(struct world *w, struct node *n, int64_t zxid)
{
    if (zxid < n->durable_zxid) {
        truth_durable(w, n, zxid);
    }
}

static void go_on_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->a];
    if (node_disk_hangs(w, n)) {
        world_plan_event(w, DISK_LOOK_US, NOBODY, go_on_event)->a = ev->a;
    } else {
        node_resume(w, n);
    }
}

/* The loop itself writes small files. */
static void wait_for_disk(struct world *w, struct node *n)
{
    if (node_disk_hangs(w, n) && !n->is_paused) {
        node_pause(w, n);
        world_plan_event(w, DISK_LOOK_US, NOBODY, go_on_event)->a = n->index;
    }
}

/* ---- the log thread -------------------------------------------------------------------------------------- */

/* Appends and commits what is in log_busy. 0 or -errno; *zxid: the last one. */
static int write_log(struct node *n, int64_t *zxid)
{
    const uint8_t *at = buf_head(&n->log_busy);
    const uint8_t *end = at + buf_readable(&n->log_busy);
    int rc = 0;
    if (n->wants_roll) {
        n->wants_roll = false;
        rc = txnlog_roll(n->log);
    }
    while (at < end && rc == 0) {
        struct log_entry_head head;
        memcpy(&head, at, sizeof(head));
        at += sizeof(head);
        rc = txnlog_append(n->log, head.zxid, at, (size_t)head.len);
        at += head.len;
        *zxid = head.zxid;
    }
    return rc != 0 ? rc : txnlog_commit(n->log);
}

void node_write_log_in_part(struct world *w, struct node *n)
{
    int64_t ignored;
    if (n->is_log_busy && world_chance(w, 2)) {
        fake_fs_fail_at(n->fs, 1 + prng_below(&w->rng, 5), EIO);
        write_log(n, &ignored);
    }
    fake_fs_fail_at(n->fs, 0, 0);
}

/* storage.c has a timer for it. */
static void sync_tick_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if (!n->is_log_busy || (uint64_t)ev->a != n->write_serial || n->is_disk_bad) {
        return;
    }
    if (sync_limit_tick(&n->sync_limit)) {
        world_saw(w, SEEN_HANGING);
        give_disk_up(w, n, -ETIME);
        node_finish_turn(w, n);
    } else {
        world_plan_event(w, SYNC_TICK_US, n->index, sync_tick_event)->a = ev->a;
    }
}

/* A write that ends within a tick needs no timer. */
static void expect_sync(struct world *w, struct node *n)
{
    if (n->watched_serial != n->write_serial) {
        n->watched_serial = n->write_serial;
        sync_limit_begin(&n->sync_limit);
        world_plan_event(w, SYNC_TICK_US, n->index, sync_tick_event)->a = (int64_t)n->write_serial;
    }
}

static void note_logged(struct world *w, const struct node *n)
{
    struct log_entry_head head;
    for (size_t at = 0; at < buf_readable(&n->log_busy); at += sizeof(head) + (size_t)head.len) {
        memcpy(&head, buf_head(&n->log_busy) + at, sizeof(head));
        ledger_logged(w, n, buf_head(&n->log_busy) + at + sizeof(head), (size_t)head.len);
    }
}

static void log_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    int64_t zxid = 0;
    if ((uint64_t)ev->a != n->log_serial) {
        return; /* that thread was ended */
    }
    if (node_disk_hangs(w, n)) {
        expect_sync(w, n);
        world_plan_event(w, DISK_LOOK_US, n->index, log_event)->a = ev->a;
        return;
    }
    int rc = write_log(n, &zxid);
    if (rc == 0) {
        note_logged(w, n);
    }
    n->is_log_busy = false;
    buf_reset(&n->log_busy);
    if (rc != 0) {
        disk_failed(w, n, "cannot write the log", rc);
        node_finish_turn(w, n);
        return;
    }
    world_note(w, n->index, "synced", zxid, 0);
    truth_durable(w, n, zxid);
    node_turn(w, n, (struct peer_event){ .type = PEER_LOG_SYNCED, .zxid = zxid });
}

void node_kick_log(struct world *w, struct node *n)
{
    if (n->is_log_busy || buf_readable(&n->log_queue) == 0) {
        return;
    }
    struct buf empty = n->log_busy;
    n->log_busy = n->log_queue;
    n->log_queue = empty;
    n->is_log_busy = true;
    n->wants_roll |= world_chance(w, w->plan.roll_one_in);
    int64_t us = n->log_latency_us / 2 + world_below(w, n->log_latency_us);
    if (world_chance(w, 30)) {
        us *= 1 + world_below(w, 30);
    }
    us = us > LOG_LATENCY_US_MAX ? LOG_LATENCY_US_MAX : us;
    world_plan_event(w, us, n->index, log_event)->a = (int64_t)n->log_serial;
    n->write_serial++;
    if (us > SYNC_TICK_US) {
        expect_sync(w, n);
    }
}

void node_reopen_log(struct node *n, int64_t last_zxid)
{
    struct txnlog_options opts = { .prealloc_bytes = n->index % 2 ? 4096 : 0,
                                   .moves_mark = true,
                                   .force_sync = true };
    zk_assert(!n->is_log_busy); /* S11 */
    zk_assert(buf_readable(&n->log_queue) == 0);
    txnlog_free(n->log);
    n->log = txnlog_new(fake_fs_ops(n->fs), n->log_dir, &opts, last_zxid);
    n->wants_roll = false;
    n->appended_zxid = last_zxid;
}

/* ---- recovery ------------------------------------------------------------------------------------------------ */

int node_recover(struct world *w, struct node *n, struct recovery *out)
{
    const struct recovery_options options = {
        .data_dir = "/d",
        .log_dir = "/d",
        .frame_bytes_max = FRAME_BYTES_MAX,
        .has_others = ensemble_has_others(&n->ensemble),
        .is_only_voter = ensemble_is_only_voter(&n->ensemble),
        .needs_marker = w->plan.needs_marker,
        .tree = { .hash_seed = w->seed, .extended_types = true },
    };
    int rc = recovery_run(fake_fs_ops(n->fs), &options, out);
    bool is_refused = rc != 0 && !fake_fs_has_failed(n->fs);
    if (is_refused && (!n->is_damaged || n->is_up)) {
        sim_fail(w, "server %d does not start: %s", n->index + 1, out->error);
    }
    n->was_refused = is_refused;
    if (is_refused && !options.is_only_voter) {
        operator_empty_disk(w, n); /* more careless than the error's advice */
    }
    if (rc == 0 && out->digest_mismatches > 0) {
        sim_fail(w, "server %d: its log leads to another digest", n->index + 1);
    }
    if (rc == 0 && out->is_snapshot_fuzzy) {
        sim_fail(w, "server %d: its snapshot shows more than one moment", n->index + 1);
    }
    return rc;
}

int node_read_epochs(struct world *w, struct node *n, const struct recovery *state,
                     struct epochs *out)
{
    if (n->has_no_lines) {
        *out = (struct epochs){ 0 };
        return epochs_read_accepted(fake_fs_ops(n->fs), version_dir, &out->accepted);
    }
    int64_t last_zxid = state->abstains ? 0 : state->last_zxid;
    int rc = member_record_confirm(fake_fs_ops(n->fs), state->snapshot_dir, &n->ensemble);
    rc = rc != 0 ? rc : epochs_read(fake_fs_ops(n->fs), state->snapshot_dir, last_zxid, out);
    if (rc != 0 && !fake_fs_has_failed(n->fs)) {
        sim_fail(w, "server %d does not start: its epochs do not fit to its log", n->index + 1);
    }
    return rc;
}

static int load_members(struct world *w, struct node *n)
{
    const char *name;
    if (n->has_no_lines) {
        ensemble_fini(&n->ensemble);
        ensemble_init_alone(&n->ensemble, n->sid);
        return 0;
    }
    if (!w->plan.is_reconfig_enabled) {
        ensemble_fini(&n->ensemble);
        ensemble_init(&n->ensemble, n->sid, n->file, NULL);
    }
    int rc = member_record_load(fake_fs_ops(n->fs), version_dir, &n->ensemble, &name);
    rc = rc > 0 ? 0 : rc; /* the record is ignored */
    if (rc != 0 && !fake_fs_has_failed(n->fs)) {
        sim_fail(w, "server %d does not start: %s: %s", n->index + 1, name, strerror(-rc));
    }
    return rc;
}

int node_recall_members(struct world *w, struct node *n)
{
    int rc = load_members(w, n);
    if (rc != 0 || !member_record_is_deserted(fake_fs_ops(n->fs), version_dir, &n->ensemble)) {
        return rc;
    }
    if (w->plan.story != STORY_LONE && !fake_fs_has_failed(n->fs)) {
        sim_fail(w, "server %d refuses to start, although it has not lost its lines", n->index + 1);
    }
    world_saw(w, SEEN_ALONE_REFUSED);
    return -EINVAL;
}

void node_read_tail(const struct world *w, struct node *n, int64_t last_zxid,
                    struct history_tail *out)
{
    /* An error costs a snapshot where a few txns would do. */
    txnlog_read_tail(fake_fs_ops(n->fs), n->snapshot_dir, n->log_dir, last_zxid,
                     (size_t)n->commit_log_count, ENTRY_BYTES_MAX, out);
    const uint8_t *at = buf_head(&out->entries);
    const uint8_t *end = at + buf_readable(&out->entries);
    struct log_entry_head head;
    for (int64_t last = 0; at < end; last = head.zxid) {
        memcpy(&head, at, sizeof(head));
        at += sizeof(head) + (size_t)head.len;
        if (last != 0) {
            truth_neighbours(w, n, last, head.zxid);
        }
    }
}

void node_restore_sessions(struct world *w, struct node *n, const struct recovery *state)
{
    for (size_t i = 0; i < state->session_count; i++) {
        peer_restore_session(n->peer, state->sessions[i].session_id, state->sessions[i].timeout_ms,
                             node_now_ms(w, n));
    }
}

void node_set_config_node(struct node *n)
{
    const struct quorum_config *c = n->ensemble.active;
    data_tree_set_config(n->tree, slice_of_str(c->text), quorum_config_shown_version(c), 0);
}

void node_replace_tree(struct world *w, struct node *n, struct recovery *state)
{
    struct data_tree *old = n->tree;
    node_give_up_snapshot(n);
    n->tree = state->tree;
    state->tree = NULL;
    node_set_config_node(n);
    peer_replace_tree(n->peer, n->tree);
    data_tree_free(old);
    node_restore_sessions(w, n, state);
    n->seen_zxid = 0;
}

/* ---- what replication does to the disk ------------------------------------------------------------------------- */

int64_t node_job_us(struct world *w, const struct node *n)
{
    return n->log_latency_us * 2 + world_below(w, 4 * n->log_latency_us + w->plan.job_us);
}

void node_save_epoch(struct world *w, struct node *n, const struct zab_action *a)
{
    const struct fsops *fs = fake_fs_ops(n->fs);
    bool is_accepted = a->type == ZAB_DO_SAVE_ACCEPTED_EPOCH;
    int rc = is_accepted ? epochs_write_accepted(fs, n->snapshot_dir, a->epoch)
                         : member_record_confirm(fs, n->snapshot_dir, &n->ensemble);
    if (rc == 0 && !is_accepted) {
        rc = epochs_write_current(fs, n->snapshot_dir, a->epoch);
        rc = rc != 0 ? rc : served_record(fs, "/d");
        rc = rc != 0 ? rc : doubt_end(fs, n->log_dir);
        n->has_joined |= rc == 0;
        n->is_damaged &= rc != 0;
    }
    if (rc != 0) {
        disk_failed(w, n, "cannot save the epoch", rc);
    }
    world_note(w, n->index, is_accepted ? "accepted" : "current", a->epoch, 0);
    wait_for_disk(w, n);
}

void node_save_members(struct world *w, struct node *n, const struct ensemble *e)
{
    struct ensemble old = n->ensemble;
    ensemble_copy(&n->ensemble, e);
    ensemble_fini(&old);
    int rc = member_record_save(fake_fs_ops(n->fs), n->snapshot_dir, e);
    if (rc != 0) {
        disk_failed(w, n, "cannot save who the members are", rc);
    }
    wait_for_disk(w, n);
}

/* The tree follows some time after the cut. */
static void truncated_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    struct recovery state;
    if ((uint64_t)ev->b != n->job_serial) {
        return; /* that role is over */
    }
    if (n->tree->last_zxid > ev->a) {
        int rc = node_recover(w, n, &state);
        if (rc == 0) {
            node_replace_tree(w, n, &state);
        }
        recovery_fini(&state);
        if (rc != 0) {
            disk_failed(w, n, "cannot read what was truncated", rc);
            node_finish_turn(w, n);
            return;
        }
    }
    node_zab_turn(w, n, (struct zab_event){ .type = ZAB_ON_TRUNCATED });
}

static void not_truncated_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if ((uint64_t)ev->b == n->job_serial) {
        node_zab_turn(w, n, (struct zab_event){ .type = ZAB_ON_NOT_TRUNCATED });
    }
}

static void die_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if (world_chance(w, 2)) {
        node_kill(w, n);
    } else {
        node_crash(w, n);
    }
    node_restart_later(w, n);
}

/* Sometimes it dies half-way: what it would do after the call that fails never happens. */
static int truncate_log(struct world *w, struct node *n, int64_t zxid)
{
    bool may_die = w->is_hostile && world_chance(w, w->plan.half_cut_one_in);
    if (may_die) {
        fake_fs_fail_change_at(n->fs, 1 + prng_below(&w->rng, CUT_CHANGES_MAX), EIO);
    }
    int rc =
        rebuild_truncate(fake_fs_ops(n->fs), n->snapshot_dir, n->log_dir, zxid, ENTRY_BYTES_MAX);
    if (may_die && rc == -EIO) {
        world_saw(w, SEEN_HALF_CUT);
        world_plan_event(w, 0, n->index, die_event);
    } else if (may_die) {
        fake_fs_fail_at(n->fs, 0, 0);
    }
    return rc;
}

void node_truncate_log(struct world *w, struct node *n, int64_t zxid)
{
    node_reopen_log(n, zxid);
    int rc = truncate_log(w, n, zxid);
    bool is_refused = rc == -ENOENT && !fake_fs_has_failed(n->fs);
    world_saw(w, is_refused ? SEEN_NOT_TRUNC : SEEN_TRUNC);
    world_note(w, n->index, "truncate", zxid, rc);
    if (rc != 0 && !is_refused) {
        note_half_cut(w, n, zxid);
        disk_failed(w, n, "cannot truncate", rc);
        return;
    }
    if (!is_refused) {
        truth_durable(w, n, zxid);
    }
    struct event *ev = world_plan_event(w, node_job_us(w, n), n->index,
                                        is_refused ? not_truncated_event : truncated_event);
    ev->a = zxid;
    ev->b = (int64_t)++n->job_serial;
}

static void snap_saved_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if ((uint64_t)ev->b != n->job_serial) {
        return; /* that role is over */
    }
    const struct fsops *fs = fake_fs_ops(n->fs);
    int rc = rebuild_before_snap(fs, n->snapshot_dir, n->log_dir, n->shared_zxid, ENTRY_BYTES_MAX);
    rc = rc != 0 ? rc : node_write_tree(n, fs, n->snapshot_dir);
    if (rc == 0) {
        ledger_tree_saved(w, n);
    }
    if (rc == 0 && w->is_hostile && world_chance(w, w->plan.half_saved_one_in)) {
        /* The old log stays behind, and ends before the tree. */
        world_saw(w, SEEN_HALF_SAVED);
        node_kill(w, n);
        node_restart_later(w, n);
        return;
    }
    if (rc == 0) {
        rc = rebuild_after_snap(fs, n->snapshot_dir, n->log_dir, ev->a, n->shared_zxid,
                                ENTRY_BYTES_MAX);
        world_saw(w, n->shared_zxid > 0 ? SEEN_LOG_KEPT : SEEN_LOG_SET_ASIDE);
    }
    world_note(w, n->index, "snap saved", ev->a, rc);
    if (rc != 0) {
        note_half_cut(w, n, ev->a);
        disk_failed(w, n, "cannot save the leader's snapshot", rc);
        node_finish_turn(w, n);
        return;
    }
    node_reopen_log(n, ev->a);
    n->is_blank = false;
    truth_durable(w, n, ev->a);
    node_zab_turn(w, n, (struct zab_event){ .type = ZAB_ON_SNAP_SAVED });
}

void node_save_tree_later(struct world *w, struct node *n, int64_t zxid, int64_t shared_zxid)
{
    truth_shared(w, n, shared_zxid, zxid);
    n->shared_zxid = shared_zxid;
    struct event *ev = world_plan_event(w, node_job_us(w, n), n->index, snap_saved_event);
    ev->a = zxid;
    ev->b = (int64_t)++n->job_serial;
}

/* Tree, log and epochs are what the disk has, and the core is told so. 0 or -errno, and nothing was changed. */
static int reload(struct world *w, struct node *n)
{
    struct recovery state;
    struct epochs epochs;
    int rc = node_recover(w, n, &state);
    if (rc == 0) {
        rc = node_read_epochs(w, n, &state, &epochs);
    }
    world_note(w, n->index, "reload", state.last_zxid, rc);
    if (rc != 0) {
        recovery_fini(&state);
        return rc;
    }
    struct history_tail tail = { .entries = BUF_EMPTY };
    node_read_tail(w, n, state.last_zxid, &tail);
    n->is_blank = state.abstains; /* a snapshot may be whole although saving it has failed */
    node_replace_tree(w, n, &state);
    node_reopen_log(n, state.last_zxid);
    const struct zab_start disk = { state.last_zxid,     epochs.accepted, epochs.current,   &tail,
                                    state.snapshot_zxid, epochs.restored, state.is_in_doubt };
    recovery_fini(&state);
    world_saw(w, SEEN_RELOAD);
    truth_durable(w, n, disk.last_zxid);
    n->is_disk_bad = false;
    node_zab_turn(w, n, (struct zab_event){ .type = ZAB_ON_RELOADED, .disk = &disk });
    buf_fini(&tail.entries);
    return 0;
}

static void reload_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if ((uint64_t)ev->b != n->job_serial) {
        return;
    }
    int rc = reload(w, n);
    if (rc != 0) {
        disk_failed(w, n, "cannot reload", rc);
        node_finish_turn(w, n);
    }
}

void node_reload_later(struct world *w, struct node *n)
{
    struct event *ev = world_plan_event(w, node_job_us(w, n), n->index, reload_event);
    ev->b = (int64_t)++n->job_serial;
    n->is_snapping = false;
}

/* ---- a disk that has failed ------------------------------------------------------------------------------------ */

static const char probe_name[] = "probe";

static int probe(const struct node *n)
{
    const struct fsops *fs = fake_fs_ops(n->fs);
    int rc = fs_replace_file(fs, n->snapshot_dir, probe_name, probe_name, sizeof(probe_name));
    if (rc == 0) {
        char *path = fs_join(n->snapshot_dir, probe_name);
        rc = fs->unlink(fs->ctx, path);
        free(path);
    }
    return rc;
}

/* It is waited for, however long its disk takes. */
static void end_log_thread(struct node *n)
{
    int64_t ignored;
    if (n->is_log_busy) {
        write_log(n, &ignored);
        n->is_log_busy = false;
        buf_reset(&n->log_busy);
    }
    txnlog_free(n->log);
    n->log = NULL;
}

static void discard_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if ((uint64_t)ev->b != n->job_serial) {
        return;
    }
    end_log_thread(n);
    int rc = discard_history(fake_fs_ops(n->fs), n->snapshot_dir, n->log_dir);
    world_note(w, n->index, "discard", 0, rc);
    truth_durable(w, n, 0);
    n->is_blank = n->is_blank && rc != 0;
    rc = rc != 0 ? rc : reload(w, n);
    if (rc != 0) {
        disk_failed(w, n, "cannot discard the history", rc);
        node_finish_turn(w, n);
    }
}

void node_discard_later(struct world *w, struct node *n)
{
    buf_reset(&n->log_queue);
    n->log_serial++;
    node_give_up_snapshot(n);
    n->is_snapping = false;
    world_plan_event(w, node_job_us(w, n), n->index, discard_event)->b = (int64_t)++n->job_serial;
}

static void try_to_resume_event(struct world *w, const struct event *ev)
{
    struct node *n = &w->nodes[ev->node];
    if (node_disk_hangs(w, n)) {
        world_plan_event(w, DISK_RETRY_US, n->index, try_to_resume_event);
        return;
    }
    if (n->has_no_lines) { /* a standalone server exits */
        node_kill(w, n);
        node_restart_later(w, n);
        return;
    }
    end_log_thread(n);
    int rc = probe(n);
    if (rc == 0) {
        rc = reload(w, n);
    }
    if (rc != 0) {
        world_plan_event(w, DISK_RETRY_US, n->index, try_to_resume_event);
        return;
    }
    world_note(w, n->index, "disk works", 0, 0);
    world_saw(w, SEEN_DISK_WORKS);
}

void node_suspend_disk(struct world *w, struct node *n)
{
    buf_reset(&n->log_queue);
    n->log_serial++;
    node_give_up_snapshot(n);
    n->is_snapping = false;
    n->job_serial++;
    world_plan_event(w, DISK_RETRY_US, n->index, try_to_resume_event);
}
