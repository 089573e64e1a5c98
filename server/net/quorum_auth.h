/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_QUORUM_AUTH_H
#define SERVER_NET_QUORUM_AUTH_H

/*
 * Implements quorum authentication, which is a SASL exchange between two servers at the start of an
 * election or quorum connection.
 *
 * Each packet consists of a magic number, a status and a SASL token. The connecting server sends
 * the first packet, and both servers use status 0 while the exchange continues. The accepting
 * server sends the last packet, with status 1 and the last token on success, or with status -1 on
 * failure.
 *
 * If the first bytes are not the magic number, the peer is not authenticating, and zoo.cfg decides
 * whether the peer is accepted. This module performs no I/O: the connection's code passes in the
 * received bytes and sends the output. Use the module only on the event loop's thread.
 */
#include <stdbool.h>

#include "common/buf.h"
#include "server/core/quorum_config.h"
#include "server/net/loop.h"
#include "server/net/quiet.h"
#include "server/net/sasl_thread.h"

enum { QUORUM_AUTH_MS_MAX = 5000 };

struct ticket_renewer;

/* The settings from zoo.cfg, shared by all connections. */
struct quorum_auth_config {
    struct loop *loop; /* borrowed, as are the other pointers in this struct */
    struct sasl_thread *accepting;
    /* A separate thread for outgoing logins, because they may block on the KDC. */
    struct sasl_thread *connecting;
    const struct sasl_identity *server; /* the credentials that this server accepts from peers */
    /* This server's own credentials, or NULL if it does not log in to its peers. */
    const struct sasl_identity *learner;
    bool is_required;        /* reject peers that do not authenticate */
    struct quiet *told;      /* rate limit for log messages about failed incoming logins */
    struct quiet *told_ours; /* rate limit for log messages about failed outgoing logins */
    /* Owned by the server. NULL unless this server logs in to its peers with Kerberos. */
    struct ticket_renewer *renewer;
};

enum quorum_auth_state { QUORUM_AUTH_DONE, QUORUM_AUTH_IN_PROGRESS, QUORUM_AUTH_REFUSED };

/* The state of the authentication on one connection. A zeroed struct is in the state
 * QUORUM_AUTH_DONE. */
struct quorum_auth {
    enum quorum_auth_state state;
    const struct quorum_auth_config *all;
    /* The active membership. With Kerberos, only principals of the members' hosts may log in. */
    const struct quorum_config *const *config;
    bool is_ours;     /* this server opened the connection */
    const char *peer; /* borrowed; the peer's address, for log messages */
    struct sasl_talk *talk;
    struct loop_timer timer;
    struct buf *out;   /* borrowed; the connection's output buffer */
    const char *error; /* a static message; set when the state is QUORUM_AUTH_REFUSED */
    void (*fn)(void *arg);
    void *arg;
};

/*
 * quorum_auth_accept begins authentication on an incoming connection, and quorum_auth_connect on an
 * outgoing connection. If `all` is NULL, or if there are no credentials for an outgoing connection,
 * the state becomes QUORUM_AUTH_DONE at once. `config` is borrowed.
 *
 * Otherwise the event loop calls fn after a timeout, and each time the SASL thread has processed a
 * token. The state may then have changed, and `out` may have more data to send. quorum_auth_take
 * and quorum_auth_take_end can change the state too, but no function of this header calls fn
 * directly.
 */
void quorum_auth_accept(struct quorum_auth *l, const char *peer,
                        const struct quorum_auth_config *all,
                        const struct quorum_config *const *config, struct buf *out,
                        void (*fn)(void *arg), void *arg);
void quorum_auth_connect(struct quorum_auth *l, const char *peer,
                         const struct quorum_auth_config *all, const char *host, struct buf *out,
                         void (*fn)(void *arg), void *arg);
/* Consumes the next authentication packet from the connection's input, if it is complete. Does
 * nothing once authentication has ended, or while the SASL thread is processing a token. */
void quorum_auth_take(struct quorum_auth *l, struct buf *in);
/* Reports that the peer has closed the connection, so that no more input will arrive. */
void quorum_auth_take_end(struct quorum_auth *l);
/* Cancels the timeout and frees the SASL exchange. It may be called in any state. */
void quorum_auth_end(struct quorum_auth *l);

#endif
