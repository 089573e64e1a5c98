/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/zab_identity.h"

#include "server/core/zxid.h"
#include "server/tree/mutant.h"

static struct identity own_identity(const struct zab *z)
{
    return identity_of(z->tree, &z->history, z->current_epoch);
}

void zab_print_identity(const struct zab *z, struct buf *out)
{
    const struct identity own = own_identity(z);
    identity_print(&own, out);
}

void zab_print_lineage(const struct zab *z, struct buf *out)
{
    const struct lineage own = lineage_of(z->tree, &z->history);
    lineage_print(&own, out);
}

bool zab_may_be_unrelated(const struct zab *z, int64_t *origin_id)
{
    const struct lineage own = lineage_of(z->tree, &z->history);
    *origin_id = identity_of_origin(own.origin);
    if (handover_is_holding(z)) {
        /* Leadership is being transferred, so this server has already served together with the new
         * leader. */
        return false;
    }
    return z->tree->database_id == 0 && z->history.logged_zxid > 0 &&
           (own.root_changes == 0 || *origin_id != 0);
}

bool zab_is_unused(const struct zab *z)
{
    return own_identity(z).content == IDENTITY_UNUSED;
}

/* Requests that this server's history be discarded. The server takes no part in elections or
 * replication until ZAB_ON_RELOADED arrives. */
static void discard(struct zab *z, const char *reason)
{
    zab_disable(z, reason);
    z->reason = reason;
    quorum_init(&z->witnessed);
    zab_add(z, ZAB_DO_DISCARD);
}

/* Discards this server's history in favour of an unrelated database. The recorded members belong to
 * the discarded history, so the server returns to the members in its zoo.cfg. */
static void yield(struct zab *z)
{
    struct ensemble *e = &z->ensemble;
    discard(z, "another member has an unrelated database, and this one has no users' znodes");
    if (quorum_config_votes(e->wanted) != quorum_config_votes(e->active)) {
        ensemble_see(e, e->wanted);
        ensemble_activate(e);
        zab_add(z, ZAB_DO_CONFIG);
    }
}

static void tell_unrelated(struct zab *z, int64_t sid)
{
    zab_add(z, ZAB_DO_TELL_UNRELATED)->sid = sid;
}

static enum identity_verdict judge(const struct zab *z, const struct identity *other, bool leads)
{
    const struct identity own = own_identity(z);
    return MUTANT(I1) ? IDENTITY_ACCEPT : identity_compare(&own, other, leads);
}

static bool is_compatible(enum identity_verdict verdict)
{
    return verdict == IDENTITY_ACCEPT || verdict == IDENTITY_BEHIND;
}

bool zab_is_sender_related(const struct zab *z, const struct notification *n)
{
    const struct identity other = identity_parse(n->config);
    return is_compatible(judge(z, &other, false));
}

bool zab_is_sender_behind(const struct zab *z, const struct notification *n)
{
    const struct identity other = identity_parse(n->config);
    const struct identity own = own_identity(z);
    bool is_announced = other.zxid > 0;
    return is_announced && identity_compare(&other, &own, false) == IDENTITY_BEHIND;
}

bool zab_admit_vote(struct zab *z, int64_t sid, const struct notification *n)
{
    const struct ensemble *e = &z->ensemble;
    if (zab_is_synchronising(z)) {
        return true;
    }
    const struct identity other = identity_parse(n->config);
    enum identity_verdict verdict = judge(z, &other, false);
    bool is_voter = ensemble_is_voter(e, sid) || quorum_config_is_voter(e->wanted, sid);
    if (verdict == IDENTITY_YIELD && is_voter) {
        yield(z);
        return false;
    }
    /* Step down, because the sender has data that this leader lacks. The sender will not follow
     * this server, and will win the next election. */
    if (verdict == IDENTITY_BEHIND && is_voter && z->role == STATE_LEADING && !MUTANT(I5)) {
        zab_look(z, "another member has data, and this one has never had a znode");
        return false;
    }
    z->is_stranger |= verdict == IDENTITY_CONFLICT && is_voter && n->state == STATE_LEADING &&
                      z->role == STATE_LOOKING;
    /* Log the unrelated database if the servers cannot resolve the conflict by themselves. They
     * cannot if both have data. They also cannot if only this server has data but is not a voter,
     * because a leader discards its database only for a voter. */
    if (verdict == IDENTITY_CONFLICT ||
        (verdict == IDENTITY_PREVAIL && n->state == STATE_LEADING && !ensemble_is_self_voter(e))) {
        tell_unrelated(z, sid);
    }
    /* A leader or learner may process a notification from a server with an unrelated database,
     * because its only reaction is to send a reply. That reply informs the sender of the
     * conflict. */
    return is_compatible(verdict) || z->role != STATE_LOOKING;
}

