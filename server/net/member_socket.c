/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/member_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/tcp_resend.h"

enum { IDLE_SECONDS = 5, PROBE_SECONDS = 1 };

struct member_peer member_socket_peer(int fd)
{
    struct member_peer peer = { .text = "an unknown address" };
    struct sockaddr_storage address = { 0 };
    socklen_t len = sizeof(address);
    if (getpeername(fd, (struct sockaddr *)&address, &len) == 0) {
        peer_address_of(&address, &peer.address);
        peer_address_format(&peer.address, peer.text, sizeof(peer.text));
    }
    return peer;
}

void member_socket_tune(int fd)
{
    int on = 1;
    int idle = IDLE_SECONDS;
    int probe = PROBE_SECONDS;
    unsigned timeout_ms = MEMBER_SOCKET_SILENCE_MS;
    tcp_resend_sooner(fd);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe, sizeof(probe));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
}
