/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SASL_HANDSHAKE_H
#define CLIENT_SASL_HANDSHAKE_H

/*
 * Performs the client's side of the SASL login. The module holds back the server's ConnectResponse
 * until the login has completed, so that the reader of the connection (libzookeeper) sees a session
 * that is already authenticated:
 *
 *      hold the ConnectResponse --> exchange tokens --> whoAmI --> release the held data
 *
 * common/security/sasl_client.h produces the tokens. If the client sent something other than a
 * ConnectRequest, the server replies and closes the connection, and that reply is passed through.
 * The module only converts input bytes to output bytes, and does not use the socket. Only
 * connection.c uses it.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/security/sasl_client.h"
#include "client/security.h"

enum sasl_handshake_state {
    SASL_HANDSHAKE_CONNECT,
    SASL_HANDSHAKE_TOKENS,
    SASL_HANDSHAKE_WHOAMI,
    SASL_HANDSHAKE_DONE,
    SASL_HANDSHAKE_FAILED
};

struct sasl_handshake {
    enum sasl_handshake_state state;
    bool is_refused; /* the handshake failed because the server rejected the login */
    const struct security *security; /* borrowed */
    char host[256];                  /* the server's name, without a port */
    struct server_name server;       /* the server's Kerberos principal */
    bool may_wait;
    /* Send whoAmI after the login; the caller sets this after sasl_handshake_init. */
    bool asks_identity;
    bool lacks_who_am_i; /* the handshake failed because the server does not implement whoAmI */
    /* The user name, followed in the same allocation by the password, or NULL for a Kerberos login.
     * The memory is owned, and is erased before it is freed. */
    char *user;
    size_t password_len;
    struct sasl_client *client; /* owned; NULL until the login begins */
    bool is_last;               /* the client has produced its last token */
    int32_t last_xid;
    struct identity identity; /* the configured identity, updated from the reply to whoAmI */
    struct buf in;            /* received data that has not been parsed yet */
    /* Received data that is held back until the handshake is done. The caller then consumes it. */
    struct buf held;
    struct buf out; /* data that the caller must consume and send to the server */
    char *error;    /* owned; the cause of the failure, or NULL */
};

/* Initialises a handshake, which borrows s for its lifetime. If may_wait is true, the login may
 * block while it requests a Kerberos ticket. */
void sasl_handshake_init(struct sasl_handshake *g, const struct security *s, const char *host,
                         bool may_wait);
void sasl_handshake_fini(struct sasl_handshake *g);
/* Processes data that was received from the server. */
void sasl_handshake_receive(struct sasl_handshake *g, const void *data, size_t len);
/* Handles the end of the stream. Call it when the server has closed the connection. */
void sasl_handshake_end(struct sasl_handshake *g);

#endif
