/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_PROBE_LIMIT_H
#define CLIENT_ZKC_ZKC_PROBE_LIMIT_H

/*
 * Limits the probes of zkc_silence.h at one address. Apache's server counts a connection against maxClientCnxns for as long as its
 * session waits for the leader, even if the client has closed it. So an address has at most one unanswered probe for a quorum, and
 * one ruok, which a running server answers at once.
 *
 * The exception is a mount's only alternative. It may be a load balancer that has passed the probe to the dead server. A series
 * of ruok accompanies such a probe. If one of them gets no reply either, the address leads to a dead server, and a few more probes
 * may look for another one behind it.
 *
 * Pure: time is an argument. Private to zkc*.c. Starts as all 0.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc_probe_limit {
    unsigned probes;      /* for a quorum; unanswered */
    unsigned ruoks_left;  /* of the series */
    int64_t ruok_ms;      /* when the unanswered ruok began; 0: there is none */
    bool has_dead_server; /* a ruok has timed out while there were probes */
};

/* Each returns whether its probe may start, and then counts it until its end. */
bool zkc_probe_limit_begin_quorum(struct zkc_probe_limit *l, bool is_only_alternative,
                                  int64_t now_ms);
bool zkc_probe_limit_begin_ruok(struct zkc_probe_limit *l, int64_t now_ms);

void zkc_probe_limit_end_quorum(struct zkc_probe_limit *l);
/* Returns whether the next ruok of the series has begun. */
bool zkc_probe_limit_end_ruok(struct zkc_probe_limit *l, bool is_answered, int64_t now_ms);

#endif
