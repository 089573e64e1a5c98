/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/zab_divergence.h"

#include "server/core/clock_epoch.h"
#include "server/core/comment_line.h"
#include "server/core/zab_config.h"
#include "server/core/zab_identity.h"
#include "server/core/zab_rival.h"
#include "server/core/zab_sole.h"
#include "server/core/zxid.h"
#include "server/tree/mutant.h"

enum { REPORT_FIELDS = 4, OVERTAKE_TICKS = 2, QUERY_INTERVAL_MS = 100 };

static const char report_key[] = "\n#writes=1,";
static const char listed_key[] = "\n#listed=1,";

static void save_record(struct zab *z)
{
    zab_add(z, ZAB_DO_SAVE_SEEN_CONFIG);
}

/* ---- reports --------------------------------------------------------------------------------- */

static void print_tree(const struct zab *z, struct buf *out)
{
    const int64_t digest = divergence_digest_tree(z->tree);
    comment_line_print(out, RIVAL_TREE_KEY, &digest, 1);
}

static bool announces_divergence(const struct zab *z)
{
    return z->ensemble.divergence.stage >= DIVERGENCE_LONE || zab_was_standalone(z);
}

void zab_divergence_print_vote(const struct zab *z, struct buf *out)
{
    if (announces_divergence(z)) {
        divergence_print(&z->ensemble.divergence, out);
    }
    /* A vote includes the digest of the tree only if the server has left its quorum, because the
     * tree of any other server may be about to be replaced. */
    if (zab_is_lone(z) || zab_was_standalone(z)) {
        print_tree(z, out);
    }
}

void zab_divergence_print_leaderinfo(const struct zab *z, struct buf *out)
{
    divergence_print(&z->ensemble.divergence, out);
    print_tree(z, out);
    comment_line_print(out, listed_key, &z->ensemble.active->version, 1);
}

static struct report parse_report(struct slice text)
{
    int64_t fields[REPORT_FIELDS];
    if (!comment_line_parse(text, report_key, fields, REPORT_FIELDS) || fields[0] > REPORT_REPLY ||
        fields[2] > CLOCK_EPOCH_MAX) {
        return (struct report){ .kind = REPORT_NONE };
    }
    return (struct report){ (enum report_kind)fields[0], fields[1] != 0, fields[2], fields[3] };
}

/* Returns true if this server may now query the server sid about diverged histories. The queries
 * are rate-limited. A server that sees no divergence replies with a plain vote, and without the
 * limit that vote would trigger the next query at once. */
static bool may_query(struct zab *z, int64_t sid)
{
    int64_t *next_ms = &z->divergence.next_query_ms[(uint64_t)sid % QUORUM_SERVERS_MAX];
    if (z->now_ms < *next_ms) {
        return false;
    }
    *next_ms = z->now_ms + QUERY_INTERVAL_MS;
    return true;
}

static void send_report(struct zab *z, const struct rival *r, bool is_written)
{
    if (r->report.kind == REPORT_REPLY ||
        (r->report.kind == REPORT_NONE && !may_query(z, r->sid))) {
        return;
    }
    const int64_t fields[REPORT_FIELDS] = {
        r->report.kind == REPORT_QUERY ? REPORT_REPLY : REPORT_QUERY,
        is_written,
        zab_own_epoch(z),
        divergence_find_complete(&z->history, r->point.zxid),
    };
    struct buf line = BUF_EMPTY;
    comment_line_print(&line, report_key, fields, REPORT_FIELDS);
    election_announce(&z->election, r->sid);
    zab_add_votes_with(z, (struct slice){ line.data, (int32_t)line.len });
    buf_fini(&line);
}

/* ---- refusing -------------------------------------------------------------------------------- */

static bool is_in_contact(const struct zab *z, int64_t now_ms)
{
    return z->divergence.refused_last_ms != 0 &&
           now_ms < z->divergence.refused_last_ms + zab_contact_timeout_ms(z);
}

static bool has_refusal_lasted(const struct zab *z, int64_t now_ms)
{
    return is_in_contact(z, now_ms) &&
           z->divergence.refused_last_ms - z->divergence.refused_since_ms >=
               zab_ticks_ms(z, OVERTAKE_TICKS);
}

bool zab_divergence_is_refusing(const struct zab *z, int64_t now_ms)
{
    return has_refusal_lasted(z, now_ms) || now_ms < z->divergence.unrelated_until_ms;
}

void zab_divergence_on_unrelated(struct zab *z)
{
    z->divergence.unrelated_until_ms = z->now_ms + zab_contact_timeout_ms(z);
}

