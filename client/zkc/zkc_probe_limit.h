/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_PROBE_LIMIT_H
#define CLIENT_ZKC_ZKC_PROBE_LIMIT_H

/*
 * Limits how many probes the mount sends to one address while its own server is silent
 * (zkc_silence.h). Apache's server counts a connection against maxClientCnxns for as long as its
 * session waits for the leader, even if the client has closed the connection. So an address may
 * have at most one unanswered quorum probe, and one unanswered ruok, to which a running server
 * replies at once.
 *
 * The exception is an address that is the mount's only alternative. It may be a load balancer that
 * has routed the probe to the dead server. The mount therefore sends a series of ruok probes along
 * with the quorum probe. If a ruok gets no reply either, a dead server is behind the address, and a
 * few more quorum probes may try to reach another server behind it.
 *
 * The module does no I/O, and takes the time as an argument. It is private to client/zkc.
 * Zero-initialise the struct before use.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc_probe_limit {
    unsigned probes;      /* the number of unanswered quorum probes */
    unsigned ruoks_left;  /* how many ruok probes are left in the current series */
    int64_t ruok_ms;      /* when the unanswered ruok was started, or 0 if there is none */
    bool has_dead_server; /* a ruok has timed out while quorum probes were unanswered */
};

/* Each of these two functions returns true if a probe of its kind may start. The probe then counts
 * against the limit until the matching end function is called. */
bool zkc_probe_limit_begin_quorum(struct zkc_probe_limit *l, bool is_only_alternative,
                                  int64_t now_ms);
bool zkc_probe_limit_begin_ruok(struct zkc_probe_limit *l, int64_t now_ms);

void zkc_probe_limit_end_quorum(struct zkc_probe_limit *l);
/* Records the end of a ruok probe. Returns true if the caller should send the next ruok of the
 * series, which already counts as started. */
bool zkc_probe_limit_end_ruok(struct zkc_probe_limit *l, bool is_answered, int64_t now_ms);

#endif
