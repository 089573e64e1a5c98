/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/member_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

enum { IDLE_SECONDS = 5, PROBE_SECONDS = 1 };

/* Linux has this option since 6.15, and accepts nothing below a second. */
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif
enum { RESEND_MS_MAX = 1000 };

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
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe, sizeof(probe));
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
    /* TCP's exponential back-off would make a blip of 1.5 s a silence of 3 s. */
    int resend_ms = RESEND_MS_MAX;
    setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &resend_ms, sizeof(resend_ms));
}