static void note_refusal(struct zab *z, const struct rival *r, bool is_written)
{
    struct divergence_watch *w = &z->divergence;
    if (!is_in_contact(z, z->now_ms)) {
        w->refused_since_ms = z->now_ms;
    }
    w->refused_last_ms = z->now_ms;
    w->rival_sid = r->sid;
    if (has_refusal_lasted(z, z->now_ms)) {
        struct zab_action *a = zab_add(z, ZAB_DO_TELL_DIVERGENCE);
        a->sid = r->sid;
        a->zxid = r->point.zxid;
        a->on = is_written;
    }
}

static void end_refusal(struct zab *z)
{
    z->divergence.refused_last_ms = 0;
    z->divergence.no_election_until_ms = 0;
    z->divergence.written_until_ms = 0;
}

void zab_divergence_ask_again(struct zab *z)
{
    if (is_in_contact(z, z->now_ms)) {
        const struct rival r = { .sid = z->divergence.rival_sid,
                                 .point = z->divergence.point,
                                 .list = z->ensemble.active };
        send_report(z, &r, rival_lacks_writes(z, &r));
    }
}

/* Suspends this server's election if the other server r is leading alone, and clients have written
 * to r's diverged history. A second leader would only create more writes that an operator must
 * merge. */
static void suspend_election(struct zab *z, const struct rival *r, const struct notification *n)
{
    if (z->role == STATE_LOOKING && !zab_is_lone(z) && n->state == STATE_LEADING &&
        r->report.has_writes && divergence_is_lone_voter(&r->divergence, r->sid)) {
        z->divergence.no_election_until_ms = z->now_ms + zab_contact_timeout_ms(z);
        election_forget_votes(&z->election);
    }
}

/* ---- yielding and overtaking ----------------------------------------------------------------- */

/* Marks this server as needing a snapshot from the leader, which will replace the txns after the
 * point where the histories diverged. Synchronising by DIFF would not work, because the leader may
 * have different txns with the same or lower zxids. */
static void give_up_tail(struct zab *z, const struct rival *r)
{
    if (z->history.logged_zxid >= 0 && zab_position(z) > r->point.zxid) {
        z->ensemble.has_yielded = true;
        z->wants_snap = true;
    }
    end_refusal(z);
}

static void join_side(struct zab *z, const struct rival *r)
{
    struct ensemble *e = &z->ensemble;
    bool was_member = e->active->version > 0 && z->history.logged_zxid > 0 && !zab_is_unused(z);
    bool is_witness = divergence_is_open(&e->divergence) ? e->divergence.is_witness : was_member;
    give_up_tail(z, r);
    e->divergence = r->divergence;
    e->divergence.is_witness = is_witness;
    if (r->divergence.stage == DIVERGENCE_STANDALONE) {
        e->divergence.stage = DIVERGENCE_NONE;
    }
}

/* Returns true if this server may now give up its diverged history, and adopt the history of the
 * server r. If this server left its quorum to serve alone, it first waits for a report from r,
 * which shows whether r has every txn before the divergence. Any other server may do so during an
 * election. If it is a leader or a learner, it does so only if r wants it as a member. */
static bool may_yield_now(const struct zab *z, const struct rival *r, const struct notification *n)
{
    if (zab_is_lone(z)) {
        return r->report.kind != REPORT_NONE;
    }
    bool is_expected = r->report.has_writes && quorum_config_find(r->list, z->ensemble.self_sid) &&
                       quorum_config_find(z->ensemble.wanted, r->sid);
    return z->role == STATE_LOOKING || is_expected || zab_sole_is_invited(z, r->sid, n);
}

static enum divergence_outcome yield(struct zab *z, const struct rival *r,
                                     const struct notification *n)
{
    zab_look(z, "a member has served alone, and no client has written on this side since");
    if (z->is_draining) {
        return DIVERGENCE_VOTE_IGNORED;
    }
    join_side(z, r);
    zab_adopt_config(z, n);
    return DIVERGENCE_ELECT_AGAIN;
}

/*
 * Returns true if this leader must give its member list a later version, so that the server r can
 * adopt the list and give up its diverged history (F15).
 *
 * If neither server has client writes since the divergence, the server that left its quorum to
 * serve alone wins, unless the other members have removed it from their list. If both servers left
 * to serve alone, the one with the higher sid wins.
 */
static bool must_overtake(const struct zab *z, const struct rival *r, bool is_written)
{
    bool is_rival_lone = divergence_is_lone_voter(&r->divergence, r->sid);
    if (r->report.kind == REPORT_NONE || r->report.has_writes ||
        r->report.epoch < zxid_epoch(z->ensemble.active->version)) {
        return false;
    }
    if (zab_is_lone(z) && is_rival_lone) {
        return is_written || z->ensemble.self_sid > r->sid;
    }
    if (zab_is_lone(z)) {
        return r->divergence.stage == DIVERGENCE_LONE ||
               quorum_config_find(r->list, z->ensemble.self_sid);
    }
    if (!divergence_is_open(&r->divergence)) {
        return is_written && z->ensemble.divergence.stage == DIVERGENCE_GROWN &&
               !rival_has_left_us(z, r) && r->report.kind == REPORT_QUERY;
    }
    return r->divergence.stage == DIVERGENCE_LONE &&
           (is_written || !quorum_config_find(z->ensemble.active, r->divergence.sid));
}

