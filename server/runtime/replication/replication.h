/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_REPLICATION_H
#define SERVER_RUNTIME_REPLICATION_REPLICATION_H

/*
 * Connects the ZAB state machine (the core) to the other servers. The module turns traffic on the
 * election and quorum ports into events for the core, and executes the core's replication actions.
 * It passes the actions that involve the disk to the storage module. Call these functions on the
 * event loop's thread.
 *
 * A standalone server may call every function except replication_on_action and
 * replication_on_received_saved, and the calls do nothing.
 */
#include "server/net/election_port.h"
#include "server/net/learner_port.h"
#include "server/net/resolver.h"
#include "server/runtime/replication/image_sender.h"
#include "server/runtime/replication/log_sender.h"
#include "server/runtime/replication/split_brain.h"
#include "server/runtime/storage/storage.h"
#include "server/store/snapshot_receiver.h"

/* The state of the replication module. Before use, its owner must set rt and storage, and zero the
 * other fields. */
struct replication {
    struct runtime *rt;
    struct storage *storage;
    struct resolver *resolver;
    struct election_port election;
    struct learner_port learners;
    struct image_sender sender;
    struct log_sender log_sender;
    struct snapshot_receiver *receiver; /* NULL unless a snapshot is being received */
    int64_t receiving_link;
    int64_t receiving_zxid;
    struct quiet endangered;
    int64_t clients_endangered; /* the peer's count after the last step */
    bool was_read_only; /* whether the server was in read-only mode when its mode was last logged */
    int64_t role_since_ms;        /* when the current role began, on the monotonic clock */
    struct loop_timer peer_check; /* runs while this server is in an election or is the leader */
    struct split_brain_watch split_brain;
    struct quiet unreadable; /* rate limit for log messages about malformed votes */
    struct quiet outdated;   /* rate limit for log messages about votes from ZooKeeper 3.4 */
    struct quiet unrelated;  /* rate limit for log messages about servers that it refuses */
    struct quiet waiting;    /* rate limit for log messages about an awaited voter */
    struct replication_stats {
        int64_t looking_count;
        /* When the election began, on the monotonic clock, or 0 if the server has a leader. */
        int64_t looking_since_ms;
        struct summary elections_ms;
        /* The time from the election until the server serves as a learner. */
        struct summary joins_ms;
    } stats;
};

/* Starts the resolver thread and opens the election port, unless the server is standalone. Call it
 * before the core (struct peer) starts. Returns 0, or logs an error and returns -errno if the
 * thread cannot start. A failed bind is retried in the background. */
int replication_start(struct replication *r);
void replication_stop(struct replication *r);

/* Executes or starts a replication action (PEER_DO_ZAB) before peer_step returns. Ignores the
 * action if the server is stopping, or if a disk failure has not been passed to the ZAB state
 * machine yet. */
void replication_on_action(struct replication *r, const struct zab *z, const struct zab_action *a);
/* Passes a pending disk failure to the ZAB state machine, and logs changes of read-only mode. */
void replication_after_step(struct replication *r);
/* Reports closed connections to the ZAB state machine, and sends the next part of the log or
 * snapshot to synchronising learners. Call it once per loop iteration. Returns true if more work is
 * ready. */
bool replication_turn(struct replication *r);
/* Sends the packets that are queued for other servers. Call it at the end of each loop
 * iteration. */
void replication_flush(struct replication *r);

/* These three functions handle the corresponding callbacks of struct storage_ops. */
void replication_on_received_saved(struct replication *r);
bool replication_is_transferring(const struct replication *r);
void replication_cancel_transfer(struct replication *r);

#endif
