/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_SILENCE_H
#define CLIENT_ZKC_ZKC_SILENCE_H

/*
 * Decides when the mount leaves a silent server, if it needs a reply sooner than the session
 * timeout would allow.
 *
 * A timer cannot distinguish a dead server from a stalled quorum, and leaving a connection makes
 * the outcome of its writes unknown. So the mount sends a probe: a second connection opens a
 * session and syncs with the leader, which orders the sync after the mount's request. If the probe
 * succeeds and the reply still does not arrive, the fault lies on the path through the mount's own
 * server.
 *
 * A probe also overtakes a server that is merely waiting for its disk, and that will reply in the
 * end. So the mount also sends ruok to its own address, and stays if it gets this sign of life.
 * Behind a load balancer, the reply to ruok may come from another server. A mount with only one
 * address sends its probe to that address. A success there reveals a load balancer, because a slow
 * server would have delayed the probe too.
 *
 *      reply owed --silence--> probe repeatedly --one succeeds--> grace period --> leave
 *                                   ^                                  |
 *                                   +---------- a sign of life --------+
 *
 * Any byte from the server restarts this sequence. The module does no I/O, takes the time as an
 * argument, and is private to client/zkc. Zero-initialise the struct before use.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc_silence_timing {
    /* How long the server must be silent before the first probe, and between probes. */
    int probe_ms;
    bool backs_off; /* each probe doubles the length of silence that triggers the next probe */
    int grace_ms;   /* the time from a successful probe until the mount leaves the server */
};

/* Says at which address a probe has found a working quorum, if at any. */
enum zkc_silence_proof { ZKC_SILENCE_NOWHERE, ZKC_SILENCE_ELSEWHERE, ZKC_SILENCE_AT_OWN_ADDRESS };

struct zkc_silence_input {
    /* The time since which the server has owed a reply and sent nothing, or 0 if it owes no
     * reply. */
    int64_t since_ms;
    /* Bytes in the socket's send queue that the server's host has not acknowledged. */
    int unsent_bytes;
    enum zkc_silence_proof proof; /* where a probe has succeeded since the last step */
    bool is_alive; /* the mount's current server address has replied to ruok since the last step */
    struct zkc_silence_timing timing;
};

struct zkc_silence {
    int64_t since_ms; /* the start of the silence that the fields below describe */
    int64_t due_ms;   /* the time of the next probe, or the end of the grace period */
    int unsent_bytes;
    unsigned probes; /* the number of probes started during this silence */
    /* Where a probe has succeeded; any value but ZKC_SILENCE_NOWHERE means that the grace period is
     * running. */
    enum zkc_silence_proof proof;
    bool is_alive; /* the server's address has replied to ruok since the last probe */
};

enum zkc_silence_action { ZKC_SILENCE_WAIT, ZKC_SILENCE_PROBE, ZKC_SILENCE_LEAVE };

/* Returns the action that is due now. Sets *wait_ms to the time until the next step, or to -1 if no
 * step is needed until the input changes. The caller must ignore the results of probes that were
 * started before s->probes was last reset to 0. */
enum zkc_silence_action zkc_silence_step(struct zkc_silence *s, const struct zkc_silence_input *in,
                                         int64_t now_ms, int *wait_ms);

/* Returns the timing for a request that confirms a lock. The lock's holder ends its job if the
 * confirmation takes more than 23% of the session timeout. */
struct zkc_silence_timing zkc_silence_timing_of_lease(int session_timeout_ms);
/* Returns the timing for a connection attempt. is_alone says that the mount is starting with a
 * single address, so a probe can help only if that address is a load balancer. */
struct zkc_silence_timing zkc_silence_timing_of_attempt(bool is_alone);

#endif
