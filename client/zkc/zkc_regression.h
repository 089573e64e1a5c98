/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_REGRESSION_H
#define CLIENT_ZKC_ZKC_REGRESSION_H

/*
 * Notices that the ensemble went back: it was restored, or built anew behind the same addresses, and does not know
 * any more what it has told this mount. Then the session and all that is known belong to a history that has ended:
 * the session is given up as if it had expired, and everything is read again in a new one.
 *
 * A member that lags is no evidence, so two things are:
 *
 *      connected        the newest change that the mount has seen is not there. A session never gets to a member that
 *                       lags behind it
 *      no session       a quorum commits something now, and its zxid is less than what the mount has seen
 *
 * What a new session hears is right in any case: see zxid_regression.h. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

struct Stat;
struct zkc;

enum { ZKC_WITNESS_BYTES = 256 };

struct zkc_witness {
    int64_t zxid;                 /* of its newest change; 0: there is none */
    char path[ZKC_WITNESS_BYTES]; /* of the znode */
};

struct zkc_regression {
    int64_t zxid;               /* highest seen in an answer */
    struct zkc_witness changed; /* last znode that got other data: it was there before */
    struct zkc_witness other;   /* last znode that was new, or got or lost a child */
};

/* Servers that give no session. */
struct zkc_refusal {
    int64_t asked_ms; /* when one was last asked how far it has got; 0: never */
    unsigned answers; /* to that, since the last connection */
};

/* The ensemble has said this of the znode at path. */
void zkc_regression_note_locked(struct zkc *z, const char *path, const struct Stat *stat);
/* The session goes on with another server: is the history there the same? The answer comes to the I/O thread. */
void zkc_regression_check(struct zkc *z);
/* A server gives no session to a client that has seen a later zxid than its own, and does not say why. It may lag
 * behind the others, and then one of those takes the client. If none has for a whole session timeout, one is asked
 * how far the ensemble has got, by a session that has seen nothing:
 *
 *      no answer            there is no quorum; nothing is known
 *      less than we know    a quorum has committed it now, so the history that we know has ended
 *      more than we know    and still no session, twice: the library has seen something later, which has never
 *                           reached us. A handle that has seen nothing takes the session over
 */
void zkc_regression_on_refusal(struct zkc *z, int64_t now_ms);

#endif
