/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_SASL_SERVICE_H
#define SERVER_RUNTIME_SASL_SERVICE_H

/*
 * SASL authentication. Loads the JAAS file, starts the SASL threads, runs each client's login, and configures quorum
 * authentication (net/quorum_auth.h). Loop thread.
 */
#include "server/config/login_sections.h"
#include "server/net/quiet.h"
#include "server/net/quorum_auth.h"
#include "server/net/sasl_thread.h"
#include "server/runtime/base/runtime.h"

/* The owner sets rt, and zeroes the rest. */
struct sasl_service {
    struct runtime *rt;
    bool is_open;                  /* the threads are running */
    struct sasl_thread accepting;  /* incoming logins */
    struct sasl_thread connecting; /* logins at other servers */
    struct login_sections known;   /* clients.service is NULL if clients cannot log in */
    struct list unfinished;        /* struct client_login.by_age, oldest first */
    struct loop_timer timer;       /* timeout of the oldest */
    struct quorum_auth_config between;
    struct quiet told[2]; /* its log rate limits */
};

/* Does nothing unless zoo.cfg names a JAAS file. 0, or -errno after logging an error. */
int sasl_service_start(struct sasl_service *s);
/* All connections must be closed. */
void sasl_service_stop(struct sasl_service *s);
/* A client's SASL request. The core receives the result as PEER_CLIENT_SASL. */
void sasl_service_on_token(struct sasl_service *s, struct client *c, int32_t xid, struct wire *w);
/* The client's connection has closed. */
void sasl_service_on_close(struct client *c);

#endif
