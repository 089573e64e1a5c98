/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_CLIENT_H
#define COMMON_SECURITY_SASL_CLIENT_H

/*
 * A login at a server, by libsasl2: tokens in, tokens out. The client begins.
 *
 *      new --take(nothing)--> GOES_ON --take(token)--> ... --> DONE, or FAILED
 *
 * DIGEST-MD5 with a user and a password, GSSAPI with the ticket of this thread (kerberos_ticket_select).
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/sasl_library.h"

struct sasl_client_options {
    const char *service;  /* of the server; this and the next: what both sides must agree in */
    const char *host;
    const char *user;     /* NULL: GSSAPI */
    const char *password;
};

struct sasl_client;

/* Options are borrowed. sasl_library_start has been called. */
struct sasl_client *sasl_client_begin(const struct sasl_client_options *options);
/* NULL is fine. */
void sasl_client_free(struct sasl_client *c);

/* Takes what the server has said, first of all nothing, and appends the answer. *has_answer: an answer may be empty, which
 * is not the same as none. */
enum sasl_outcome sasl_client_take(struct sasl_client *c, const uint8_t *token, size_t len,
                                   struct buf *answer, bool *has_answer);
/* Why it has failed. */
const char *sasl_client_error(const struct sasl_client *c);

#endif
