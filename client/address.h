/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ADDRESS_H
#define CLIENT_ADDRESS_H

/*
 * Resolves a server's configured name to its current addresses. The functions are thread-safe, but
 * a DNS lookup blocks.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

struct host;

enum { ADDRESS_BYTES = 80 };

struct address {
    char text[ADDRESS_BYTES]; /* "10.0.0.1:2181" or "[fd00::1]:2181" */
    const char *host;         /* borrowed: the configured name, "zk1:2181" */
    /* True if the address was learned from the ensemble's member list, and not given by the
     * user. */
    bool is_learned;
};

/* Resolves the host into an array of addresses. flags is AI_NUMERICHOST or 0. Returns NULL on
 * success, or an error message. The caller frees *out, whose entries borrow host->text. */
const char *address_find(const struct host *host, int flags, struct address **out, size_t *count);
/* Copies the host part of "host:port" to out, without brackets. For example, "zk1:2281" gives
 * "zk1", and both "[::1]:2281" and "::1:2281" give "::1". */
void address_copy_host(const char *host, char *out, size_t size);
/* Formats a socket address as "10.0.0.1:2181" or "[fd00::1]:2181". Returns false if the address
 * cannot be written in that form. */
bool address_print(const struct sockaddr *socket, socklen_t len, char out[ADDRESS_BYTES]);

#endif
