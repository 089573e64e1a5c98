/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/registers.h"
#include "tests/sim/replay.h"
#include "tests/sim/truth.h"
#include "tests/sim/world.h"

/* All that anybody can have seen. */
static int64_t newest_zxid(const struct world *w)
{
    const struct truth *t = &w->truth;
    int64_t newest = t->txn_count > 0 ? t->txns[t->txn_count - 1]->zxid : 0;
    for (int32_t i = 0; i < w->plan.user_count; i++) {
        int64_t seen = w->users[i].last_zxid;
        newest = seen > newest ? seen : newest;
    }
    return newest;
}

static void forget_txns_after(struct truth *t, int64_t zxid)
{
    while (t->txn_count > 0 && t->txns[t->txn_count - 1]->zxid > zxid) {
        struct known_txn *k = t->txns[--t->txn_count];
        buf_fini(&k->entry);
        free(k);
    }
    while (t->committed_count > 0 && t->committed[t->committed_count - 1] > zxid) {
        t->committed_count--;
    }
}

/* What users were told so far has been checked. */
static void forget_answers(struct truth *t)
{
    for (int64_t i = 0; i < t->answer_count; i++) {
        buf_fini(&t->ops[i].answer);
    }
    t->answer_count = 0;
    t->lost_count = 0;
    t->watch_count = 0;
    t->change_count = 0;
    t->acked_zxid = 0;
}

void truth_begin_anew(struct world *w, int64_t zxid, struct data_tree *tree)
{
    struct truth *t = &w->truth;
    for (int32_t i = 0; i < w->plan.user_count; i++) {
        user_outlive(w, &w->users[i]);
    }
    replay_committed(w);
    registers_check(w);
    t->is_restored = true;
    t->restored_zxid = zxid;
    t->restored_digest = tree->digest;
    t->newest_before = newest_zxid(w);
    forget_txns_after(t, zxid);
    forget_answers(t);
    registers_remember(w, tree);
}

void truth_end_history(struct world *w)
{
    w->truth.is_over = true;
    for (int32_t i = 0; i < w->plan.user_count; i++) {
        user_outlive(w, &w->users[i]);
    }
    replay_committed(w);
    registers_check(w);
}
