/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_LOGIN_H
#define SERVER_NET_SASL_LOGIN_H

/*
 * Implements the server's side of one SASL login. The module passes the client's tokens to
 * libsasl2, which implements the mechanisms, and returns the tokens to send back.
 *
 * Each call of sasl_login_take has one of three outcomes. After SASL_LOGIN_GOES_ON, send the reply
 * and pass in the client's next token. After SASL_LOGIN_DONE, send the reply if there is one, and
 * get the client's name from sasl_login_name. After SASL_LOGIN_FAILED, sasl_login_error gives the
 * reason.
 *
 * A call may block on the disk or on DNS, because Kerberos reads its files and looks up the local
 * host. Logins therefore run on a separate thread (server/net/sasl_thread.h).
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/sasl_library.h"
#include "server/net/sasl_identity.h"

struct sasl_login;

/* Initialises libsasl2. Call this before the first login; further calls are harmless. Returns 0, or
 * logs an error and returns -EINVAL. */
int sasl_login_start_library(void);
/* Returns true if libsasl2 has the plugin for the identity's mechanism. Otherwise logs an error
 * that names the package to install. */
bool sasl_login_is_possible(const struct sasl_identity *identity);

/* Creates the state for a login of a client or peer to this server. The identity is borrowed. */
struct sasl_login *sasl_login_new(const struct sasl_identity *identity);
/* Frees the login. Accepts NULL. */
void sasl_login_free(struct sasl_login *l);

/* Processes a token from the client, and appends the reply token to answer. Sets *has_answer if a
 * reply must be sent, because an empty reply is not the same as no reply. */
enum sasl_outcome sasl_login_take(struct sasl_login *l, const uint8_t *token, size_t len,
                                  struct buf *answer, bool *has_answer);

/* Returns the authenticated name, in the form that ACLs use. It is valid after SASL_LOGIN_DONE. */
const char *sasl_login_name(const struct sasl_login *l);
/* Returns a message that says why the login failed. For an unknown user or a wrong password, it
 * includes the user name that the client claimed. */
const char *sasl_login_error(const struct sasl_login *l);

#endif
