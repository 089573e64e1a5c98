/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ADDRESS_H
#define CLIENT_ADDRESS_H

/*
 * Resolves a server's configured name to its current addresses. Thread-safe; blocks on DNS.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

struct host;

enum { ADDRESS_BYTES = 80 };

struct address {
    char text[ADDRESS_BYTES]; /* "10.0.0.1:2181" or "[fd00::1]:2181" */
    const char *host;         /* borrowed: the configured name, "zk1:2181" */
    bool is_learned;          /* from the ensemble, and not given by the user */
};

/* flags: AI_NUMERICHOST or 0. Returns NULL, or the error. The caller frees *out, which borrows host's text. */
const char *address_find(const struct host *host, int flags, struct address **out, size_t *count);
/* The name or address alone: "zk1" of "zk1:2281", "::1" of "[::1]:2281" and of "::1:2281". */
void address_copy_host(const char *host, char *out, size_t size);
/* Prints a socket's address as above; false: it has none of that kind. */
bool address_print(const struct sockaddr *socket, socklen_t len, char out[ADDRESS_BYTES]);

#endif
