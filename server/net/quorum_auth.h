/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_QUORUM_AUTH_H
#define SERVER_NET_QUORUM_AUTH_H

/*
 * Quorum authentication: a SASL exchange between two servers at the start of an election or quorum connection.
 *
 *      connecting server   magic, status 0, token  -->
 *                                                  <--  magic, status 0, token      accepting server
 *                          ...
 *                                                  <--  magic, status 1 (success) and last token; or status -1
 *
 * If the first bytes lack the magic, the peer does not authenticate, and zoo.cfg decides whether it is accepted. No I/O:
 * the connection feeds it input and sends its output. Event loop thread only.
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
    struct loop *loop; /* borrowed, as all of these */
    struct sasl_thread *accepting;
    struct sasl_thread *connecting;      /* one of its own: it waits for the KDC */
    const struct sasl_identity *server;  /* the accepted credentials */
    const struct sasl_identity *learner; /* this server's credentials; NULL: it does not log in */
    bool is_required;                    /* reject peers that do not authenticate */
    struct quiet *told;                  /* rate limit for logging peers' failures */
    struct quiet *told_ours;             /* the same for failed outgoing logins */
    struct ticket_renewer *renewer; /* owned by the server; NULL: the learner has no Kerberos */
};

enum quorum_auth_state { QUORUM_AUTH_DONE, QUORUM_AUTH_IN_PROGRESS, QUORUM_AUTH_REFUSED };

/* A zeroed struct is in the state DONE. */
struct quorum_auth {
    enum quorum_auth_state state;
    const struct quorum_auth_config *all;
    const struct quorum_config *const *config; /* in force: its hosts may log in by Kerberos */
    bool is_ours;                              /* this server connected */
    const char *peer;                          /* borrowed; its address, for log messages */
    struct sasl_talk *talk;
    struct loop_timer timer;
    struct buf *out;   /* borrowed; of the connection */
    const char *error; /* static text, once REFUSED */
    void (*fn)(void *arg);
    void *arg;
};

/* The state is DONE at once if all is NULL or no login is configured. Otherwise the event loop calls fn, never from
 * within these functions, when the state changes or out has more data. config is borrowed. */
void quorum_auth_accept(struct quorum_auth *l, const char *peer,
                        const struct quorum_auth_config *all,
                        const struct quorum_config *const *config, struct buf *out,
                        void (*fn)(void *arg), void *arg);
void quorum_auth_connect(struct quorum_auth *l, const char *peer,
                         const struct quorum_auth_config *all, const char *host, struct buf *out,
                         void (*fn)(void *arg), void *arg);
/* Consumes the bytes of the exchange from the input. */
void quorum_auth_take(struct quorum_auth *l, struct buf *in);
/* Nothing more will come in. */
void quorum_auth_take_end(struct quorum_auth *l);
/* In any state. */
void quorum_auth_end(struct quorum_auth *l);

#endif
