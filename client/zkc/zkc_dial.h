/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_DIAL_H
#define CLIENT_ZKC_ZKC_DIAL_H

/*
 * The connection under the session: libzookeeper is given one address at a time, in digits, and has its
 * attempts ended when they have taken long enough. By itself it skips every other address, waits for a dead one
 * until the session has ended, and looks names up in the thread that has to keep the session alive.
 *
 *      lost --> names are looked up (zkc_discovery.h), for a moment at most --> an address (zkc_rotation.h)
 *        ^                                                                        |
 *        +------------ it fails, or takes too long, or has no quorum <------------+--> connected
 *
 * The I/O thread only (zkc_io.h), where nothing else is said; private to zkc*.c.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc.h"
#include "client/zkc/zkc_expiry.h"
#include "client/zkc/zkc_rotation.h"
#include "client/reply_headers.h"
#include "client/first_reply.h"
#include "client/login_files.h"
#include "client/security.h"

struct zkc_discovery;

struct zkc_dial {
    struct security security; /* owned; the options', with the login as its files have it now */
    struct login_files login_files;
    bool is_refused; /* the login or the want of one, in the attempt that is under way */
    struct reply_headers answers; /* of the connection, as this and the next */
    struct first_reply first_reply;
    struct tls_context *tls; /* a reference; NULL: no TLS */
    struct zkc_expiry expiry;
    struct zkc_rotation line;
    struct zkc_discovery *scout; /* owned */
    bool is_trying;          /* an attempt is under way */
    bool is_listed_twice;    /* the address that the library has: see give_address */
    int64_t looked_up_ms;    /* when the names were last sent for; 0: never */
    /* Since when no server gives a connection; 0: one does, or none was tried. */
    int64_t troubled_ms;
    int64_t told_ms;      /* when the log was last told what is wrong; 0: not since a connection */
    atomic_bool is_unfit; /* any thread: another connection is needed */
    _Atomic int64_t certain_until_ms; /* any thread: see zkc_state.is_uncertain; since boot */
};

/* What to wait for. */
struct zkc_wait {
    int fd; /* -1: no connection */
    short events;
    int timeout_ms; /* -1: none */
};

void zkc_dial_init(struct zkc *z);
void zkc_dial_fini(struct zkc *z);

/* There is a new handle, with one address that is not to be asked. */
void zkc_dial_begin(struct zkc *z);
/* Keeps the handle connected; may make callbacks. */
struct zkc_wait zkc_dial_next_wait(struct zkc *z, zhandle_t *zh);
/* Has the library take what the socket has for it, one answer at most; false: there was none. */
bool zkc_dial_process(struct zkc *z, zhandle_t *zh, int events);
/* The wait is over, and all that came is processed; is_silent: nothing did. Ends what takes too long. */
void zkc_dial_end_wait(struct zkc *z, zhandle_t *zh, bool is_silent);

/* Whether the handle is connected with a server. */
bool zkc_dial_is_up(zhandle_t *zh);

#endif
