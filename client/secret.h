/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SECRET_H
#define CLIENT_SECRET_H

/*
 * TLS between a connection and its socket: what is sent waits until both sides have shaken hands, and a server whose
 * certificate is not believed, or does not name it, gets not a byte. Private to connection.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/security/tls_context.h"

struct secret;
struct security;

/* host: "zk1:2281", which the server's certificate must name, unless s->any_name. s is borrowed for the secret's life, and says
 * whether authorities are asked for revoked certificates: then who reads waits for that, once. */
struct secret *secret_new(int fd, struct tls_context *context, const char *host,
                          const struct security *s);
/* NULL is fine. The socket stays open. */
void secret_free(struct secret *s);

/* Takes all of data, or nothing while there is no room or hands are being shaken. */
bool secret_send(struct secret *s, const void *data, size_t len);
/* Asks the socket once. Returns as recv does, but for 0: nothing for the reader has come, or, if secret_is_ended, nothing
 * more will. *is_drained: the socket had no more. size is at least SECRET_BYTES_MIN. */
enum { SECRET_BYTES_MIN = 1 << 16 };
ssize_t secret_recv(struct secret *s, uint8_t *plain, size_t size, int flags, bool *is_drained);
bool secret_is_ended(const struct secret *s);
/* Whether something waits for room in the socket; more_waits: the caller has what was not taken. */
bool secret_wants_room(const struct secret *s, bool more_waits);
/* What has gone wrong; "": nothing. */
const char *secret_error(const struct secret *s);

#endif
