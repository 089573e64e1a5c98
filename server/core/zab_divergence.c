/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/zab_divergence.h"

#include <string.h>

#include "server/core/clock_epoch.h"
#include "server/core/comment_line.h"
#include "server/core/zab_config.h"
#include "server/core/zab_identity.h"
#include "server/core/zab_sole.h"
#include "server/core/zxid.h"
#include "server/tree/mutant.h"

enum { REPORT_FIELDS = 4, OVERTAKE_TICKS = 2, QUERY_INTERVAL_MS = 100 };

static const char report_key[] = "\n#writes=1,";
static const char tree_key[] = "\n#tree=1,";
static const char listed_key[] = "\n#listed=1,";

/* These values are sent to other servers, so they must not change. */
enum report_kind { REPORT_NONE, REPORT_QUERY, REPORT_REPLY };

struct report {
    enum report_kind kind;
    bool has_writes;
    /* The sender adopts a member list only if the list is from a later epoch than this. */
    int64_t epoch;
    /* The sender has every committed txn up to this zxid (see divergence_find_complete). */
    int64_t complete_zxid;
};

/* A server whose history may have diverged from this server's. It is either the sender of an
 * election notification or the elected leader. */
struct rival {
    int64_t sid;
    struct slice text; /* the text of the server's message, including the comment lines */
    struct divergence divergence;
    struct report report;
    /* Borrowed. The active member list in the other server's notification, or this server's own
     * list if there is no notification. */
    struct quorum_config *list;
    struct divergence_point point; /* the point after which the two histories can differ */
};

/* ---- this server ----------------------------------------------------------------------------- */

static bool is_lone_voter(const struct divergence *f, int64_t sid)
{
    return f->stage == DIVERGENCE_LONE && f->sid == sid;
}

static bool is_lone(const struct zab *z)
{
    return is_lone_voter(&z->ensemble.divergence, z->ensemble.self_sid);
}

static bool was_standalone(const struct zab *z)
{
    return z->ensemble.divergence.stage == DIVERGENCE_STANDALONE && !z->ensemble.has_yielded;
}

static int64_t own_epoch(const struct zab *z)
{
    int64_t listed = zxid_epoch(z->ensemble.last_seen->version);
    return listed > z->current_epoch ? listed : z->current_epoch;
}

/* Returns true if this server has missed the member list that was activated in the given epoch. The
 * server's own epoch does not show this, because both sides of diverged histories may hold
 * elections. */
static bool is_before(const struct zab *z, int64_t epoch)
{
    const struct ensemble *e = &z->ensemble;
    if (divergence_is_open(&e->divergence)) {
        return zxid_epoch(e->divergence.point.zxid) < epoch;
    }
    if (e->last_seen->version == 0) {
        return z->current_epoch < epoch;
    }
    return zxid_epoch(e->last_seen->version) < epoch;
}

/* Returns how long a silent server still counts as being in contact. The timeout includes
 * ELECTION_RESEND_MAX_MS, because a server in an election can be silent for that long. */
static int64_t contact_timeout_ms(const struct zab *z)
{
    return ELECTION_RESEND_MAX_MS + zab_ticks_ms(z, z->config.sync_limit_ticks);
}

static void save_record(struct zab *z)
{
    zab_add(z, ZAB_DO_SAVE_SEEN_CONFIG);
}

/* ---- comparing two histories ----------------------------------------------------------------- */

/* Returns true if the divergence that the other server r announces separates its history from this
 * server's. A server without a recorded member list was not a member of the ensemble that r left,
 * and its data may have been copied from r's side. */
static bool has_left_us(const struct zab *z, const struct rival *r)
{
    const struct quorum_config *active = z->ensemble.active;
    switch (r->divergence.stage) {
    case DIVERGENCE_STANDALONE:
        return active->version > 0 || was_standalone(z);
    case DIVERGENCE_LONE:
        return r->list->version > active->version ||
               quorum_config_votes(r->list) != quorum_config_votes(active);
    case DIVERGENCE_GROWN:
        return is_before(z, r->divergence.epoch);
    case DIVERGENCE_REJOINED:
        return own_epoch(z) < r->divergence.epoch;
    default:
        return false;
    }
}

