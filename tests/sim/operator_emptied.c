/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Servers that vote with an emptied disk forget what they have acked and promised, so Zab's guarantees end there
 * (truth_end_history). What remains is ZAB-23: a server that knows its database id keeps that database, with all that
 * the servers which kept their disks have in common. The emptied ones get it back unless they have taken a write. ledger.h
 * follows the acknowledged writes.
 */
#include "server/core/identity.h"
#include "server/store/served.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/operator.h"
#include "tests/sim/world.h"

enum { START_US_MAX = 1000000, AWAY_US_MAX = 4000000, ROUNDS_MAX = 3 };

static int64_t database_of(const struct node *n)
{
    int64_t id = n->tree->database_id;
    return id != 0 ? id : identity_of_origin(n->tree->origin);
}

static bool has_no_znodes(const struct node *n)
{
    const struct zab *z = &n->peer->zab;
    return identity_of(n->tree, &z->history, z->current_epoch).content == IDENTITY_EMPTY;
}

/* An id is stored by a snapshot, which a crash may prevent. */
void operator_watch_copy(struct world *w, struct node *n)
{
    struct operator* o = & w->operator;
    struct copy *copy = &o->copies[n->index];
    if (!w->truth.is_over) {
        if (n->peer->is_serving) {
            copy->creations = n->tree->root->stat.cversion;
        }
        if (identity_is_full(n->tree->database_id)) {
            o->database_id = n->tree->database_id;
        }
        return;
    }
    if (database_of(n) != 0 && database_of(n) != o->database_id) {
        o->has_other_data = true;
    }
    if (copy->must_last && copy->life != n->life) {
        copy->must_last = n->tree->database_id != 0;
        copy->life = n->life;
    }
    /* I2: a database whose znodes were all deleted yields to another one. The ledger checks that it is set aside. */
    if (n->peer->zab.is_disabled && !n->is_disk_bad && has_no_znodes(n)) {
        copy->must_last = false;
    }
    if (copy->must_last &&
        (database_of(n) != o->database_id || n->tree->root->stat.cversion < o->creations)) {
        sim_fail(w, "server %d had the data when others were emptied, and has lost them",
                 n->index + 1);
    }
}

void operator_empty_disk(struct world *w, struct node *n)
{
    node_crash(w, n);
    world_note(w, n->index, "emptied", 0, 0);
    w->operator.copies[n->index].was_emptied = true;
    ledger_disk_emptied(w, n);
    /* Sometimes only version-2 is lost, and the rest of dataDir stays. */
    bool keeps_marker = fake_fs_has(n->fs, "/d/" SERVED_NAME) && world_chance(w, 4);
    fake_fs_free(n->fs);
    n->fs = fake_fs_new();
    fake_fs_make_dir(n->fs, "/d");
    if (keeps_marker) {
        fake_fs_put(n->fs, "/d/" SERVED_NAME, "", 0);
    }
    if (w->plan.needs_marker) {
        fake_fs_put(n->fs, "/d/initialize", "", 0);
    }
}

static void empty_disk(struct world *w, struct node *n)
{
    operator_empty_disk(w, n);
    node_start_after(w, n, world_below(w, START_US_MAX));
}

static bool is_in_mask(const void *arg, int64_t sid)
{
    return *(const uint64_t *)arg >> (sid - 1) & 1;
}

/* It may be away until the emptied servers have elected a leader. */
static void keep_disk(struct world *w, struct node *n, bool is_away)
{
    struct operator* o = & w->operator;
    struct copy *copy = &o->copies[n->index];
    copy->must_last = !n->is_up || n->tree->database_id != 0;
    copy->life = n->is_up ? n->life : 0;
    if (copy->creations < o->creations) {
        o->creations = copy->creations;
    }
    if (is_away && world_chance(w, 4)) {
        faults_split(w, 1u << n->index);
    } else if (is_away) {
        node_kill(w, n);
        node_start_after(w, n, START_US_MAX + world_below(w, AWAY_US_MAX));
    }
}