/* Returns true if following this leader would destroy the data in this server's files. The check
 * applies only while this server abstains from voting. The server then announces no database id,
 * although its files may be the only copy of a database (I7). */
static bool would_lose_doubtful_data(const struct zab *z, const struct identity *leader,
                                     const struct lineage *lineage)
{
    if (z->history.logged_zxid >= 0 || !identity_has_data(z->tree)) {
        return false;
    }
    int64_t id = identity_derive(z->tree, 0);
    if (identity_is_full(id) && identity_is_full(leader->id)) {
        return id != leader->id;
    }
    return lineage_lacks(lineage, leader->id, id);
}

bool zab_admit_leader(struct zab *z, struct slice leaderinfo)
{
    const struct identity leader = identity_parse(leaderinfo);
    const struct lineage lineage = lineage_parse(leaderinfo);
    if (would_lose_doubtful_data(z, &leader, &lineage)) {
        zab_add(z, ZAB_DO_TELL_ONLY_COPY)->sid = z->learner.leader_sid;
        zab_look(z, "the elected leader lacks the database in this server's files");
        return false;
    }
    enum identity_verdict verdict = judge(z, &leader, true);
    bool checks_lineage = is_compatible(verdict) && !MUTANT(I1);
    if (checks_lineage && !MUTANT(I5) && lineage_lacks(&lineage, leader.id, own_identity(z).id)) {
        verdict = lineage.root_changes == 0 ? IDENTITY_PREVAIL : IDENTITY_CONFLICT;
    }
    if (is_compatible(verdict)) {
        z->learner.database_id = leader.id;
        z->learner.origin = lineage.origin;
        return true;
    }
    if (verdict == IDENTITY_YIELD) {
        yield(z);
        return false;
    }
    if (verdict == IDENTITY_CONFLICT || !ensemble_is_self_voter(&z->ensemble) || z->wants_snap) {
        tell_unrelated(z, z->learner.leader_sid);
    }
    zab_look(z, "the elected leader has an unrelated database");
    return false;
}

bool zab_is_leader_akin(const struct zab *z)
{
    int64_t own = z->tree->database_id;
    int64_t leaders = z->learner.database_id;
    if (leaders == 0) {
        leaders = identity_of_origin(z->learner.origin);
    }
    return own == 0 || identity_is_full(own) == identity_is_full(leaders);
}

/* Every standalone server counts its zxids from 1 in epoch 0, so those zxids cannot be compared
 * with another server's history. The decision to discard cannot wait for the votes of the other
 * members, because they may be Apache's servers, which announce no database id. */
bool zab_discard_standalone_history(struct zab *z)
{
    const struct identity own = own_identity(z);
    if (own.zxid == 0 || zxid_epoch(own.zxid) != 0 || own.content == IDENTITY_DATA ||
        z->ensemble.active->server_count < 2) {
        return false;
    }
    discard(z, "it has run standalone, and has no users' znodes");
    return true;
}

/* Returns true if the voter sid can be expected to vote without this server's help. That is the
 * case if the voter has a database. It is also the case if the voter has a lower id, because
 * servers with lower ids create an empty database first. */
static bool votes_before_self(const void *arg, int64_t sid)
{
    const struct zab *z = arg;
    return sid < z->ensemble.self_sid ||
           (sid > z->ensemble.self_sid && election_heard_epoch(&z->election, sid) >= 0);
}

/* The server creates an empty database only after it has received a vote from every other voter, so
 * that the best existing history takes part in the election. Only the servers that are needed to
 * complete a quorum create a database. These servers are too few to elect a leader among
 * themselves. */
void zab_complete_first_quorum(struct zab *z)
{
    const struct ensemble *e = &z->ensemble;
    if (z->role != STATE_LOOKING || z->history.logged_zxid >= 0 ||
        z->tree->root->num_children > 1 || !ensemble_is_self_voter(e)) {
        return;
    }
    int64_t voters[ENSEMBLE_VOTERS_MAX];
    int32_t count = ensemble_voters(e, voters);
    int64_t latest = ELECTION_NO_DATABASE;
    for (int32_t i = 0; i < count; i++) {
        int64_t epoch = voters[i] == e->self_sid ? ELECTION_NO_DATABASE
                                                 : election_heard_epoch(&z->election, voters[i]);
        if (epoch == ELECTION_UNHEARD) {
            return;
        }
        latest = epoch > latest ? epoch : latest;
    }
    bool are_members_new = e->active->version == 0 || zxid_epoch(e->active->version) > latest;
    if (latest >= 0 && are_members_new && !ensemble_has_quorum(e, votes_before_self, z)) {
        discard(z, "all voters of a new ensemble are present, and a quorum needs this one");
    }
}