/* Returns true if this server has left its quorum, and the other server r has a member list under
 * which r could replace this server's diverged history. */
static bool have_we_left(const struct zab *z, const struct rival *r)
{
    if (was_standalone(z)) {
        return r->list->version > 0;
    }
    return z->ensemble.divergence.stage == DIVERGENCE_LONE &&
           r->list->version > z->ensemble.last_seen->version;
}

/* Sets r->point to the point where the histories of this server and the server r diverged. Returns
 * false if the histories have not diverged. */
static bool find_point(const struct zab *z, struct rival *r)
{
    const struct divergence *own = &z->ensemble.divergence;
    if (MUTANT(F14) || divergence_is_same(own, &r->divergence)) {
        return false;
    }
    bool is_reported = r->report.kind != REPORT_NONE;
    bool is_theirs = has_left_us(z, r);
    bool is_ours = have_we_left(z, r) || (is_theirs && divergence_is_open(own)) ||
                   (!is_theirs && is_reported && own->stage != DIVERGENCE_NONE);
    r->point = is_theirs ? r->divergence.point : own->point;
    if (is_ours && own->point.zxid < r->point.zxid) {
        r->point = own->point;
    }
    int64_t shared_zxid = divergence_find_shared(own, &r->divergence);
    if (shared_zxid > r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = shared_zxid };
    }
    if (is_theirs && is_before(z, r->divergence.previous_epoch) &&
        r->divergence.previous_zxid < r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = r->divergence.previous_zxid };
    }
    if (is_lone(z) && is_reported && r->report.complete_zxid < r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = r->report.complete_zxid };
    }
    return is_theirs || is_ours;
}

struct witness_filter {
    const struct quorum *witnesses;
    int64_t zxid;
};

static bool may_have_acked(const void *arg, int64_t sid)
{
    const struct witness_filter *f = arg;
    int64_t zxid = quorum_acked(f->witnesses, sid);
    return zxid == 0 || zxid > f->zxid;
}

/* Returns true if this server's txns after the point of divergence cannot have been committed: so
 * many members are known to have lacked them that the remaining members are not a quorum (F16). */
static bool is_tail_uncommitted(const struct zab *z, const struct rival *r)
{
    const struct ensemble *e = &z->ensemble;
    const struct witness_filter f = { &z->divergence.witnesses, r->point.zxid };
    return !z->is_serving && !divergence_is_open(&e->divergence) &&
           !quorum_config_has_quorum(e->active, may_have_acked, &f);
}

static bool has_same_tree(const struct zab *z, const struct rival *r)
{
    int64_t digest;
    return comment_line_parse(r->text, tree_key, &digest, 1) &&
           digest == divergence_digest_tree(z->tree) &&
           z->tree->last_zxid >= z->history.logged_zxid;
}

/* Returns true if this server must protect the txns that it has logged since the histories
 * diverged. A learner of a lone voter (a server that left its quorum) leaves that task to the
 * voter, if the other server r is on that voter's side. */
static bool answers_for_history(const struct zab *z, const struct rival *r)
{
    const struct ensemble *e = &z->ensemble;
    if (zab_is_unused(z)) {
        return false;
    }
    if (e->divergence.stage == DIVERGENCE_LONE && !is_lone(z)) {
        bool is_voters_side =
            r->list->voter_count == 1
                ? quorum_config_is_voter(r->list, e->divergence.sid)
                : r->divergence.stage == DIVERGENCE_GROWN && r->divergence.sid == e->divergence.sid;
        return !is_voters_side;
    }
    return e->active->version > 0 || was_standalone(z) || r->divergence.stage == DIVERGENCE_LONE;
}

/* Returns true if this server has a client's write after the point where the histories diverged. A
 * negative result is cached, because a search can walk the whole tree and every vote repeats it. A
 * member that has run standalone ignores its clients' locks, so that they cannot make a serving
 * quorum give up the locks of its own clients. */
