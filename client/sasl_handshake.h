/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SASL_HANDSHAKE_H
#define CLIENT_SASL_HANDSHAKE_H

/*
 * The client's SASL handshake. It holds back the server's ConnectResponse until the login has completed, so the reader
 * (libzookeeper) sees a session that is already authenticated:
 *
 *      ConnectResponse, held --> tokens (common/security/sasl_client.h) --> whoAmI --> done: held data is released
 *
 * A reply to something other than a ConnectRequest, after which the server closes the connection, is passed through.
 * No I/O: bytes in, bytes out. Private to connection.c.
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
    bool is_refused;                 /* failed: the server rejected the login */
    const struct security *security; /* borrowed */
    char host[256];                  /* without a port */
    struct server_name server;       /* for Kerberos */
    bool may_wait;
    bool asks_identity;  /* set after sasl_handshake_init: send whoAmI after the login */
    bool lacks_who_am_i; /* failed: the server does not implement whoAmI */
    char *user;          /* owned and wiped; followed by the password; NULL: Kerberos */
    size_t password_len;
    struct sasl_client *client; /* owned; NULL: the login has not begun */
    bool is_last;               /* no token is to follow */
    int32_t last_xid;
    struct identity identity; /* as the server reports it */
    struct buf in;            /* received, not yet parsed */
    struct buf held; /* for the reader, once the handshake is done; the caller consumes it */
    struct buf out;  /* for the server; the caller consumes it */
    char *error;     /* owned: the cause of the failure, or NULL */
};

/* s is borrowed for the handshake's life. may_wait: Kerberos may be asked for a ticket. */
void sasl_handshake_init(struct sasl_handshake *g, const struct security *s, const char *host,
                         bool may_wait);
void sasl_handshake_fini(struct sasl_handshake *g);
/* Takes what the server has sent. */
void sasl_handshake_receive(struct sasl_handshake *g, const void *data, size_t len);
/* The server has ended the connection. */
void sasl_handshake_end(struct sasl_handshake *g);

#endif
