/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_SNAPSHOT_SCHEDULE_H
#define SERVER_CORE_SNAPSHOT_SCHEDULE_H

/*
 * Decides when the next snapshot is due, based on snapCount. The module does no I/O.
 *
 * The cost of a snapshot is proportional to the size of the tree. If `scales` is set, the schedule
 * therefore delays a snapshot until the log is as large as the tree was at the last snapshot. It
 * compares the number of txns with the number of znodes, and also the sizes in bytes, and either
 * comparison suffices. Each write then bears a constant share of the cost of snapshots, and neither
 * the replay nor the log grows much larger than the snapshot.
 *
 * Each limit is chosen at random between half of its value and its full value, so that the members
 * of an ensemble write their snapshots at different times.
 */
#include <stdbool.h>
#include <stdint.h>

struct data_tree;
struct prng;

struct snapshot_schedule {
    int64_t snap_count;
    bool scales;
    int64_t interval_txns; /* the number of txns left in the current snapCount interval */
    /* The number of txns and of bytes that must still be logged before the log is as large as the
     * tree was at the last snapshot. Both numbers are 0 or less unless `scales` is set. */
    int64_t tree_txns;
    int64_t tree_bytes;
};

void snapshot_schedule_init(struct snapshot_schedule *s, int64_t snap_count, bool scales,
                            struct prng *rng, const struct data_tree *tree);
/* Counts applied or replayed txns, and their size in the log, towards the next snapshot. */
void snapshot_schedule_add(struct snapshot_schedule *s, int64_t txns, int64_t bytes);
/* Returns true if a snapshot of the tree is due now, and in that case schedules the next
 * snapshot. */
bool snapshot_schedule_take_due(struct snapshot_schedule *s, struct prng *rng,
                                const struct data_tree *tree);

/* Returns the approximate size of an uncompressed snapshot. */
int64_t snapshot_estimate_bytes(const struct data_tree *tree);

#endif
