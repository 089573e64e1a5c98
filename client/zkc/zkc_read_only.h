/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_READ_ONLY_H
#define CLIENT_ZKC_ZKC_READ_ONLY_H

/*
 * Maintains a session with a read-only server (the ro_ok option): sends keepalives, detects a silent server, and looks
 * for a server with a quorum. It replaces zookeeper_interest in that state, whose own search probes only the connected
 * server, blocks for up to a second, and on success completes the pending calls as if they had succeeded, without data.
 * I/O thread only. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc_rotation.h"

struct zkc;

/* How long to wait for answers at a time: what did not fit the socket is sent after that. */
enum { ZKC_READ_ONLY_WAIT_MS = 50 };

struct zkc_read_only {
    int64_t seek_ms;  /* time of the next search for a read-write server */
    int pause_ms;     /* interval between searches */
    int64_t asked_ms; /* time of the last keepalive request */
    int64_t heard_ms; /* time of the last data received */
};

/* There is a connection. */
void zkc_read_only_begin(struct zkc_read_only *r);
/* Whether the server is read-only: the library is to process answers, and nothing else. */
static inline bool zkc_read_only_is_on(zhandle_t *zh)
{
    return zoo_state(zh) == ZOO_READONLY_STATE;
}
/* Sends a request periodically to keep the session alive. */
void zkc_read_only_keep_alive(struct zkc *z, zhandle_t *zh);
/* After a wait: whether answers have been missing for too long. */
bool zkc_read_only_has_timed_out(struct zkc *z, zhandle_t *zh, bool is_silent);
/* Looks for a server with a quorum now and then, without waiting: whether one was found, and where. */
bool zkc_read_only_find_writable(struct zkc *z, char address[ADDRESS_BYTES]);

#endif
