/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TLS_LAYER_H
#define CLIENT_TLS_LAYER_H

/*
 * Client-side TLS between a connection and its socket. Output is held until the handshake completes, so no application
 * data reaches a server whose certificate is untrusted or does not match its host name. Private to connection.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/security/tls_context.h"

struct tls_layer;
struct security;

/* host: "zk1:2281", which the server's certificate must match unless s->any_name. s is borrowed. If it enables
 * revocation checking, the reading thread blocks once for the CRL or OCSP request. */
struct tls_layer *tls_layer_new(int fd, struct tls_context *context, const char *host,
                                const struct security *s);
/* NULL is fine. The socket stays open. */
void tls_layer_free(struct tls_layer *s);

/* Accepts all of data, or nothing while the buffer is full or the handshake is in progress. */
bool tls_layer_send(struct tls_layer *s, const void *data, size_t len);
/* Reads the socket once. Returns as recv does, but 0 means no plaintext yet, unless tls_layer_is_ended. *is_drained:
 * the socket had no more. size is at least TLS_LAYER_BYTES_MIN. */
enum { TLS_LAYER_BYTES_MIN = 1 << 16 };
ssize_t tls_layer_recv(struct tls_layer *s, uint8_t *plain, size_t size, int flags,
                       bool *is_drained);
bool tls_layer_is_ended(const struct tls_layer *s);
/* Whether output waits for POLLOUT; more_waits: the caller has data that was not accepted. */
bool tls_layer_wants_room(const struct tls_layer *s, bool more_waits);
/* The error message; "": none. */
const char *tls_layer_error(const struct tls_layer *s);

#endif