static void empty_event(struct world *w, const struct event *ev)
{
    struct operator* o = & w->operator;
    uint64_t all = (1u << w->plan.server_count) - 1;
    uint64_t mask = 1 + (uint64_t)world_below(w, (int64_t)all - 1);
    bool are_others_away = !world_chance(w, 4);
    (void)ev;
    truth_end_history(w);
    o->is_majority = quorum_config_has_quorum(w->truth.members, is_in_mask, &mask);
    o->forbids_writes = world_chance(w, 2);
    o->creations = INT32_MAX;
    world_saw(w, o->is_majority ? SEEN_EMPTIED_MAJORITY : SEEN_EMPTIED_MINORITY);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        if (is_in_mask(&mask, i + 1)) {
            empty_disk(w, &w->nodes[i]);
        } else {
            keep_disk(w, &w->nodes[i], are_others_away);
        }
    }
}

void operator_init_emptied(struct world *w)
{
    world_plan_event(w, world_below(w, w->plan.hostile_us), NOBODY, empty_event);
}

/* ---- after the healing ----------------------------------------------------------------------- */

static int64_t count_sessions(const struct node *n)
{
    struct buf sessions = BUF_EMPTY;
    struct wire in;
    peer_encode_sessions(n->peer, &sessions);
    wire_init(&in, sessions.data, sessions.len);
    int64_t count = wire_int(&in);
    buf_fini(&sessions);
    return count;
}

/* No digest covers the sessions. A server that kept its disk may have other txns under the zxids of a reused epoch, so
 * only the emptied ones are compared. */
static void check_sessions(const struct world *w, const struct node *kept)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct node *n = &w->nodes[i];
        if (w->operator.copies[i].was_emptied && n->tree->last_zxid == kept->tree->last_zxid &&
            count_sessions(n) != count_sessions(kept)) {
            sim_fail(w, "servers %d and %d have different sessions", i + 1, kept->index + 1);
        }
    }
}

/* Without a voter that knows the id nothing is promised, and the operator keeps the database of any voter. */
static const struct node *choose_copy(const struct world *w, int *kept_count)
{
    const struct node *chosen = NULL;
    *kept_count = 0;
    for (int32_t i = 0; i < w->plan.voter_count; i++) {
        const struct node *n = &w->nodes[i];
        if (n->is_blank) {
            continue;
        }
        if (w->operator.copies[i].must_last) {
            chosen = n;
            ++*kept_count;
        } else if (!chosen || (*kept_count == 0 && chosen->tree->database_id == 0)) {
            chosen = n;
        }
    }
    return chosen;
}

bool operator_settle_copies(struct world *w, int rounds)
{
    struct operator* o = & w->operator;
    int kept_count;
    const struct node *chosen = choose_copy(w, &kept_count);
    if (!chosen) {
        sim_fail(w, "no voter has a database that it trusts");
    }
    int64_t id = database_of(chosen);
    bool has_emptied = false;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        /* A server abstains if a reused epoch has spliced two histories in its log. */
        if (n->is_up && (n->is_blank || (database_of(n) != 0 && database_of(n) != id))) {
            o->copies[i].must_last = false;
            empty_disk(w, n);
            has_emptied = true;
        }
    }
    o->forbids_writes = has_emptied;
    if (has_emptied && rounds < ROUNDS_MAX) {
        world_saw(w, SEEN_LAST_COPY_REFUSED);
        return true;
    }
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct node *n = &w->nodes[i];
        if (!n->is_up || !n->peer->is_serving || database_of(n) != id) {
            sim_fail(w, "server %d does not serve the database of server %d", i + 1,
                     chosen->index + 1);
        }
    }
    if (o->is_majority && kept_count == 1) {
        check_sessions(w, chosen);
    }
    if (o->is_majority && kept_count > 0 && !o->has_other_data) {
        world_saw(w, SEEN_LAST_COPY_WON);
    }
    return false;
}
