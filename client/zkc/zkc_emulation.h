/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_EMULATION_H
#define CLIENT_ZKC_ZKC_EMULATION_H

/*
 * Emulates the requests that the connected server does not support (zkc_features.h), using only
 * requests of ZooKeeper 3.4. Each emulated call takes one round trip, and completes in order with
 * the other calls. The module is private to client/zkc.
 *
 * A create is sent as the old create request, whose reply has no Stat. The Stat is built from the
 * reply's zxid, and an exists request that is sent right after the create supplies the times. The
 * times are missing for a sequential znode, and for a znode that is already gone by then (see
 * stat_has_times).
 *
 * Containers, TTLs and recursive watches fail with ZUNIMPLEMENTED.
 *
 * Removing a watch fails with ZNOWATCHER. The server keeps the watch until it fires or the
 * connection ends.
 */
#include <stdbool.h>
#include <stdint.h>

struct zkc;
struct zkc_call;

/* The error code and zxid from the reply to an emulated create. */
struct zkc_emulation {
    int rc;
    int64_t zxid;
};

/* Returns true if the call must be emulated. Once the mount has connected to a ZooKeeper 3.4
 * server, ordinary creates are emulated on every server. */
bool zkc_emulation_applies_locked(const struct zkc *z, const struct zkc_call *call);
/* Passes the requests that emulate the call to libzookeeper, and returns the library's error
 * code. */
int zkc_emulation_hand_over_locked(struct zkc *z, struct zkc_call *call);

#endif
