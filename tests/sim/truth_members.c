/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/truth.h"

#include <inttypes.h>
#include <string.h>

#include "common/assert.h"
#include "server/core/identity.h"
#include "server/core/zxid.h"
#include "common/proto/txn.h"
#include "tests/sim/world.h"

struct disks {
    const struct world *w;
    int64_t zxid;
};

/* A damaged disk may have had the txn when its server acked it. It is excused until that server has
 * a leader again, whose history check_reign has compared with all that was committed. */
static bool has_on_disk(const void *arg, int64_t sid)
{
    const struct disks *d = arg;
    const struct node *n = &d->w->nodes[sid - 1];
    return n->is_damaged || truth_leads_to(&d->w->truth, d->zxid, n->durable_zxid);
}

bool truth_is_durable(const struct world *w, int64_t zxid)
{
    const struct disks disks = { w, zxid };
    return quorum_config_has_quorum(w->truth.members, has_on_disk, &disks);
}

/* What became of one server. */
static void see_change(struct world *w, const struct quorum_config *old,
                       const struct quorum_config *new, int64_t sid)
{
    bool was_member = quorum_config_find(old, sid) != NULL;
    bool is_member = quorum_config_find(new, sid) != NULL;
    bool did_vote = quorum_config_is_voter(old, sid);
    bool votes = quorum_config_is_voter(new, sid);
    if (was_member != is_member) {
        world_saw(w, is_member ? SEEN_JOINED : SEEN_LEFT);
    } else if (did_vote != votes) {
        world_saw(w, votes ? SEEN_PROMOTED : SEEN_DEMOTED);
    }
}

void truth_follow_members(struct world *w, const struct node *n, const struct known_txn *k)
{
    struct truth *t = &w->truth;
    struct quorum_config *old = t->members;
    struct txn txn;
    const char *error;
    bool ok = txn_decode(k->entry.data, k->entry.len, &txn);
    zk_assert(ok);
    if (txn.hdr.type != OP_RECONFIG) {
        return;
    }
    struct slice text = txn.body.set_data.data;
    struct quorum_config *new =
        quorum_config_parse((const char *)text.data, slice_size(text), -1, &error);
    if (!new || new->version != k->zxid) {
        sim_fail(w, "0x%" PRIx64 " names no members of its own version", k->zxid);
    }
    bool is_durable = truth_is_durable(w, k->zxid);
    t->members = new;
    if (!is_durable || !truth_is_durable(w, k->zxid)) {
        sim_fail(w, "server %d delivered 0x%" PRIx64 ", which no quorum of the %s members has",
                 n->index + 1, k->zxid, is_durable ? "new" : "old");
    }
    for (int64_t sid = 1; sid <= w->plan.server_count; sid++) {
        see_change(w, old, new, sid);
    }
    int64_t leader_sid = t->leader_life[zxid_epoch(k->zxid)] >> 32;
    if (quorum_config_is_voter(old, leader_sid) && !quorum_config_is_voter(new, leader_sid)) {
        world_saw(w, SEEN_LEADER_LEFT);
    }
    world_note(w, NOBODY, "members of", k->zxid, new->voter_count);
    quorum_config_unref(old);
}

/* Their txn has not survived, or there was none, as they are from the files: NEWLEADER has brought them to a
 * quorum of both. */
void truth_follow_leader(struct world *w, const struct node *n)
{
    struct truth *t = &w->truth;
    struct quorum_config *old = t->members;
    struct quorum_config *new = n->peer->zab.ensemble.active;
    int64_t zxid = n->peer->zab.history.delivered_zxid;
    if (new->version <= old->version || quorum_config_equal(new, old)) {
        return;
    }
    bool is_durable = zxid_counter(zxid) == 0 || truth_is_durable(w, zxid);
    t->members = quorum_config_ref(new);
    if (!is_durable || (zxid_counter(zxid) != 0 && !truth_is_durable(w, zxid))) {
        sim_fail(w, "server %d leads from 0x%" PRIx64 ", which no quorum of the %s members has",
                 n->index + 1, zxid, is_durable ? "new" : "old");
    }
    world_note(w, n->index, "members of", new->version, new->voter_count);
    if (new->is_static) {
        world_saw(w, SEEN_INSTALLED);
    }
    quorum_config_unref(old);
}

/* The digest leaves the node out. */
void truth_check_members(const struct world *w, const struct node *n)
{
    const struct ensemble *e = &n->peer->zab.ensemble;
    const struct znode *shown = data_tree_find(n->tree, slice_of_str("/zookeeper/config"));
    if (ensemble_is_pending(e) || !quorum_config_equal(e->active, w->truth.members)) {
        sim_fail(w, "server %d ends with other members", n->index + 1);
    }
    if (strcmp(e->active->text, w->nodes[0].peer->zab.ensemble.active->text) != 0) {
        sim_fail(w, "servers 1 and %d end with different versions of the members", n->index + 1);
    }
    if (!shown || !slice_eq_str(znode_data(shown), e->active->text)) {
        sim_fail(w, "server %d shows other members than it has", n->index + 1);
    }
    if (shown->stat.mzxid != (e->active->is_static ? 0 : e->active->version)) {
        sim_fail(w, "server %d shows its members with mzxid 0x%" PRIx64, n->index + 1,
                 shown->stat.mzxid);
    }
    if (n->tree->database_id == 0 && n->tree->root->stat.cversion != 0) {
        sim_fail(w, "server %d ends without a database id", n->index + 1);
    }
    if (identity_is_full(n->tree->database_id) && identity_is_full(w->nodes[0].tree->database_id) &&
        n->tree->database_id != w->nodes[0].tree->database_id) {
        sim_fail(w, "servers 1 and %d end with different database ids", n->index + 1);
    }
}
