/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_BLIPS_H
#define TESTS_SIM_BLIPS_H

/*
 * The story `blips` checks that a short disturbance costs no more than it lasts, plus one election.
 * The ensemble has the manual's settings. The seed decides how far apart its members are, how slow
 * their dataDir is, and whether anybody writes.
 *
 *  - Pauses and blips hit the leader, a follower or several members. Their lengths sweep across the
 *    followers' patience, and a blip lasts until TCP has resent what it dropped.
 *  - If an election is costly, no pause of up to two seconds causes one (P4).
 *  - A winner whose disk hangs is given up once the former leader is back (P3).
 *  - After a long series of elections, members still rejoin at once (E17).
 */
struct world;

/* Plays the story from the first start of the servers. No event may call it. */
void blips_play(struct world *w);

#endif
