/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_LISTENING_H
#define COMMON_LISTENING_H

/* Opens listening TCP sockets that behave like Java's: the address 0.0.0.0 means all addresses,
 * including the IPv6 addresses if the host supports IPv6. Any thread may use this module. */
#include <sys/socket.h>

/* Opens a listening socket that is non-blocking and close-on-exec. Returns its descriptor, or
 * -errno. A backlog of 0 or less selects the system's maximum. */
int listening_open(const struct sockaddr *address, socklen_t len, int backlog);

#endif
