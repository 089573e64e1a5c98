/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_READ_ONLY_H
#define CLIENT_ZKC_ZKC_READ_ONLY_H

/*
 * Maintains a session with a read-only server (the ro_ok option). The module sends keepalives,
 * detects a server that has stopped replying, and searches for a server with a quorum.
 *
 * In read-only mode it replaces zookeeper_interest. That function's own search probes only the
 * connected server, blocks for up to a second, and on success completes the pending calls as if
 * they had succeeded, but without data. Only the I/O thread uses this module, which is private to
 * client/zkc.
 */
#include <stdbool.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc_rotation.h"

struct zkc;

/* The poll timeout in read-only mode. Output that did not fit in the socket is retried after each
 * such wait. */
enum { ZKC_READ_ONLY_WAIT_MS = 50 };

struct zkc_read_only {
    int64_t seek_ms;  /* time of the next search for a read-write server */
    int pause_ms;     /* interval between searches */
    int64_t asked_ms; /* time of the last keepalive request */
    int64_t heard_ms; /* time of the last data received */
};

/* Resets the timers. Call it when a connection has been established. */
void zkc_read_only_begin(struct zkc_read_only *r);
/* Returns true if the connected server is read-only. libzookeeper must then only process replies,
 * so zookeeper_interest must not be called. */
static inline bool zkc_read_only_is_on(zhandle_t *zh)
{
    return zoo_state(zh) == ZOO_READONLY_STATE;
}
/* Sends a request periodically to keep the session alive. */
void zkc_read_only_keep_alive(struct zkc *z, zhandle_t *zh);
/* Returns true if the read-only server has sent nothing for two thirds of the session timeout. Call
 * it after each poll. is_silent is true if the poll reported no events. */
bool zkc_read_only_has_timed_out(struct zkc *z, zhandle_t *zh, bool is_silent);
/* Periodically starts a background search for a server with a quorum, and never blocks. Returns
 * true if a search has found such a server, and copies its address. */
bool zkc_read_only_find_writable(struct zkc *z, char address[ADDRESS_BYTES]);

#endif
