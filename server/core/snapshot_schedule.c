/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/snapshot_schedule.h"

#include "common/prng.h"
#include "server/tree/data_tree.h"

static int64_t draw_limit(struct prng *rng, int64_t value)
{
    int64_t half = value / 2 + 1;
    return half + (int64_t)prng_below(rng, (uint64_t)half);
}

static void measure_tree(struct snapshot_schedule *s, struct prng *rng,
                         const struct data_tree *tree)
{
    if (s->scales) {
        s->tree_txns = draw_limit(rng, data_tree_count(tree));
        s->tree_bytes = draw_limit(rng, snapshot_estimate_bytes(tree));
    }
}

void snapshot_schedule_init(struct snapshot_schedule *s, int64_t snap_count, bool scales,
                            struct prng *rng, const struct data_tree *tree)
{
    *s = (struct snapshot_schedule){ .snap_count = snap_count,
                                     .scales = scales,
                                     .interval_txns = draw_limit(rng, snap_count) };
    measure_tree(s, rng, tree);
}

void snapshot_schedule_add(struct snapshot_schedule *s, int64_t txns, int64_t bytes)
{
    s->interval_txns -= txns;
    s->tree_txns -= txns;
    s->tree_bytes -= bytes;
}

bool snapshot_schedule_take_due(struct snapshot_schedule *s, struct prng *rng,
                                const struct data_tree *tree)
{
    if (s->interval_txns > 0 || (s->tree_txns > 0 && s->tree_bytes > 0)) {
        return false;
    }
    s->interval_txns = draw_limit(rng, s->snap_count);
    measure_tree(s, rng, tree);
    return true;
}

int64_t snapshot_estimate_bytes(const struct data_tree *tree)
{
    enum { BYTES_PER_ZNODE = 80 }; /* for a znode's Stat, ACL id and length fields */
    return tree->data_size + data_tree_count(tree) * BYTES_PER_ZNODE;
}
