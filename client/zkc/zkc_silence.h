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
 * end. So the mount also sends ruok to its own address, and stays if it gets this sign of life and
 * has something to lose by leaving. A follower that is cut off from its leader replies to ruok too.
 * Behind a load balancer, the reply to ruok may come from another server. A mount with only one
 * address sends its probe to that address. A success there reveals a load balancer, because a slow
 * server would have delayed the probe too.
 *
 *      reply owed --silence--> probe repeatedly --one succeeds--> grace period --> leave
 *                                   ^                                  |
 *                                   +---------- a sign of life --------+
 *
 * Once the session is connected, any byte from the server restarts this sequence. The module does
 * no I/O, takes the time as an argument, and is private to client/zkc. Zero-initialise the struct
 * before use.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc_silence_timing {
    /* How long the server must be silent before the first probe, and between probes. */
    int probe_ms;
    /* If true, the interval between probes grows, so that each probe starts when the server has
     * been silent for twice as long as at the previous probe. */
    bool backs_off;
    int grace_ms; /* the time from a successful probe until the mount leaves the server */
};

/* Says whether a probe has found a working quorum, and whether it did so at the current server's
 * address or at another address. */
enum zkc_silence_proof { ZKC_SILENCE_NOWHERE, ZKC_SILENCE_ELSEWHERE, ZKC_SILENCE_AT_OWN_ADDRESS };

struct zkc_silence_input {
    /* The time since which the mount has been waiting for an urgent reply without receiving any
     * data, or 0 if it is not waiting for such a reply. */
    int64_t since_ms;
    /* Bytes in the socket's send queue that the server's host has not acknowledged. */
    int unsent_bytes;
    /* Where a probe has found a working quorum since the last call of zkc_silence_step. */
    enum zkc_silence_proof proof;
    /* True if the current server's address has replied to ruok since the last call of
     * zkc_silence_step. */
    bool is_alive;
    /* True if leaving would put a change in doubt, or begin the restoring of watches again. */
    bool has_stake;
    struct zkc_silence_timing timing;
};

struct zkc_silence {
    /* When the server fell silent. The fields below apply to this period of silence. */
    int64_t since_ms;
    /* The time of the next probe or, after a successful probe, the time at which the mount leaves
     * the server. */
    int64_t due_ms;
    int unsent_bytes;
    unsigned probes; /* the number of probes started during this silence */
    /* Where a probe has found a working quorum. Unless the value is ZKC_SILENCE_NOWHERE, the mount
     * will leave its server at due_ms. A reply to ruok and a stake before then reset
     * ZKC_SILENCE_ELSEWHERE to ZKC_SILENCE_NOWHERE. */
    enum zkc_silence_proof proof;
    bool is_alive; /* the server's address has replied to ruok since the last probe */
};

enum zkc_silence_action { ZKC_SILENCE_WAIT, ZKC_SILENCE_PROBE, ZKC_SILENCE_LEAVE };

/* Returns the action that is due now. Sets *wait_ms to the time until the next call, or to -1 if no
 * call is needed until the input changes. The caller must ignore the results of probes that were
 * started before s->probes was last reset to 0. */
enum zkc_silence_action zkc_silence_step(struct zkc_silence *s, const struct zkc_silence_input *in,
                                         int64_t now_ms, int *wait_ms);

/* Returns the probe timing for a request that confirms that a lock is still held. The lock's holder
 * ends its job if the confirmation takes more than 40% of the session timeout. */
struct zkc_silence_timing zkc_silence_timing_of_lease(int session_timeout_ms);
/* Returns the probe timing for a connection attempt. is_alone is true if the mount is starting and
 * has only one server address. A probe can then help only if that address is a load balancer. */
struct zkc_silence_timing zkc_silence_timing_of_attempt(bool is_alone);

#endif
