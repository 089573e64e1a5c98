/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_NET_FREE_PORT_H
#define TESTS_UNIT_NET_FREE_PORT_H

#include <netinet/in.h>
#include <stdbool.h>
#include <unistd.h>

#include "common/assert.h"

/* An unused loopback port, never the same one twice. */
static inline int free_port(void)
{
    static bool is_taken[UINT16_MAX + 1];
    int port;
    do {
        struct sockaddr_in in4 = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
        socklen_t len = sizeof(in4);
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        zk_assert(bind(fd, (struct sockaddr *)&in4, sizeof(in4)) == 0);
        zk_assert(getsockname(fd, (struct sockaddr *)&in4, &len) == 0);
        close(fd);
        port = ntohs(in4.sin_port);
    } while (is_taken[port]);
    is_taken[port] = true;
    return port;
}

#endif
