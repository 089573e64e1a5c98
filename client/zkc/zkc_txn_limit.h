/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TXN_LIMIT_H
#define CLIENT_ZKC_ZKC_TXN_LIMIT_H

/*
 * Detects writes whose transactions would be too long for the server to read back from its log (see
 * client/base/txn_size.h). This module is private to client/zkc.
 *
 * The limit depends on the server's jute.maxbuffer, which is at least the mount's option max_data=
 * but may be higher. If a write needs more than max_data=, it waits in the queue while the client
 * probes the server with a read request of the required length. The probe uses a separate session,
 * because Apache's server closes the connection if a request exceeds its jute.maxbuffer.
 *
 * The client refuses a write only if it is certain that the transaction is too long. It counts only
 * the identities that the server is known to put into an ACL, and the server must have rejected the
 * probe. No request reveals jute.maxbuffer.extrasize, so it is assumed to have its default. If the
 * outcome is uncertain, the client sends the write and logs a warning.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/zkc/zkc_probe.h"

struct ACL_vector;
struct zkc;
struct zkc_call;

/* What the client has learned about the server's limit on the length of a transaction. Initialize
 * this struct to all zeros. The lock of struct zkc protects its fields. */
struct zkc_txn_limit {
    /* True while a request that probes the server's limit is in progress. Only the I/O thread
     * changes this field. */
    bool is_asking;
    /* The length of the last request that probed the server's limit, or 0 if the result of that
     * probe has been discarded. */
    size_t length;
    /* The value of zkc.connections when the last probe began. The probe's result is valid only
     * until the client reconnects. */
    uint64_t connection;
    /* The result of the last probe; not valid while is_asking is true. */
    enum zkc_length_answer answer;
    /* The length of the shortest form of the client's Kerberos principal that has appeared in an
     * ACL, or 0 if the client has not seen its principal in any ACL. */
    size_t principal_len;
    /* True if the subject of the client's certificate has appeared in an ACL. */
    bool has_seen_subject;
    /* True once the client has warned that a write may be too long for the server. */
    bool has_warned;
};

/* Searches an ACL that was read from the server for the client's own identities, to learn how the
 * server records them. This is necessary because a server may ignore the client's certificate, and
 * because a server older than 3.7 does not report whether it shortens Kerberos principals. */
void zkc_txn_limit_note_acl(struct zkc *z, const struct ACL_vector *acl);

/* Returns true if the client knows enough about the server's length limit to send or refuse the
 * request `call`. Returns false if the request must wait until that limit has been probed. */
bool zkc_txn_limit_is_known_locked(const struct zkc *z, const struct zkc_call *call);
/* Returns true if the request `call` may be sent. If its transaction would be too long for the
 * server, logs the reason and returns false. Call this function after zkc_txn_limit_is_known_locked
 * has returned true, and just before sending, because a reconnect may reach a server of another
 * version. */
bool zkc_txn_limit_admit_locked(struct zkc *z, const struct zkc_call *call);

/* Stores the result of the request that probes the server's length limit, if that probe has
 * finished. The I/O thread calls this function without holding the lock of struct zkc. */
void zkc_txn_limit_take_answer(struct zkc *z);
/* Starts to probe the server's length limit if the oldest queued request is waiting for that. The
 * I/O thread calls this function without holding the lock of struct zkc. */
void zkc_txn_limit_ask(struct zkc *z);

#endif
