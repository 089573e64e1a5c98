/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_HANDOVER_H
#define SERVER_CORE_HANDOVER_H

/*
 * ZAB-19: a leader gives its role to a follower, or begins a new epoch itself (E8), without an election
 * and without letting the clients go. What they want waits meanwhile; what follows is discovery and
 * synchronisation as after any election, so nothing that keeps a history safe depends on this.
 *
 *    the leader      DRAINING ---all committed---> TOLD --links gone--+
 *                       |                                             +--> MOVING --serves--> NONE
 *    its learners       |       --HANDOVER--> LEAVING --log settled---+
 *                       v
 *                an election, as before: those who understand HANDOVER are no quorum
 *
 * HANDOVER is sent only to those who said in their LearnerInfo that they understand it; Apache's
 * servers do not, and find their leader gone. Thread: the core's. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "server/core/request.h"
#include "common/proto/records.h"

struct session_table;
struct zab;

enum handover_phase {
    HANDOVER_NONE,
    HANDOVER_DRAINING,
    HANDOVER_TOLD,
    HANDOVER_LEAVING,
    HANDOVER_MOVING,
};

enum { MOVED_SESSIONS_MAX = 4096 };

/* The last sessions that have come to a server, and to which; a ring. The one that they have left may not
 * know, and keeps its clients over a hand-over (W6). */
struct moved_sessions {
    int64_t ids[MOVED_SESSIONS_MAX]; /* 0: none */
    int64_t owner_sids[MOVED_SESSIONS_MAX];
    int32_t next;
};

struct handover {
    enum handover_phase phase;
    bool is_roll;        /* the zxids of this epoch are used up: we lead on */
    int64_t successor;   /* from TOLD and LEAVING on */
    int64_t round;       /* of the election that this takes the place of */
    int64_t deadline_ms; /* of the phase; LEAVING and a learner's MOVING have one together */
    int64_t begun_ms;    /* when DRAINING began */
    struct list held;    /* struct held_request.line: what local clients want meanwhile */
    struct moved_sessions moved; /* since the last election, after which all clients come anew */
    bool is_leaving;     /* this server is to end, and the next leader may need it still */
    int64_t transfers;   /* roles that this server has given or taken, since it started */
    int64_t rolls;       /* epochs that it began as the leader of the one before */
    int64_t fallbacks;   /* elections that it began instead */
};

void handover_init(struct zab *z);
/* Ends a hand-over that is under way. The requests that were held are forgotten, with their clients. */
void handover_cancel(struct zab *z);
/* Does the same for a learner that cannot keep its clients: it needs another tree, nobody has led it for syncLimit, or
 * the next epoch is over already. In the last case the new leader may bring what was proposed in that epoch and no
 * quorum has yet, which nobody may read. */
void handover_let_clients_go(struct zab *z);

/* Remembers, on the leader, which server has the session's client now. */
void handover_session_moved(struct zab *z, int64_t session_id, int64_t owner_sid);
/* Gives the sessions the owners that were remembered, when a new leader begins to serve. */
void handover_recall_owners(const struct zab *z, struct session_table *sessions);

/* Whether the requests of clients have to wait, and nothing is proposed. */
bool handover_is_holding(const struct zab *z);
/* Keeps a write of a local client for the next leader. What a learner has sent on is dropped, since it sends that
 * again, and so is what the leader itself asks for. */
void handover_hold(struct zab *z, const struct request *req);
/* Keeps a sync for the next leader. */
void handover_hold_sync(struct zab *z, const struct request *req);

/* Has a leader that serves give its role away (ZAB_ON_YIELD). With leaves the server is to end: it is_leaving until the
 * next leader has a quorum without it, or there has been none for syncLimit. */
void handover_yield(struct zab *z, bool leaves);
/* Asks the new leader whether this server may end, if it is to. For the old leader, once it follows. */
void handover_ask_to_leave(struct zab *z);
/* Lets a learner go that has asked to leave, if the others are a quorum. The new leader calls it whenever another
 * learner has come. */
void handover_release(struct zab *z);
/* Has the leader begin a new epoch, because the zxids of this one are used up (E8) or a voter is past it (D8). */
void handover_roll(struct zab *z);
/* Whether all is committed, and the leader still waits for learners on their way in, or for the logs of Apache's. That
 * ends by itself within some seconds. */
bool handover_waits_for_learners(const struct zab *z);
/* Whether there is anybody to yield to. */
bool handover_has_successor(const struct zab *z);
/* Whether a new epoch can begin without anybody losing his connection. */
bool handover_can_roll(const struct zab *z);
/* Takes in HANDOVER on a learner: it leaves its leader, and holds its clients' requests. */
void handover_on_packet(struct zab *z, const struct quorum_packet *packet);
/* Goes on to the next phase if it is time. For the end of each step. */
void handover_progress(struct zab *z);
/* Returns when the present phase has waited long enough; INT64_MAX: never. */
int64_t handover_deadline_ms(const struct zab *z);

/* Who asked for it may be gone. */
struct handover_filter {
    bool (*is_wanted)(const void *arg, const struct request *req);
    const void *arg;
};
/* Starts the requests that a hand-over or a recess has held and that are still wanted, once the new role serves and its
 * tree has everything (ZAB_ON_RESUME). */
void handover_resume(struct zab *z, const struct handover_filter *filter);

#endif