static bool search_for_writes(struct zab *z, struct divergence_point point)
{
    enum divergence_locks locks =
        was_standalone(z) ? DIVERGENCE_LOCKS_IGNORED : DIVERGENCE_LOCKS_COUNT;
    const struct divergence_search search = { point, z->history.logged_zxid, z->tree->last_zxid,
                                              z->tree->digest, locks };
    if (memcmp(&search, &z->divergence.clean_search, sizeof(search)) == 0) {
        return false;
    }
    if (divergence_has_writes(z->tree, &z->history, point, locks)) {
        return true;
    }
    z->divergence.clean_search = search;
    return false;
}

static bool has_writes(struct zab *z, const struct rival *r)
{
    struct divergence_watch *w = &z->divergence;
    if (w->point.zxid != r->point.zxid) {
        w->written_until_ms = 0;
    }
    w->point = r->point;
    if (!answers_for_history(z, r) || is_tail_uncommitted(z, r) || has_same_tree(z, r)) {
        return false;
    }
    if (z->now_ms >= w->written_until_ms) {
        bool is_found = search_for_writes(z, r->point);
        w->written_until_ms = is_found ? z->now_ms + contact_timeout_ms(z) : 0;
    }
    return w->written_until_ms != 0;
}

/* ---- reports --------------------------------------------------------------------------------- */

static void print_tree(const struct zab *z, struct buf *out)
{
    const int64_t digest = divergence_digest_tree(z->tree);
    comment_line_print(out, tree_key, &digest, 1);
}

static bool announces_divergence(const struct zab *z)
{
    return z->ensemble.divergence.stage >= DIVERGENCE_LONE || was_standalone(z);
}

void zab_divergence_print_vote(const struct zab *z, struct buf *out)
{
    if (announces_divergence(z)) {
        divergence_print(&z->ensemble.divergence, out);
    }
    /* Only a server that has left its quorum announces the digest of its tree, because the tree of
     * any other server may be about to be replaced. */
    if (is_lone(z) || was_standalone(z)) {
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

/* Limits the rate of queries to the server sid, and returns true if a query may be sent now. A
 * server that sees no divergence of histories replies to a query with a plain vote, and that vote
 * must not trigger the next query at once. */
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
        own_epoch(z),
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
           now_ms < z->divergence.refused_last_ms + contact_timeout_ms(z);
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
    z->divergence.unrelated_until_ms = z->now_ms + contact_timeout_ms(z);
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
        send_report(z, &r, has_writes(z, &r));
    }
}

/* Suspends this server's election while the other server r leads alone with client writes in a
 * diverged history. A second leader would only add to the writes that an operator must merge. */
static void suspend_election(struct zab *z, const struct rival *r, const struct notification *n)
{
    if (z->role == STATE_LOOKING && !is_lone(z) && n->state == STATE_LEADING &&
        r->report.has_writes && is_lone_voter(&r->divergence, r->sid)) {
        z->divergence.no_election_until_ms = z->now_ms + contact_timeout_ms(z);
        election_forget_votes(&z->election);
    }
}

/* ---- yielding and overtaking ----------------------------------------------------------------- */

/* Gives up this server's txns after the point where the histories diverged, by marking the server
 * as needing a snapshot. A DIFF cannot continue such a history, because the other side may have
 * different txns with the same or lower zxids. */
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

/* Returns true if this server may now give up its diverged history for that of the server r. A lone
 * voter (a server that left its quorum) first waits for a report, which shows whether r has every
 * txn before the point of divergence. Any other server gives up a role as leader or learner only if
 * r's side wants it as a member. */
