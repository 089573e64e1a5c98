/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ADDRESS_H
#define CLIENT_ADDRESS_H

/* From a server's name, as the user has written it, to the addresses that it has now. Any thread; waits for the name
 * server. */
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

struct host;

enum { ADDRESS_BYTES = 80 };

struct address {
    char text[ADDRESS_BYTES]; /* "10.0.0.1:2181", as libzookeeper takes it */
    const char *host;         /* borrowed: what the user calls it, "zk1:2181" */
};

/* flags: AI_NUMERICHOST, or 0. Gives the addresses, which the caller frees and which borrow host's text, and returns NULL; or
 * returns why there are none. */
const char *address_find(const struct host *host, int flags, struct address **out, size_t *count);
/* The name or address alone: "zk1" of "zk1:2281", "::1" of "[::1]:2281" and of "::1:2281". */
void address_copy_host(const char *host, char *out, size_t size);
/* Prints a socket's address as above; false: it has none of that kind. */
bool address_print(const struct sockaddr *socket, socklen_t len, char out[ADDRESS_BYTES]);

#endif
