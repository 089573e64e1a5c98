/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_EMULATION_H
#define CLIENT_ZKC_ZKC_EMULATION_H

/*
 * Serves a call whose request the server lacks (zkc_features.h) with requests of ZooKeeper 3.4. Each takes one round trip, and is
 * answered in its place among the other calls. Private to zkc*.c.
 *
 *      create                  create. The reply's zxid gives the Stat but for its times, which an exists in the same burst adds.
 *                              A sequential znode, or one that is gone by then, has none (stat_has_times).
 *      container, TTL, tree    ZUNIMPLEMENTED
 *      unwatch                 ZNOWATCHER. The server keeps the watch until it fires or the connection ends.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc;
struct zkc_call;

/* The reply to the create. */
struct zkc_emulation {
    int rc;
    int64_t zxid;
};

/* Whether the call is served here. Once the mount has met 3.4, ordinary creates are on every server. */
bool zkc_emulation_applies_locked(const struct zkc *z, const struct zkc_call *call);
/* Gives the requests to the library, and returns its error code. */
int zkc_emulation_hand_over_locked(struct zkc *z, struct zkc_call *call);

#endif
