/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_ROTATION_H
#define CLIENT_ZKC_ZKC_ROTATION_H

/*
 * Server rotation with backoff: selects the next address, sets the timeout of the attempt, and records why each failed.
 * Pure: time is an argument. Private to zkc*.c.
 *
 *      round           tries each address once: given before learned ones, then least recently failed first;
 *                      those that last timed out come after all others
 *      round backoff   follows a failed round, and grows with each
 *      login backoff   an address whose server rejects the login, or is unverified, is skipped for up to 30 seconds
 *
 * The connect timeout is 500 ms in the first round and doubles with each, so that a slow or distant server is reached too.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/address.h"

struct buf;

/* Errors in addition to errno values: the server closed the connection without replying; it rejected the login, or
 * requires one (which shows only after connecting); it is a learned one, and may belong to another ensemble. */
enum {
    ZKC_ROTATION_REFUSES_SESSION = -1,
    ZKC_ROTATION_REFUSES_LOGIN = -2,
    ZKC_ROTATION_UNVERIFIED = -3,
};

struct zkc_target {
    struct address address;
    uint64_t failed;  /* which failure was its last one; 0: none */
    bool is_tried;    /* in this round */
    int error;        /* of the last failure */
    unsigned refused; /* logins in a row */
    int64_t backoff_until_ms;
};

struct zkc_rotation {
    struct zkc_target *targets; /* owned */
    size_t count;
    size_t current;    /* that is, or was last, tried */
    uint64_t failures; /* so far */
    unsigned rounds;   /* that have failed since a connection has lasted */
    int64_t resume_ms; /* not before */
    int64_t since_ms;  /* when the current one was tried, or connected */
    bool is_connected;
};

void zkc_rotation_fini(struct zkc_rotation *l);
/* Makes these the addresses. What is known of those that stay is kept; new ones are tried first. */
void zkc_rotation_set(struct zkc_rotation *l, const struct address *addresses, size_t count);
/* Makes this address the next one, if it is there still. */
void zkc_rotation_prefer(struct zkc_rotation *l, const char *address);
/* Makes the last address the next one, without a pause. */
void zkc_rotation_repeat(struct zkc_rotation *l);
/* Call when the credentials have changed: ends every login backoff. */
void zkc_rotation_reset_backoff(struct zkc_rotation *l);
/* The address to be tried now; NULL: none for *wait_ms, -1: none before there are addresses. */
const char *zkc_rotation_next(struct zkc_rotation *l, int64_t now_ms, int *wait_ms);
/* Time left for the current attempt: first for the TCP connect, then for the session handshake. */
int zkc_rotation_left_ms(const struct zkc_rotation *l, int64_t now_ms, bool is_host_there);
/* The current address has been verified: the timeout starts again for the connection itself. */
void zkc_rotation_note_verified(struct zkc_rotation *l, int64_t now_ms);
void zkc_rotation_note_connected(struct zkc_rotation *l, int64_t now_ms);
/* The attempt has failed, or the connection has ended. */
void zkc_rotation_note_failed(struct zkc_rotation *l, int64_t now_ms, int error);
/* Returns a given or a learned address other than the current one, each in its turn, or NULL. If there is no other given
 * one, returns the current one, which may be a load balancer's. */
const struct address *zkc_rotation_find_alternative(const struct zkc_rotation *l, bool is_learned,
                                                    unsigned turn);
/* An address whose server has given no session at the last try, NULL: none has. */
const struct address *zkc_rotation_find_refusing(const struct zkc_rotation *l);
/* Whether nothing else is wrong with any given address than that its server refuses our login. */
bool zkc_rotation_is_login_refused(const struct zkc_rotation *l);
/* Appends what is wrong with each address: "zk1:2181 (10.0.0.1:2181): Connection refused". */
void zkc_rotation_describe(const struct zkc_rotation *l, struct buf *out);

#endif
