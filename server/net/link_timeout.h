/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_LINK_TIMEOUT_H
#define SERVER_NET_LINK_TIMEOUT_H

/*
 * Ends a connection between members once the other host has not answered for about six seconds.
 *
 * TCP_USER_TIMEOUT (member_socket.h) cannot do that for a link that must survive blips. Linux often
 * keeps counting from the first retransmission of an earlier blip, however long ago that was, and
 * then ends the connection at the first retransmission of the next one. So this module suspends the
 * kernel's timeout, and measures the silence itself. Loop thread only.
 */
#include "server/net/loop.h"

struct link_timeout {
    struct loop *loop;
    struct loop_timer timer;
    int fd;
};

/* fd is a socket that member_socket_tune has set up. When the time is over, it is shut down, so its
 * owner reads the end of the input. */
void link_timeout_start(struct link_timeout *t, struct loop *loop, int fd);
/* Call it before closing the socket. The kernel's timeout then limits what is still being sent. */
void link_timeout_stop(struct link_timeout *t);

#endif
