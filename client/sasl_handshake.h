/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SASL_HANDSHAKE_H
#define CLIENT_SASL_HANDSHAKE_H

/*
 * Logs in before the session begins: who has asked for one gets the server's answer only when that is done, and knows nothing
 * of it.
 *
 *      server --> ConnectResponse, held --> tokens (common/security/sasl_client.h) --> who are we? --> open: what was held, and all that follows
 *
 * What a server answers to something else than a ConnectRequest, and then ends the connection, is passed on, too. Bytes in,
 * bytes out; private to connection.c.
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
    bool is_refused;                 /* why it is shut: the server does not believe that it is us */
    const struct security *security; /* borrowed */
    char host[256];                  /* without a port */
    struct server_name server;       /* for Kerberos */
    bool may_wait;
    bool asks_identity;  /* set after sasl_handshake_init: send whoAmI after the login */
    bool lacks_who_am_i; /* why it is shut: the server does not implement that request */
    char *user; /* owned, and wiped: with the password behind it; NULL: Kerberos knows us */
    size_t password_len;
    struct sasl_client *client; /* owned; NULL: the login has not begun */
    bool is_last;               /* no token is to follow */
    int32_t last_xid;
    struct identity identity; /* who the server says that we are */
    struct buf in;            /* what has come and is not worked off */
    struct buf held; /* for the reader, once the handshake is open; the caller consumes it */
    struct buf out;  /* for the server; the caller consumes it */
    char *error;     /* owned: why it is shut; NULL: it is not */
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
