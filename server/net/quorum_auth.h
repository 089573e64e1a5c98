/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_QUORUM_AUTH_H
#define SERVER_NET_QUORUM_AUTH_H

/*
 * SASL between two servers, in the midst of one of their connections and before anything that counts:
 *
 *      who has dialled   magic, status 0, token  -->
 *                                                <--  magic, status 0, token      who has accepted
 *                        ...
 *                                                <--  magic, status 1, last token: let in; or status -1
 *
 * Who has accepted looks at the first bytes: without the magic the other side does not log in. Whether that is enough,
 * zoo.cfg says. Part of its connection, which gives it what comes in, and sends what it puts out. Loop thread only.
 */
#include <stdbool.h>

#include "common/buf.h"
#include "server/core/quorum_config.h"
#include "server/net/loop.h"
#include "server/net/quiet.h"
#include "server/net/sasl_thread.h"

enum { QUORUM_AUTH_MS_MAX = 5000 };

struct ticket_renewer;

/* What zoo.cfg says of it, for all connections. */
struct quorum_auth_config {
    struct loop *loop; /* borrowed, as all of these */
    struct sasl_thread *accepting;
    struct sasl_thread *connecting;      /* one of its own: it waits for the KDC */
    const struct sasl_identity *server;  /* who may log in here */
    const struct sasl_identity *learner; /* who we are there; NULL: nobody, we do not log in */
    bool is_required;                    /* who does not log in here, or fails, is not heard */
    struct quiet *told;                  /* of those who fail here; theirs is a try a moment */
    struct quiet *told_ours;             /* of our own failures */
    struct ticket_renewer *renewer; /* owned by the server; NULL: the learner has no Kerberos */
};

enum quorum_auth_state { QUORUM_AUTH_DONE, QUORUM_AUTH_IN_PROGRESS, QUORUM_AUTH_REFUSED };

/* Zeros are one that is over. */
struct quorum_auth {
    enum quorum_auth_state state;
    const struct quorum_auth_config *all;
    const struct quorum_config *const *config; /* in force: its hosts may log in by Kerberos */
    bool is_ours;                              /* we have dialled */
    struct sasl_talk *talk;
    struct loop_timer timer;
    struct buf *out;   /* borrowed; of the connection */
    const char *error; /* static text, once REFUSED */
    void (*fn)(void *arg);
    void *arg;
};

/* The state may be OVER at once: all is NULL, or we do not log in. Otherwise fn is called from the loop, and not from a
 * function here, when the state has changed or there is more in out. config: borrowed with what it points to. */
void quorum_auth_accept(struct quorum_auth *l, const struct quorum_auth_config *all,
                        const struct quorum_config *const *config, struct buf *out,
                        void (*fn)(void *arg), void *arg);
void quorum_auth_connect(struct quorum_auth *l, const struct quorum_auth_config *all,
                         const char *host, struct buf *out, void (*fn)(void *arg), void *arg);
/* Takes what belongs to it from the bytes that have come in. */
void quorum_auth_take(struct quorum_auth *l, struct buf *in);
/* Nothing more will come in. */
void quorum_auth_take_end(struct quorum_auth *l);
/* In any state. */
void quorum_auth_end(struct quorum_auth *l);

#endif
