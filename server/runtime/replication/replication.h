/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_REPLICATION_H
#define SERVER_RUNTIME_REPLICATION_REPLICATION_H

/*
 * Connects the ZAB core to the other servers. Turns traffic on the election and quorum ports into events, and executes the core's
 * replication actions, using storage for those that touch the disk. Loop thread.
 *
 * A standalone server may call all functions but replication_on_action; they do nothing there.
 */
#include "server/net/election_port.h"
#include "server/net/learner_port.h"
#include "server/net/resolver.h"
#include "server/runtime/replication/absence_watch.h"
#include "server/runtime/replication/image_sender.h"
#include "server/runtime/replication/log_sender.h"
#include "server/runtime/replication/split_brain.h"
#include "server/runtime/storage/storage.h"
#include "server/store/snapshot_receiver.h"

/* The owner sets rt and storage, and zeroes the rest. */
struct replication {
    struct runtime *rt;
    struct storage *storage;
    struct resolver *resolver;
    struct election_port election;
    struct learner_port learners;
    struct image_sender sender;
    struct log_sender log_sender;
    struct snapshot_receiver *receiver; /* NULL: no snapshot is being received */
    int64_t receiving_link;
    int64_t receiving_zxid;
    bool was_read_only;           /* as last logged */
    int64_t role_since_ms;        /* monotonic */
    struct loop_timer peer_check; /* set while looking or leading */
    struct split_brain_watch split_brain;
    struct absence_watch absence;
    struct quiet unreadable; /* log rate limit: malformed votes */
    struct quiet outdated;   /* log rate limit: votes of ZooKeeper 3.4 */
    struct quiet unrelated;  /* likewise: unrelated databases */
    struct replication_stats {
        int64_t looking_count;
        int64_t looking_since_ms; /* monotonic; 0: it has a leader */
        struct summary elections_ms;
        struct summary joins_ms; /* from the election to serving as a learner */
    } stats;
};

/* Opens the election port; call it before the peer starts. 0, or -errno after logging an error. */
int replication_start(struct replication *r);
void replication_stop(struct replication *r);

/* Executes PEER_DO_ZAB, during the step. */
void replication_on_action(struct replication *r, const struct zab *z, const struct zab_action *a);
/* Passes a pending disk failure to the core, and logs changes of read-only mode. */
void replication_after_step(struct replication *r);
/* Once per iteration: reports closed links, and sends learners a slice of the log or snapshot. True: more work is ready. */
bool replication_turn(struct replication *r);
/* At the end of each iteration: sends the queued packets. */
void replication_flush(struct replication *r);

/* For struct storage_ops. */
void replication_on_received_saved(struct replication *r);
bool replication_is_transferring(const struct replication *r);
void replication_cancel_transfer(struct replication *r);

#endif