/* ---- notifications --------------------------------------------------------------------------- */

static bool can_adopt(const struct zab *z, const struct rival *r, const struct notification *n)
{
    return zxid_epoch(r->list->version) > zab_own_epoch(z) && zab_may_adopt_config(z, r->list, n) &&
           !divergence_is_lone_voter(&r->divergence, z->ensemble.self_sid);
}

/* Handles a notification from a server with a diverged history, when each side has its own member
 * list. */
static enum divergence_outcome meet_other_list(struct zab *z, const struct rival *r,
                                               const struct notification *n, bool is_written)
{
    if (!is_written && can_adopt(z, r, n) && may_yield_now(z, r, n)) {
        return yield(z, r, n);
    }
    send_report(z, r, is_written);
    if (is_written || r->report.has_writes) {
        note_refusal(z, r, is_written);
    }
    if (is_written) {
        suspend_election(z, r, n);
    }
    if (z->role == STATE_LEADING && must_overtake(z, r, is_written)) {
        leader_renew_members(z, r->report.epoch);
    }
    return DIVERGENCE_VOTE_IGNORED;
}

static bool is_vote_ahead(const struct zab *z, const struct notification *n)
{
    return n->leader != z->ensemble.self_sid &&
           (n->state != STATE_LOOKING || n->peer_epoch > z->current_epoch ||
            (n->peer_epoch == z->current_epoch && n->zxid >= z->history.logged_zxid));
}

/* Handles an election notification from another member of this server's old ensemble. This server
 * has run standalone in the meantime, and is now taking part in that ensemble's election again
 * (F17). */
static enum divergence_outcome meet_former_members(struct zab *z, const struct rival *r,
                                                   const struct notification *n, bool is_written)
{
    if (z->role != STATE_LOOKING) {
        return DIVERGENCE_VOTE_COUNTS;
    }
    if (!is_written && r->report.has_writes) {
        give_up_tail(z, r);
        if (!z->ensemble.has_yielded) {
            z->ensemble.divergence.stage = DIVERGENCE_NONE;
        }
        save_record(z);
        return DIVERGENCE_ELECT_AGAIN;
    }
    if (!is_written || !(r->report.has_writes || is_vote_ahead(z, n))) {
        return DIVERGENCE_VOTE_COUNTS;
    }
    if (n->state == STATE_LEADING && r->report.kind != REPORT_NONE && !r->report.has_writes &&
        !z->config.is_reconfig_enabled && ensemble_is_self_voter(&z->ensemble)) {
        zab_sole_force(z);
        end_refusal(z);
        return DIVERGENCE_ELECT_AGAIN;
    }
    send_report(z, r, true);
    note_refusal(z, r, true);
    return DIVERGENCE_VOTE_IGNORED;
}

/* Handles a notification from a member that has run standalone and is now a candidate again
 * (F17). */
static enum divergence_outcome meet_candidate(struct zab *z, const struct rival *r, bool is_written)
{
    if (is_written || r->report.kind == REPORT_QUERY) {
        send_report(z, r, is_written);
    }
    if (!is_written) {
        return r->report.kind == REPORT_NONE ? DIVERGENCE_VOTE_COUNTS : DIVERGENCE_VOTE_IGNORED;
    }
    election_avoid(&z->election, r->sid, z->now_ms + zab_contact_timeout_ms(z));
    note_refusal(z, r, true);
    return DIVERGENCE_VOTE_IGNORED;
}

static enum divergence_outcome meet(struct zab *z, const struct rival *r,
                                    const struct notification *n)
{
    const struct ensemble *e = &z->ensemble;
    if (r->divergence.is_witness && r->divergence.stage != DIVERGENCE_NONE) {
        quorum_ack(&z->divergence.witnesses, r->sid, r->divergence.point.zxid);
    }
    bool is_written = rival_lacks_writes(z, r);
    if (e->divergence.stage == DIVERGENCE_LONE || r->divergence.stage == DIVERGENCE_LONE) {
        return meet_other_list(z, r, n, is_written);
    }
    if (zab_was_standalone(z)) {
        return meet_former_members(z, r, n, is_written);
    }
    if (r->divergence.stage == DIVERGENCE_STANDALONE) {
        return meet_candidate(z, r, is_written);
    }
    if (r->divergence.stage == DIVERGENCE_REJOINED || r->list->version == e->active->version) {
        return DIVERGENCE_VOTE_COUNTS;
    }
    return meet_other_list(z, r, n, is_written);
}

