/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_CONTACT_H
#define SERVER_CORE_CONTACT_H

/*
 * K5: until when this server knows that the sessions of its clients are alive. A server that is cut
 * off closes a connection before the rest of the ensemble can expire its session.
 *
 *  - A leader's contact dates from the last round of pings that a quorum has answered. A successor
 *    began later, and has restarted every timeout.
 *  - A learner's contact dates from its last report of active sessions that the leader has
 *    confirmed. It sends its clock in a PULSE behind each report, and a leader that is in contact
 *    itself returns that PULSE. Merely hearing the leader would prove nothing on a link that flaps,
 *    works in one direction, or has a backlog.
 *
 * This applies while the pulse is on, and in a recess. Thread: the core's. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

struct zab;

struct contact {
    int64_t confirmed_ms;
    bool is_of_leader;     /* this server was the leader at that time */
    int64_t overdue_beats; /* in a row */
    int64_t round;         /* of a leader's pings, which a quorum has yet to answer; 0: none */
    int64_t round_ms;      /* when it began */
};

/* Counts the contact from now. */
void contact_begin(struct zab *z);
/* Takes in that the server serves. is_after_recess: it has kept clients. */
void contact_on_serve(struct zab *z, bool is_after_recess);
/* Takes in that the leader has begun a round of pings. */
void contact_on_round(struct zab *z);
/* Takes in that the leader has received an answer to a ping. */
void contact_on_answer(struct zab *z);
/* Takes in the PULSE behind a learner's report, on the leader. */
void contact_on_report(struct zab *z, int64_t link, int64_t learners_ms);
/* Takes in that the contact held at that time. */
void contact_confirm(struct zab *z, int64_t at_ms);
void contact_on_beat(struct zab *z);

/* Whether a confirmation should have come by now. */
bool contact_is_overdue(const struct zab *z);
/* Whether that has lasted for some of this server's own beats. After a pause, these give the
 * confirmation time to arrive. */
bool contact_is_lost(const struct zab *z);
/* Whether it has lasted for so long that a new client should try another member. */
bool contact_is_adrift(const struct zab *z);
/* Whether a connection with this session timeout must be closed now that the contact is lost. */
bool contact_endangers(const struct zab *z, int32_t timeout_ms);

#endif
