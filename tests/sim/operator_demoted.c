/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulator's scenario `demoted`, which tests rule F3 of docs/dev/zab.md. Server 1, called
 * the founder, starts as the only member. The other servers join it and then become the only
 * voters. Only after that does the operator update the founder's zoo.cfg. The founder stops and
 * misses some writes. After a power cut, it starts before the other servers, with its original
 * zoo.cfg. That file has already been applied once, so the founder must remain an observer and
 * wait.
 *
 * The scenario injects no random faults, so that every run reaches the last step. The seed
 * determines the number of servers, their order, the delays and the clients' requests.
 */
#include <stdlib.h>

#include "common/buf.h"
#include "tests/lib/ensembles.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/operator.h"
#include "tests/sim/world.h"

enum { STEP_US = 50000, PAUSE_US_MAX = 500000 };

/* The versions of zoo.cfg, in the order in which the operator writes them. */
enum file { FILE_FIRST, FILE_ALL_VOTE, FILE_FOUNDER_OBSERVES };

/* ---- the files ------------------------------------------------------------------------------- */

static void give_file(struct world *w, struct node *n, enum file file)
{
    struct buf text = BUF_EMPTY;
    int32_t count = file == FILE_FIRST ? 1 : w->plan.server_count;
    for (int32_t sid = 1; sid <= count; sid++) {
        bool observes = sid == 1 && file == FILE_FOUNDER_OBSERVES;
        buf_printf(&text, "server.%d=h%d:1:2%s\n", sid, sid, observes ? ":observer" : "");
    }
    char *lines = buf_take_str(&text);
    world_note(w, n->index, "new file", file, 0);
    quorum_config_unref(n->file);
    n->file = config_of(lines);
    free(lines);
}

static void restart_with(struct world *w, struct node *n, enum file file)
{
    node_kill(w, n);
    give_file(w, n, file);
    world_wait(w, world_below(w, PAUSE_US_MAX));
    node_start(w, n);
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Returns true if every running server is serving clients. If `members` is not NULL, each of these
 * servers must also have the same voters as `members` in its active configuration. */
static bool do_all_serve(const struct world *w, const struct quorum_config *members)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct node *n = &w->nodes[i];
        bool has_members =
            !members || quorum_config_votes(n->ensemble.active) == quorum_config_votes(members);
        if (n->is_up && !(n->peer->is_serving && has_members)) {
            return false;
        }
    }
    return true;
}

/* Waits until a new transaction has been committed and do_all_serve returns true. */
static void wait_for_progress(struct world *w, const struct quorum_config *members)
{
    int64_t since_us = w->now_us;
    while (!do_all_serve(w, members) || !liveness_has_committed(w, since_us)) {
        if (w->now_us - since_us > w->plan.heal_us) {
            sim_fail(w, "liveness: the running servers do not all serve%s",
                     members ? " with the members of the new zoo.cfg" : "");
        }
        world_wait(w, STEP_US);
    }
}

/* ---- the story ------------------------------------------------------------------------------- */

/* Restarts every server except server 1, one at a time, with the given version of zoo.cfg. */
static void roll_out(struct world *w, enum file file)
{
    int32_t count = w->plan.server_count - 1;
    int64_t first = world_below(w, count);
    for (int32_t i = 0; i < count; i++) {
        restart_with(w, &w->nodes[1 + (first + i) % count], file);
        wait_for_progress(w, NULL);
    }
}

void operator_play_demoted(struct world *w)
{
    struct node *founder = &w->nodes[0];
    restart_with(w, founder, FILE_FIRST);
    quorum_config_unref(w->truth.members);
    w->truth.members = quorum_config_ref(founder->file);
    wait_for_progress(w, founder->file);

    /* The first zoo.cfg of a new server does not trigger a membership change (rule F4), so the
     * servers that start here follow the leader without becoming voters. */
    roll_out(w, FILE_ALL_VOTE);
    wait_for_progress(w, founder->file);
    roll_out(w, FILE_FOUNDER_OBSERVES);
    wait_for_progress(w, w->nodes[1].file);
    restart_with(w, founder, FILE_FOUNDER_OBSERVES);
    wait_for_progress(w, founder->file);

    node_kill(w, founder);
    wait_for_progress(w, NULL);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        node_crash(w, &w->nodes[i]);
    }
    restart_with(w, founder, FILE_FIRST);
    world_wait(w, 2 * world_sync_limit_us(w));

    faults_heal(w);
    wait_for_progress(w, w->nodes[1].file);
}