enum divergence_outcome zab_divergence_on_vote(struct zab *z, int64_t from,
                                               const struct notification *n)
{
    struct rival r = { from, n->config, divergence_parse(n->config),
                       .report = parse_report(n->config) };
    if (!zab_is_synchronising(z) &&
        (r.divergence.stage != DIVERGENCE_NONE || announces_divergence(z))) {
        r.list = zab_read_wish(n->config);
    }
    enum divergence_outcome outcome = DIVERGENCE_VOTE_COUNTS;
    if (r.list && rival_find_point(z, &r) && zab_is_sender_related(z, n)) {
        outcome = meet(z, &r, n);
    } else if (z->role == STATE_LOOKING && n->state == STATE_LOOKING &&
               z->now_ms < z->divergence.no_election_until_ms) {
        outcome = DIVERGENCE_VOTE_IGNORED;
    }
    quorum_config_unref(r.list);
    return outcome;
}

/* ---- checking and becoming a leader ---------------------------------------------------------- */

/* Returns true if this server has run standalone, and the leader belongs to the ensemble that this
 * server left. Such a leader has a versioned member list, and does not share this server's
 * divergence record. The votes do not always reveal this situation, because a peer repeats its last
 * vote on a new connection, and a vote from the first election has no list version. */
static bool is_former_member(const struct zab *z, const struct rival *leader)
{
    int64_t version;
    return zab_was_standalone(z) &&
           !divergence_is_same(&z->ensemble.divergence, &leader->divergence) && !MUTANT(F14) &&
           comment_line_parse(leader->text, listed_key, &version, 1) && version > 0;
}

/* A learner checks whether its leader has a diverged history, although it has already checked the
 * votes for that. The other voters can elect a server whose votes this learner ignored. */
bool zab_divergence_admit_leader(struct zab *z, struct slice leaderinfo)
{
    struct ensemble *e = &z->ensemble;
    struct rival r = { z->learner.leader_sid, leaderinfo, divergence_parse(leaderinfo),
                       .list = e->active };
    int64_t digest;
    bool knows_divergence = comment_line_parse(leaderinfo, RIVAL_TREE_KEY, &digest, 1);
    bool is_rival = knows_divergence && rival_find_point(z, &r);
    if (knows_divergence && zab_is_lone(z) && !divergence_is_same(&e->divergence, &r.divergence) &&
        !MUTANT(F14)) {
        r.point = e->divergence.point;
        is_rival = true;
    }
    bool is_open = divergence_is_open(&e->divergence) || divergence_is_open(&r.divergence);
    if ((is_rival || is_former_member(z, &r)) && is_open && rival_lacks_writes(z, &r)) {
        election_avoid(&z->election, r.sid, z->now_ms + zab_contact_timeout_ms(z));
        note_refusal(z, &r, true);
        zab_look(z, "the elected leader lacks writes that this server has");
        return false;
    }
    bool must_save = is_rival || zab_was_standalone(z);
    if (is_rival) {
        give_up_tail(z, &r);
        z->learner.wants_snap |= z->wants_snap;
    }
    if (zab_was_standalone(z)) {
        e->divergence.stage = DIVERGENCE_NONE;
    }
    if (must_save) {
        save_record(z);
    }
    return true;
}

static enum divergence_stage stage_after_election(const struct zab *z)
{
    const struct quorum_config *list = z->ensemble.last_seen;
    if (list->voter_count == 1) {
        return DIVERGENCE_LONE;
    }
    return zxid_epoch(list->version) == z->leader.epoch ? DIVERGENCE_GROWN : DIVERGENCE_REJOINED;
}

void zab_divergence_on_established(struct zab *z)
{
    struct ensemble *e = &z->ensemble;
    if (e->divergence.stage != DIVERGENCE_STANDALONE && !e->has_yielded) {
        return;
    }
    if (e->divergence.stage == DIVERGENCE_STANDALONE) {
        e->divergence.stage = stage_after_election(z);
        e->divergence.sid = e->self_sid;
        e->divergence.epoch = z->leader.epoch;
    }
    e->has_yielded = false;
    save_record(z);
}

void zab_divergence_on_replaced(struct zab *z)
{
    struct ensemble *e = &z->ensemble;
    if (!e->has_yielded) {
        return;
    }
    if (e->divergence.stage == DIVERGENCE_STANDALONE) {
        e->divergence.stage = DIVERGENCE_NONE;
    }
    e->has_yielded = false;
    save_record(z);
}
