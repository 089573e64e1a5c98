/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_SILENCE_H
#define TESTS_SIM_SILENCE_H

/*
 * The story `silence` checks the timing that the pulse and the recess promise. Random faults excuse
 * almost any delay, so it gives a calm ensemble on a LAN one trouble at a time.
 *
 *  - A silent leader is replaced within some beats.
 *  - A short pause, or the trouble of a single learner, causes no election. Members that have
 *    restarted do not hasten one, and repeated pauses stop causing them.
 *  - A server closes no connection before its session is in danger, and none once it serves again.
 *  - A follower that is refused lets its clients go within ten beats.
 *  - No user believes that it is connected when its session expires.
 */
#include <stdbool.h>
#include <stdint.h>

#include "tests/sim/net.h"

struct known_txn;
struct user;
struct world;

/* A connection that was established before the trouble. */
struct silence_link {
    const struct link *link; /* NULL: the user had none */
    int32_t timeout_ms;
    int64_t closed_us; /* when its server was seen to close it; 0: it has not */
};

struct silence {
    bool is_on;
    bool has_no_bridge; /* a leader's log may have a gap (S8), so it has sent its tree instead */
    int64_t since_us;   /* when the present trouble began */
    int64_t served_us[SERVERS_MAX]; /* when each server was over it; 0: not yet */
    struct silence_link links[USERS_MAX];
};

/* Plays the story from the first start of the servers. No event may call it. */
void silence_play(struct world *w);
/* The server has closed the user's connection, although the user was not ending its session. */
void silence_on_closed(struct world *w, const struct user *u, const struct link *link);
void silence_on_committed(struct world *w, const struct known_txn *k);

#endif
