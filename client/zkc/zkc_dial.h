/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_DIAL_H
#define CLIENT_ZKC_ZKC_DIAL_H

/*
 * Connects and reconnects the session. libzookeeper gets one numeric address at a time, and each attempt has a timeout.
 * Left to itself, the library skips every other address, waits for a dead server until the session has expired, and
 * resolves names on the thread that must send the pings.
 *
 *      disconnected --> resolve names (zkc_discovery.h), with a short timeout --> next address (zkc_rotation.h)
 *           ^                                                                           |
 *           |                                                          verify it, if it is a learned one
 *           |                                                                           |
 *           +---------------------- error, timeout, or no quorum <----------------------+--> connected
 *
 * I/O thread only (zkc_io.h) unless noted. Private to zkc*.c.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc.h"
#include "client/zkc/zkc_expiry.h"
#include "client/zkc/zkc_members.h"
#include "client/zkc/zkc_rotation.h"
#include "client/zkc/zkc_silence.h"
#include "client/reply_headers.h"
#include "client/first_reply.h"
#include "client/login_files.h"
#include "client/security.h"

struct zkc_discovery;

struct zkc_dial {
    struct security security; /* owned; the options', with the login as its files have it now */
    struct login_files login_files;
    bool is_refused;              /* the current attempt failed authentication */
    struct reply_headers replies; /* of the connection, as this and the next */
    struct first_reply first_reply;
    struct tls_context *tls; /* a reference; NULL: no TLS */
    struct zkc_expiry expiry;
    struct zkc_rotation rotation;
    struct zkc_members members;
    struct zkc_discovery *discovery; /* owned */
    struct zkc_silence silence;
    char alternative[ADDRESS_BYTES]; /* where a probe of the silence has last succeeded */
    bool is_trying;                  /* an attempt is under way */
    bool is_retired;                 /* the handle is about to be closed, and must not connect */
    bool is_listed_twice;            /* the address that the library has: see give_address */
    int64_t looked_up_ms;            /* when name resolution last started; 0: never */
    /* When connection attempts began to fail; 0: they have not. */
    int64_t troubled_ms;
    int64_t logged_ms;    /* when the failures were last logged; 0: not since the last connection */
    atomic_bool is_unfit; /* any thread: another connection is needed */
    _Atomic int64_t certain_until_ms; /* any thread: see zkc_state.is_uncertain; since boot */
};

/* What to wait for. */
struct zkc_wait {
    int fd; /* -1: no connection */
    short events;
    int timeout_ms; /* -1: none */
};

/* Shortens the wait to most_ms, unless that is -1. */
void zkc_wait_limit(struct zkc_wait *w, int most_ms);

void zkc_dial_init(struct zkc *z);
void zkc_dial_fini(struct zkc *z);

/* Call for each new handle, which starts with a placeholder address. */
void zkc_dial_begin(struct zkc *z);
/* Keeps the handle connected; may make callbacks. */
struct zkc_wait zkc_dial_next_wait(struct zkc *z, zhandle_t *zh);
/* Lets the library process at most one reply; false: there was none. */
bool zkc_dial_process(struct zkc *z, zhandle_t *zh, int events);
/* Call after processing the input of a wait; is_silent: there was none. Enforces the timeouts. */
void zkc_dial_end_wait(struct zkc *z, zhandle_t *zh, bool is_silent);

/* Whether the handle is connected with a server. */
bool zkc_dial_is_up(zhandle_t *zh);

#endif
