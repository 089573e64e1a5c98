/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_CLIENT_H
#define COMMON_SECURITY_SASL_CLIENT_H

/*
 * The client side of a SASL exchange, on libsasl2. No I/O: tokens in, tokens out. The client sends first.
 *
 *      begin --take(empty)--> GOES_ON --take(token)--> ... --> DONE or FAILED
 *
 * Mechanisms: DIGEST-MD5 with a user and password, or GSSAPI with this thread's ticket (kerberos_ticket_select).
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

/* Consumes the server's token, empty at first, and appends the response. *has_answer distinguishes an empty response
 * from none. */
enum sasl_outcome sasl_client_take(struct sasl_client *c, const uint8_t *token, size_t len,
                                   struct buf *answer, bool *has_answer);
/* Why it has failed. */
const char *sasl_client_error(const struct sasl_client *c);

#endif
