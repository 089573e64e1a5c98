/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_READ_ONLY_H
#define CLIENT_ZKC_ZKC_READ_ONLY_H

/*
 * The time with a read-only server, which the ro_ok option allows. The library looks for one with a quorum by itself: it asks
 * the server that it is connected with, since it knows no other, waits up to a second for the answer, and if that is yes it
 * completes the calls that it has as if they were answered, without data. So it is not asked what to do in this time. The
 * session is kept alive, silence noticed, and a better server looked for here. The I/O thread only; private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc_rotation.h"

struct zkc;

/* How long to wait for answers at a time: what did not fit the socket is sent after that. */
enum { ZKC_READ_ONLY_WAIT_MS = 50 };

struct zkc_read_only {
    int64_t seek_ms;         /* when to look for a better server */
    int pause_ms;            /* after that */
    int64_t asked_ms;        /* when the server last heard of us for sure */
    int64_t heard_ms;        /* when we last heard of it */
};

/* There is a connection. */
void zkc_read_only_begin(struct zkc_read_only *r);
/* Whether the server is read-only: the library is to process answers, and nothing else. */
static inline bool zkc_read_only_is_on(zhandle_t *zh)
{
    return zoo_state(zh) == ZOO_READONLY_STATE;
}
/* Asks something now and then, so that the session lives on. */
void zkc_read_only_keep_alive(struct zkc *z, zhandle_t *zh);
/* After a wait: whether answers have been missing for too long. */
bool zkc_read_only_is_deaf(struct zkc *z, zhandle_t *zh, bool is_silent);
/* Looks for a server with a quorum now and then, without waiting: whether one was found, and where. */
bool zkc_read_only_find_better(struct zkc *z, char address[ADDRESS_BYTES]);

#endif
