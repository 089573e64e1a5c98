/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SASL_CLIENT_H
#define COMMON_SECURITY_SASL_CLIENT_H

/*
 * Implements the client's side of a SASL exchange with libsasl2. This module does no I/O: the
 * caller passes in the server's tokens, and sends the client's responses.
 *
 * Call sasl_client_begin, and then sasl_client_take with an empty token, because the client sends
 * the first token. While the result is SASL_LOGIN_GOES_ON, pass the server's next token to
 * sasl_client_take.
 *
 * The mechanism is either DIGEST-MD5 or GSSAPI. DIGEST-MD5 uses a user name and a password. GSSAPI
 * uses the ticket that kerberos_ticket_select has selected for this thread.
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/sasl_library.h"

struct sasl_client_options {
    /* Service and host identify the server. The client and the server must agree on both. */
    const char *service;
    const char *host;
    const char *user; /* the user for DIGEST-MD5, or NULL to use GSSAPI */
    const char *password;
};

struct sasl_client;

/* Begins a SASL exchange. The strings in options are borrowed, and must outlive the client. The
 * caller must have called sasl_library_start. */
struct sasl_client *sasl_client_begin(const struct sasl_client_options *options);
/* Frees the client. c may be NULL. */
void sasl_client_free(struct sasl_client *c);

/* Processes a token from the server, and appends the client's response to answer. Pass an empty
 * token on the first call. *has_answer is set to true if there is a response to send, even an empty
 * one. */
enum sasl_outcome sasl_client_take(struct sasl_client *c, const uint8_t *token, size_t len,
                                   struct buf *answer, bool *has_answer);
/* Returns a message that explains why the SASL exchange failed. */
const char *sasl_client_error(const struct sasl_client *c);

#endif