static bool may_yield_now(const struct zab *z, const struct rival *r, const struct notification *n)
{
    if (is_lone(z)) {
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

/* Returns true if this leader must give its member list a later version, so that the server r,
 * whose history has diverged, can adopt the list (F15). If neither side has client writes, a lone
 * voter (a server that left its quorum) prevails, unless the other side has removed it from the
 * members. Between two lone voters, the higher sid prevails. */
static bool must_overtake(const struct zab *z, const struct rival *r, bool is_written)
{
    bool is_rival_lone = is_lone_voter(&r->divergence, r->sid);
    if (r->report.kind == REPORT_NONE || r->report.has_writes ||
        r->report.epoch < zxid_epoch(z->ensemble.active->version)) {
        return false;
    }
    if (is_lone(z) && is_rival_lone) {
        return is_written || z->ensemble.self_sid > r->sid;
    }
    if (is_lone(z)) {
        return r->divergence.stage == DIVERGENCE_LONE ||
               quorum_config_find(r->list, z->ensemble.self_sid);
    }
    if (!divergence_is_open(&r->divergence)) {
        return is_written && z->ensemble.divergence.stage == DIVERGENCE_GROWN &&
               !has_left_us(z, r) && r->report.kind == REPORT_QUERY;
    }
    return r->divergence.stage == DIVERGENCE_LONE &&
           (is_written || !quorum_config_find(z->ensemble.active, r->divergence.sid));
}

/* ---- notifications --------------------------------------------------------------------------- */

static bool can_adopt(const struct zab *z, const struct rival *r, const struct notification *n)
{
    return zxid_epoch(r->list->version) > own_epoch(z) && zab_may_adopt_config(z, r->list, n) &&
           !is_lone_voter(&r->divergence, z->ensemble.self_sid);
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

/* Handles a notification from a former fellow member, when this server has run standalone and is
 * now a candidate under the old member list (F17). */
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
    election_avoid(&z->election, r->sid, z->now_ms + contact_timeout_ms(z));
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
    bool is_written = has_writes(z, r);
    if (e->divergence.stage == DIVERGENCE_LONE || r->divergence.stage == DIVERGENCE_LONE) {
        return meet_other_list(z, r, n, is_written);
    }
    if (was_standalone(z)) {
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
    if (r.list && find_point(z, &r) && zab_is_sender_related(z, n)) {
        outcome = meet(z, &r, n);
    } else if (z->role == STATE_LOOKING && n->state == STATE_LOOKING &&
               z->now_ms < z->divergence.no_election_until_ms) {
        outcome = DIVERGENCE_VOTE_IGNORED;
    }
    quorum_config_unref(r.list);
    return outcome;
}

/* ---- checking and becoming a leader ---------------------------------------------------------- */

/* Returns true if this server has run standalone, and the leader has a versioned member list and
 * does not share this server's record of the divergence. Votes do not always reveal this: a peer
 * repeats its last vote on a new connection, and a vote from the first election has no list
 * version. */
static bool is_former_member(const struct zab *z, const struct rival *leader)
{
    int64_t version;
    return was_standalone(z) && !divergence_is_same(&z->ensemble.divergence, &leader->divergence) &&
           !MUTANT(F14) && comment_line_parse(leader->text, listed_key, &version, 1) && version > 0;
}

/* A learner checks its leader for a diverged history even though it has checked the votes, because
 * the other voters can elect a server whose votes this server ignored. */
bool zab_divergence_admit_leader(struct zab *z, struct slice leaderinfo)
{
    struct ensemble *e = &z->ensemble;
    struct rival r = { z->learner.leader_sid, leaderinfo, divergence_parse(leaderinfo),
                       .list = e->active };
    int64_t digest;
    bool knows_divergence = comment_line_parse(leaderinfo, tree_key, &digest, 1);
    bool is_rival = knows_divergence && find_point(z, &r);
    if (knows_divergence && is_lone(z) && !divergence_is_same(&e->divergence, &r.divergence) &&
        !MUTANT(F14)) {
        r.point = e->divergence.point;
        is_rival = true;
    }
    bool is_open = divergence_is_open(&e->divergence) || divergence_is_open(&r.divergence);
    if ((is_rival || is_former_member(z, &r)) && is_open && has_writes(z, &r)) {
        election_avoid(&z->election, r.sid, z->now_ms + contact_timeout_ms(z));
        note_refusal(z, &r, true);
        zab_look(z, "the elected leader lacks writes that this server has");
        return false;
    }
    bool must_save = is_rival || was_standalone(z);
    if (is_rival) {
        give_up_tail(z, &r);
        z->learner.wants_snap |= z->wants_snap;
    }
    if (was_standalone(z)) {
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
