/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_SASL_SERVICE_H
#define SERVER_RUNTIME_SASL_SERVICE_H

/*
 * Provides SASL authentication for the server. The module loads the JAAS file, starts the SASL
 * threads, runs each client's login, and configures authentication between servers
 * (net/quorum_auth.h). Call these functions on the event loop's thread.
 */
#include "server/config/login_sections.h"
#include "server/net/quiet.h"
#include "server/net/quorum_auth.h"
#include "server/net/sasl_thread.h"
#include "server/runtime/base/runtime.h"

/* The server's state for SASL authentication. Before use, the owner of the struct must set rt and
 * zero the other fields. */
struct sasl_service {
    struct runtime *rt;
    bool is_open;                  /* true while the SASL threads are running */
    struct sasl_thread accepting;  /* the thread that handles incoming logins */
    struct sasl_thread connecting; /* the thread that logs in to other servers */
    /* The JAAS sections; clients.service is NULL if clients cannot log in. */
    struct login_sections known;
    /* Logins in progress, oldest first, linked through client_login.by_age. */
    struct list unfinished;
    struct loop_timer timer; /* fires when the oldest unfinished login times out */
    struct quorum_auth_config between;
    struct quiet told[2]; /* rate limits for log messages about failed logins between servers */
};

/* Loads the JAAS file and starts the SASL threads, if zoo.cfg names a JAAS file. Returns 0, or
 * -errno after logging an error. */
int sasl_service_start(struct sasl_service *s);
/* Stops the SASL threads. The caller must have closed all connections. */
void sasl_service_stop(struct sasl_service *s);
/* Handles a SASL request from a client. The result is passed to peer_step as the event
 * PEER_CLIENT_SASL. */
void sasl_service_on_token(struct sasl_service *s, struct client *c, int32_t xid, struct wire *w);
/* Frees the login state of a client whose connection has closed. */
void sasl_service_on_close(struct client *c);

#endif
