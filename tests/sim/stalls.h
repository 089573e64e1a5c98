/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_STALLS_H
#define TESTS_SIM_STALLS_H

/*
 * Scripted stories about elections with long timeouts. Random faults would hardly ever produce
 * these situations. The seed still decides the servers' roles, the delays and the users' requests.
 *
 *      closed-port       A new ensemble must get around a winner whose quorum port stays closed.
 *      failing-leaders   Each failover in a long series must be as quick as the first one.
 *      last-copy         One server has the only copy of acknowledged writes, and the other servers
 *                        cannot follow it for a while. They must wait, and not cut the writes off.
 */
struct node;
struct world;

/* Plays the story of the plan, from the first start of the servers. No event may call it. */
void stalls_play(struct world *w);
/* Lets time pass until all running servers serve, and returns their leader. */
struct node *stalls_await_leader(struct world *w);

#endif
