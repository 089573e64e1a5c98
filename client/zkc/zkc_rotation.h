/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_ROTATION_H
#define CLIENT_ZKC_ZKC_ROTATION_H

/*
 * Rotates through the servers' addresses with backoff. The module selects the next address, sets
 * the timeout of the connection attempt, and records why each address failed. It does no I/O, takes
 * the time as an argument, and is private to client/zkc.
 *
 * A "round" tries each address once. Configured addresses come before those learned from the member
 * list, and within each group the address that failed least recently comes first. Addresses whose
 * last attempt timed out come after all others.
 *
 * A pause follows each failed round, and grows from round to round, up to one second. In addition,
 * an address is skipped for up to 30 seconds if its server rejects the login or cannot be verified.
 *
 * The connect timeout is 500 ms in the first round and doubles with each round, up to 32 seconds,
 * so that a slow or distant server can be reached too.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/address.h"

struct buf;

/* Reasons for a failed connection attempt, in addition to errno values. REFUSES_SESSION means that
 * the server closed the connection without replying. REFUSES_LOGIN means that the server rejected
 * the login, or that it requires a login, which shows only after connecting. UNVERIFIED means that
 * a server learned from the member list may belong to another ensemble. */
enum {
    ZKC_ROTATION_REFUSES_SESSION = -1,
    ZKC_ROTATION_REFUSES_LOGIN = -2,
    ZKC_ROTATION_UNVERIFIED = -3,
};

struct zkc_target {
    struct address address;
    /* The sequence number of this address's last failure, or 0 if it has not failed. */
    uint64_t failed;
    bool is_tried;    /* the address has been tried in the current round */
    int error;        /* the error of the last failure */
    unsigned refused; /* the number of consecutive refused logins or failed verifications */
    int64_t backoff_until_ms;
};

struct zkc_rotation {
    struct zkc_target *targets; /* owned */
    size_t count;
    size_t current;    /* index of the address that is being tried, or was tried last */
    uint64_t failures; /* the total number of failures so far */
    unsigned rounds;   /* the number of failed rounds since the last stable connection */
    int64_t resume_ms; /* no attempt starts before this time */
    int64_t since_ms;  /* when the current attempt started, or when it connected */
    bool is_connected;
};

void zkc_rotation_fini(struct zkc_rotation *l);
/* Replaces the list of addresses. An address that was already in the list keeps its failure
 * history. A new address counts as never having failed, which moves it ahead in the order of
 * attempts. */
void zkc_rotation_set(struct zkc_rotation *l, const struct address *addresses, size_t count);
/* Gives the address priority for the next connection attempt. Does nothing if the address is no
 * longer in the list. */
void zkc_rotation_prefer(struct zkc_rotation *l, const char *address);
/* Makes the next attempt use the same address as the last attempt, without a pause. Another address
 * is used if that address is in its backoff, or is no longer in the list. */
void zkc_rotation_repeat(struct zkc_rotation *l);
/* Ends the backoff of all addresses, so that servers that refused the login are retried at once.
 * Call it when the credentials have changed. */
void zkc_rotation_reset_backoff(struct zkc_rotation *l);
/* Returns the address to try now. If no address may be tried yet, returns NULL and sets *wait_ms to
 * the time to wait, or to -1 if the list of addresses is empty. */
const char *zkc_rotation_next(struct zkc_rotation *l, int64_t now_ms, int *wait_ms);
/* Returns the time left for the current connection attempt. Once the TCP connection is established
 * (is_host_there), the limit is extended for the session handshake. */
int zkc_rotation_left_ms(const struct zkc_rotation *l, int64_t now_ms, bool is_host_there);
/* Records that the current server has been verified, and restarts the timeout for the actual
 * connection. */
void zkc_rotation_note_verified(struct zkc_rotation *l, int64_t now_ms);
void zkc_rotation_note_connected(struct zkc_rotation *l, int64_t now_ms);
/* Records that the connection attempt has failed, or that the connection has ended. */
void zkc_rotation_note_failed(struct zkc_rotation *l, int64_t now_ms, int error);
/* Returns an address that could replace the current address, or NULL. is_learned selects between
 * addresses learned from the member list and configured addresses. Successive values of `turn`
 * cycle through the candidates. If there is no other configured address, the function may return
 * the current configured address, because that address could be a load balancer. */
const struct address *zkc_rotation_find_alternative(const struct zkc_rotation *l, bool is_learned,
                                                    unsigned turn);
/* Returns an address whose server refused the session at the last attempt, or NULL if there is
 * none. */
const struct address *zkc_rotation_find_refusing(const struct zkc_rotation *l);
/* Returns true if at least one server has refused the login, and the last attempt at every
 * configured address failed with a refused login. */
bool zkc_rotation_is_login_refused(const struct zkc_rotation *l);
/* Appends the last error of each address to out, for example "zk1:2181 (10.0.0.1:2181): Connection
 * refused". */
void zkc_rotation_describe(const struct zkc_rotation *l, struct buf *out);

#endif
