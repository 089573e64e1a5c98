/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_MEMBER_SOCKET_H
#define SERVER_NET_MEMBER_SOCKET_H

#include "server/net/peer_address.h"

enum { MEMBER_SOCKET_SILENCE_MS = 5000 };

/* Options of a socket between two servers: no delay, early retransmission, and an end within seconds
 * when the other host is gone without a word. Without that, TCP would try for a quarter of an hour, and for
 * up to two minutes after a network came back. None of them is worth refusing a connection for. */
void member_socket_tune(int fd);

/* The remote host:port, for log messages. It is unavailable after a reset, so get it when the connection begins. */
struct member_peer {
    char text[80];
    struct peer_address address;
};

struct member_peer member_socket_peer(int fd);

#endif
