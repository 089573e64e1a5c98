/* SPDX-License-Identifier: Apache-2.0 */
#include "common/tcp_resend.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <sys/socket.h>

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif

/* These are the least and the most that Linux accepts, and the latter is its default. */
enum { SHORT_INTERVAL_MS = 1000, USUAL_INTERVAL_MS = 120 * 1000 };
enum { USUAL_TIMEOUT_MS = 15 * 60 * 1000 };

static bool set_option(int fd, int option, int value)
{
    return setsockopt(fd, IPPROTO_TCP, option, &value, sizeof(value)) == 0;
}

/* Linear timeouts have no effect under BBR, so the interval is capped too. The cap alone would make
 * TCP give up after 15 seconds, which Linux can count from an earlier blip. */
void tcp_resend_sooner(int fd)
{
    set_option(fd, TCP_THIN_LINEAR_TIMEOUTS, 1);
    if (set_option(fd, TCP_RTO_MAX_MS, SHORT_INTERVAL_MS)) {
        set_option(fd, TCP_USER_TIMEOUT, USUAL_TIMEOUT_MS);
    }
}

void tcp_resend_as_usual(int fd)
{
    if (set_option(fd, TCP_RTO_MAX_MS, USUAL_INTERVAL_MS)) {
        set_option(fd, TCP_USER_TIMEOUT, 0);
    }
}
