/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/link_timeout.h"

#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/clock.h"
#include "server/net/member_socket.h"

enum { CHECK_EVERY_MS = 500 };

/* An idle link is long silent before it loses a single packet, so several must be lost. */
enum { RETRANSMISSIONS_MIN = 3, PROBES_MIN = 2 };

static bool is_host_gone(int fd)
{
    struct tcp_info info;
    socklen_t size = sizeof(info);
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_last_ack_recv >= MEMBER_SOCKET_SILENCE_MS &&
           (info.tcpi_retransmits >= RETRANSMISSIONS_MIN || info.tcpi_probes >= PROBES_MIN);
}

static void check(void *arg)
{
    struct link_timeout *t = arg;
    if (is_host_gone(t->fd)) {
        shutdown(t->fd, SHUT_RDWR);
    } else {
        loop_timer_set(t->loop, &t->timer, clock_now_ms() + CHECK_EVERY_MS);
    }
}

static void set_kernel_timeout(int fd, int timeout_ms)
{
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
}

void link_timeout_start(struct link_timeout *t, struct loop *loop, int fd)
{
    *t = (struct link_timeout){ .loop = loop, .timer = { .fn = check, .arg = t }, .fd = fd };
    set_kernel_timeout(fd, INT_MAX);
    loop_timer_set(loop, &t->timer, clock_now_ms() + CHECK_EVERY_MS);
}

void link_timeout_stop(struct link_timeout *t)
{
    loop_timer_cancel(t->loop, &t->timer);
    set_kernel_timeout(t->fd, MEMBER_SOCKET_SILENCE_MS);
}
