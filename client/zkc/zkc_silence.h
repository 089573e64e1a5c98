/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_SILENCE_H
#define CLIENT_ZKC_ZKC_SILENCE_H

/*
 * Decides when to leave a server that owes a reply which cannot wait for the session's own timeout.
 *
 * A timer cannot tell a dead server from a stalled quorum, and leaving a connection puts its writes in doubt. So the mount
 * probes: a second connection opens a session and syncs with the leader. The leader orders that after the mount's request.
 * If the probe succeeds and the reply still does not come, the fault is on the way through this server.
 *
 * A server that waits for its disk is overtaken too, but will reply. So the mount also asks its own address for a sign of life,
 * and stays if one comes. Behind a load balancer that sign may be another server's. A mount with one address probes through
 * that, and a success there shows a load balancer, since a slow server would have delayed it.
 *
 *      reply owed --silence--> probe, and again --one succeeds--> grace period --> leave
 *                                   ^                                  |
 *                                   +---------- a sign of life --------+
 *
 * Any byte from the server starts this anew. Pure: time is an argument. Private to zkc*.c. Starts as all 0.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc_silence_timing {
    int probe_ms;   /* of silence before the first probe, and between probes */
    bool backs_off; /* each probe doubles the silence that the next one needs */
    int grace_ms;   /* from a probe's success until the mount leaves */
};

/* Where a probe has succeeded. */
enum zkc_silence_proof { ZKC_SILENCE_NOWHERE, ZKC_SILENCE_ELSEWHERE, ZKC_SILENCE_AT_OWN_ADDRESS };

struct zkc_silence_input {
    int64_t since_ms; /* since when the server has owed a reply and sent nothing; 0: it owes none */
    int unsent_bytes; /* that its host has not acknowledged */
    enum zkc_silence_proof proof; /* since the last step */
    bool is_alive; /* the mount's own address has given a sign of life since the last step */
    struct zkc_silence_timing timing;
};

struct zkc_silence {
    int64_t since_ms; /* of the input that the following belong to */
    int64_t due_ms;   /* of the next probe, or of the end of the grace period */
    int unsent_bytes;
    unsigned probes;              /* started so far */
    enum zkc_silence_proof proof; /* not NOWHERE: this is the grace period */
    bool is_alive;                /* since the last probe */
};

enum zkc_silence_action { ZKC_SILENCE_WAIT, ZKC_SILENCE_PROBE, ZKC_SILENCE_LEAVE };

/* Returns what is due now. *wait_ms is the time until the next step; -1: none before the input changes. The caller ignores
 * every probe that was started before s->probes was last 0. */
enum zkc_silence_action zkc_silence_step(struct zkc_silence *s, const struct zkc_silence_input *in,
                                         int64_t now_ms, int *wait_ms);

/* For a lock's confirmation. Its holder ends the job 0.23 session timeouts after asking. */
struct zkc_silence_timing zkc_silence_timing_of_lease(int session_timeout_ms);
/* For a connection attempt. is_alone: the mount starts with one address, so that only a load balancer can make a probe useful. */
struct zkc_silence_timing zkc_silence_timing_of_attempt(bool is_alone);

#endif
