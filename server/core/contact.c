/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/contact.h"

#include "server/core/leader_parts.h"
#include "server/tree/mutant.h"

enum { ROUND_TRIP_BEATS = 2, LOST_BEATS = 4, ADRIFT_BEATS = 8 };

void contact_begin(struct zab *z)
{
    z->contact.confirmed_ms = z->now_ms;
    z->contact.is_of_leader = z->role == STATE_LEADING;
    z->contact.overdue_beats = 0;
}

/* Joining a leader tells it nothing about the sessions that a learner has kept. */
void contact_on_serve(struct zab *z, bool is_after_recess)
{
    z->contact.round = 0;
    if (z->role == STATE_LEADING || !is_after_recess) {
        contact_begin(z);
    }
}

void contact_confirm(struct zab *z, int64_t at_ms)
{
    if (at_ms > z->contact.confirmed_ms && at_ms <= z->now_ms) {
        z->contact.confirmed_ms = at_ms;
        z->contact.is_of_leader = z->role == STATE_LEADING;
    }
    if (!contact_is_overdue(z)) {
        z->contact.overdue_beats = 0;
    }
}

void contact_on_answer(struct zab *z)
{
    struct contact *c = &z->contact;
    if (c->round != 0 && leader_is_confirmed(z, c->round)) {
        c->round = 0;
        contact_confirm(z, c->round_ms);
    }
}

void contact_on_round(struct zab *z)
{
    if (z->contact.round == 0 && z->leader.phase == LEADER_BROADCAST) {
        z->contact.round = z->leader.round;
        z->contact.round_ms = z->now_ms;
        contact_on_answer(z); /* there may be no other voter */
    }
}

void contact_on_report(struct zab *z, int64_t link, int64_t learners_ms)
{
    if (z->pulse.is_on && learners_ms > 0 && !contact_is_overdue(z)) {
        leader_send(z, link, ZAB_PULSE, learners_ms, SLICE_NULL);
    }
}

void contact_on_beat(struct zab *z)
{
    if (!contact_is_overdue(z)) {
        return;
    }
    z->contact.overdue_beats++;
    if (z->role == STATE_LEADING && z->leader.phase == LEADER_BROADCAST) {
        z->leader.next_ping_ms = z->now_ms; /* half a tick could be too late for the learners */
    }
}

bool contact_is_overdue(const struct zab *z)
{
    return z->now_ms - z->contact.confirmed_ms >
           z->config.tick_time_ms / 2 + zab_beats_ms(z, ROUND_TRIP_BEATS);
}

bool contact_is_lost(const struct zab *z)
{
    return z->contact.overdue_beats >= LOST_BEATS && pulse_is_beating(z) && !MUTANT(K5);
}

bool contact_is_adrift(const struct zab *z)
{
    return z->contact.overdue_beats >= ADRIFT_BEATS && pulse_is_beating(z);
}

/* A client pings after a third of its timeout, so a report vouches for the other two thirds. A
 * learner lets it go sooner if it can, so that it has time to resume its session elsewhere. */
bool contact_endangers(const struct zab *z, int32_t timeout_ms)
{
    int64_t age_ms = z->now_ms - z->contact.confirmed_ms;
    return age_ms >= 2 * (int64_t)timeout_ms / 3 - z->config.beat_ms ||
           (!z->contact.is_of_leader && age_ms >= timeout_ms / 2 + z->config.tick_time_ms / 2);
}
