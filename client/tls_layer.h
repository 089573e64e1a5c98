/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TLS_LAYER_H
#define CLIENT_TLS_LAYER_H

/*
 * Adds client-side TLS between a connection and its socket. No output is accepted until the
 * handshake completes, so no application data reaches a server whose certificate is untrusted or
 * does not match its host name. Only connection.c uses this module.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/security/tls_context.h"

struct tls_layer;
struct security;

/* Creates the TLS layer for a socket. host is a name such as "zk1:2281", which the server's
 * certificate must match unless s->any_name is set. The settings s are borrowed. If they enable
 * revocation checking, the reading thread blocks once for the CRL or OCSP requests. */
struct tls_layer *tls_layer_new(int fd, struct tls_context *context, const char *host,
                                const struct security *s);
/* Frees the TLS layer, which may be NULL. The socket stays open. */
void tls_layer_free(struct tls_layer *s);

/* Accepts either all of data or none of it, and returns true if it accepted the data. It accepts
 * nothing while the output buffer is full or the handshake is in progress. */
bool tls_layer_send(struct tls_layer *s, const void *data, size_t len);
/* The minimum size of the buffer that is passed to tls_layer_recv. */
enum { TLS_LAYER_BYTES_MIN = 1 << 16 };
/* Reads from the socket once and decrypts the data. Returns what recv(2) would, except that 0 means
 * "no plaintext yet" unless tls_layer_is_ended returns true. Sets *is_drained if the read emptied
 * the socket. size must be at least TLS_LAYER_BYTES_MIN. */
ssize_t tls_layer_recv(struct tls_layer *s, uint8_t *plain, size_t size, int flags,
                       bool *is_drained);
bool tls_layer_is_ended(const struct tls_layer *s);
/* Returns true if output is waiting for the socket to become writable (POLLOUT). The caller passes
 * true for more_waits if it has data that tls_layer_send did not accept. */
bool tls_layer_wants_room(const struct tls_layer *s, bool more_waits);
/* Returns the error message, or "" if there is no error. */
const char *tls_layer_error(const struct tls_layer *s);

#endif
