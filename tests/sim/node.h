/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_NODE_H
#define TESTS_SIM_NODE_H

/*
 * One server: the product's peer, tree and store over a fake disk, with a shell that does what the real
 * one does (zab.h, "The shell's duties"). Its log thread is an event that comes some time after the batch
 * was handed over. A life is one process, from start to kill, crash or failed disk; the disk survives.
 */
#include <stdbool.h>
#include <stdint.h>

#include "server/core/outbox.h"
#include "server/core/peer.h"
#include "server/core/sync_limit.h"
#include "server/store/recovery.h"
#include "server/store/snapshot_writer.h"
#include "server/store/txnlog.h"
#include "server/tree/image.h"
#include "tests/lib/fake_fs.h"
#include "tests/sim/net.h"

struct world;
struct event;

struct node {
    int32_t index;
    int64_t sid;
    struct quorum_config *file; /* owned reference; whom its zoo.cfg names */
    struct ensemble
        ensemble; /* what it has saved last: the record beside its data, or dynamic files */
    int32_t commit_log_count;
    struct fake_fs *fs;
    bool has_no_lines; /* its zoo.cfg names no server, whatever file says: it runs standalone */
    bool is_held_back; /* by the operator: nobody else starts it */
    bool has_other_disk; /* by the operator, and no leader has said so yet */
    bool is_blank; /* its disk has nothing, and it does not vote before it has a leader's tree */
    bool has_joined;  /* it has had a leader */
    bool is_damaged;  /* by operator_damage.c, and it has had no leader since */
    bool was_refused; /* its last start has ended with a refusal that the story expects */
    bool is_up;
    bool is_paused;
    bool is_host_up;
    uint64_t life;
    struct list held; /* struct event.held: they wait while it is paused */
    struct peer *peer;
    struct outbox outbox;
    struct data_tree *tree;
    char *snapshot_dir;
    char *log_dir;
    bool is_listening;
    bool is_room_planned; /* a PEER_REPLY_ROOM is on its way */
    int64_t last_accepted; /* ids of accepted links count down */
    int64_t restarts;
    /* disk */
    struct txnlog *log;
    struct buf log_queue; /* struct log_entry_head and bytes, as in outbox.log_batch */
    struct buf log_busy;  /* the part being written */
    bool is_log_busy;
    uint64_t log_serial;   /* of the log thread */
    uint64_t write_serial; /* of what it writes */
    bool wants_roll;
    int64_t log_latency_us;
    int64_t hangs_until_us; /* its disk does nothing until then */
    int64_t data_dir_sync_us; /* how long a sync of an epoch file blocks the loop */
    int64_t busy_until_us;    /* such syncs block the loop until then, so nothing is sent */
    struct sync_limit sync_limit;
    uint64_t watched_serial; /* of the write that it is about */
    bool is_imaging;         /* a periodic snapshot is being written, slice by slice */
    struct tree_image image;
    struct snapshot_writer *writer;
    bool is_disk_bad;       /* a file call has failed: tried again from time to time */
    bool is_failure_untold; /* to be told to the core next */
    bool is_snapping;       /* SNAP_LOAD waits for its stream */
    int64_t snap_link;
    int64_t snap_zxid;
    int64_t shared_zxid; /* of SNAP_SAVE */
    uint64_t job_serial; /* the last SNAP_SAVE, LOG_TRUNCATE or RELOAD; an older one was given up */
    /* clock: its own pace */
    int64_t clock_base_ms;
    int64_t clock_ppm;
    int64_t tick_at_us; /* the planned tick, or INT64_MAX */
    uint64_t tick_serial;
    /* what the truth has seen of this life */
    int64_t seen_zxid;
    int64_t durable_zxid;  /* survives lives: what the disk certainly has */
    int64_t appended_zxid; /* last one handed to the log; prev of the next */
    int64_t told_zxid;     /* the newest COMMIT from the leader it follows */
    bool was_serving;
    bool was_in_recess;
    int64_t recess_us;     /* when its last recess began */
    int64_t reigned_epoch; /* the last one that it was seen to lead */
};

void node_init(struct world *w, struct node *n, int32_t index);
void node_fini(struct world *w, struct node *n);

void node_start(struct world *w, struct node *n);
/* Unless it runs by then, or the operator has it. */
void node_start_after(struct world *w, const struct node *n, int64_t delay_us);
/* SIGKILL: what was written stays written. */
void node_kill(struct world *w, struct node *n);
/* Loss of power: what was not synced may be gone. */
void node_crash(struct world *w, struct node *n);
void node_pause(struct world *w, struct node *n);
void node_resume(struct world *w, struct node *n);

/* ---- what the network says; only to a running, unpaused node ---- */
void node_on_link(struct world *w, struct node *n, int64_t local_id, bool is_up);
void node_on_packet(struct world *w, struct node *n, int64_t local_id, const struct buf *bytes);
void node_on_stream(struct world *w, struct node *n, int64_t local_id, const struct buf *bytes);
void node_on_vote(struct world *w, struct node *n, int64_t from_sid, const struct buf *bytes);
void node_on_missing(struct world *w, struct node *n, int64_t sid, bool is_missing);
void node_on_client(struct world *w, struct node *n, struct link *link);
void node_on_client_bytes(struct world *w, struct node *n, struct link *link,
                          const struct buf *bytes);
void node_on_client_closed(struct world *w, struct node *n, struct link *link);

/* Whether the server may count towards a quorum only if all voters are present (D9). */
bool node_is_in_doubt(struct node *n);
int64_t node_now_ms(const struct world *w, const struct node *n);

#endif
