/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_REGRESSION_H
#define CLIENT_ZKC_ZKC_REGRESSION_H

/*
 * Detects a zxid regression: the ensemble was restored from a backup or rebuilt, and has lost changes that this mount has
 * seen. The mount then abandons its session as if it had expired, and rereads everything in a new one.
 *
 * A lagging server proves nothing. The evidence is one of:
 *
 *      reconnected       a recent change that the mount has seen is missing (zkc_witnesses.h). A server never accepts
 *                        a session that is ahead of it
 *      session refused   a quorum commits a new transaction with a zxid below the highest that the mount has seen
 *
 * A new session always trusts what it reads: see zxid_regression.h. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc_witnesses.h"

struct Stat;
struct zkc;

struct zkc_regression {
    int64_t zxid;                   /* highest seen in an answer */
    struct zkc_witnesses witnesses; /* of this session */
    char *denied; /* owned; a witness that the mount could not read after a reconnect; NULL: none */
};

/* State of the probing while servers refuse the session. */
struct zkc_refusal {
    int64_t asked_ms; /* time of the last zxid probe; 0: never */
    unsigned answers; /* probe results since the last connection */
};

/* Records the Stat of a reply. */
void zkc_regression_note_locked(struct zkc *z, const char *path, const struct Stat *stat);
/* After a reconnect, checks that the recorded changes still exist. That takes one read, and one more for each witness that
 * has changed since. The replies arrive on the I/O thread. */
void zkc_regression_check(struct zkc *z);
/* A server refuses, without giving a reason, a client whose zxid is ahead of its own. It may only be lagging, and then
 * another server accepts the client. If none has for a whole session timeout, a fresh session probes the ensemble's zxid:
 * 
 *      no reply             there is no quorum; nothing is known
 *      lower than ours      a quorum has just committed it: a regression
 *      higher than ours     if the session is still refused after two such probes, the library has seen a later zxid
 *                           that never reached zkc. A new handle, which has seen none, takes the session over */
void zkc_regression_on_refusal(struct zkc *z, int64_t now_ms);

#endif
