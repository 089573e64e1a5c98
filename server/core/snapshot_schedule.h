/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_SNAPSHOT_SCHEDULE_H
#define SERVER_CORE_SNAPSHOT_SCHEDULE_H

/*
 * Decides after which txns a snapshot is due by snapCount. Pure.
 *
 * A snapshot costs as much as the tree is large. So a schedule that scales skips snapshots until the log is as large as the tree
 * was at the last one, in txns against znodes, or in bytes. A write then bears a constant share of the snapshots, and neither
 * the replay nor the log outgrows the snapshot by much.
 *
 * Each limit is drawn between half its value and all of it, so that the members of an ensemble write at different times.
 */
#include <stdbool.h>
#include <stdint.h>

struct data_tree;
struct prng;

struct snapshot_schedule {
    int64_t snap_count;
    bool scales;
    int64_t interval_txns; /* left of the current interval of snap_count */
    /* Left until the log is as large as the tree. Both are 0 or less unless it scales. */
    int64_t tree_txns;
    int64_t tree_bytes;
};

void snapshot_schedule_init(struct snapshot_schedule *s, int64_t snap_count, bool scales,
                            struct prng *rng, const struct data_tree *tree);
/* Counts txns that have been applied or replayed, and their bytes in the log. */
void snapshot_schedule_add(struct snapshot_schedule *s, int64_t txns, int64_t bytes);
/* Returns whether a snapshot of the tree is due now, and if so plans the next one. */
bool snapshot_schedule_take_due(struct snapshot_schedule *s, struct prng *rng,
                                const struct data_tree *tree);

/* Returns the approximate size of an uncompressed snapshot. */
int64_t snapshot_estimate_bytes(const struct data_tree *tree);

#endif
