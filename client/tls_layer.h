/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TLS_LAYER_H
#define CLIENT_TLS_LAYER_H

/*
 * TLS between a connection and its socket: what is sent waits until both sides have shaken hands, and a server whose
 * certificate is not believed, or does not name it, gets not a byte. Private to connection.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/security/tls_context.h"

struct tls_layer;
struct security;

/* host: "zk1:2281", which the server's certificate must name, unless s->any_name. s is borrowed for the tls's life, and says
 * whether authorities are asked for revoked certificates: then who reads waits for that, once. */
struct tls_layer *tls_layer_new(int fd, struct tls_context *context, const char *host,
                                const struct security *s);
/* NULL is fine. The socket stays open. */
void tls_layer_free(struct tls_layer *s);

/* Takes all of data, or nothing while there is no room or hands are being shaken. */
bool tls_layer_send(struct tls_layer *s, const void *data, size_t len);
/* Asks the socket once. Returns as recv does, but for 0: nothing for the reader has come, or, if tls_layer_is_ended, nothing
 * more will. *is_drained: the socket had no more. size is at least SECRET_BYTES_MIN. */
enum { SECRET_BYTES_MIN = 1 << 16 };
ssize_t tls_layer_recv(struct tls_layer *s, uint8_t *plain, size_t size, int flags,
                       bool *is_drained);
bool tls_layer_is_ended(const struct tls_layer *s);
/* Whether something waits for room in the socket; more_waits: the caller has what was not taken. */
bool tls_layer_wants_room(const struct tls_layer *s, bool more_waits);
/* What has gone wrong; "": nothing. */
const char *tls_layer_error(const struct tls_layer *s);

#endif
