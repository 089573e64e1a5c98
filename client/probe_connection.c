/* SPDX-License-Identifier: Apache-2.0 */
#include "client/probe_connection.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "client/address.h"

/* Parses a numeric "host:port". Returns 0, or an error code of getaddrinfo(3). */
static int parse_address(const char *address, struct addrinfo **out)
{
    char host[ADDRESS_BYTES];
    address_copy_host(address, host, sizeof(host));
    const char *colon = strrchr(address, ':');
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
                                    .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV };
    return getaddrinfo(host, colon + 1, &hints, out);
}

int probe_connection_dial(const char *address, int wait_s)
{
    struct addrinfo *found;
    if (parse_address(address, &found) != 0) {
        return -EINVAL;
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int err = fd < 0 ? -errno : 0;
    const struct timeval limit = { .tv_sec = wait_s };
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0 ||
                    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) != 0 ||
                    connect(fd, found->ai_addr, found->ai_addrlen) != 0)) {
        err = -errno;
        close(fd);
    }
    freeaddrinfo(found);
    return err ? err : fd;
}

int probe_connection_open(struct probe_connection *l, const char *address, int wait_s,
                          const struct connection_plan *plan)
{
    struct connection_plan own = *plan;
    own.skips_login = true;
    int fd = probe_connection_dial(address, wait_s);
    l->fd = fd < 0 ? -1 : fd;
    l->connection = fd < 0 ? NULL : connection_new(fd, &own);
    return fd < 0 ? fd : 0;
}

void probe_connection_close(struct probe_connection *l)
{
    if (l->fd >= 0) {
        connection_free(l->connection);
        close(l->fd);
        l->fd = -1;
    }
}

bool probe_connection_send(struct probe_connection *l, const void *data, size_t len)
{
    const char *at = data;
    while (len > 0) {
        ssize_t taken = connection_send(l->connection, at, len);
        if (taken < 0) {
            return false;
        }
        at += taken;
        len -= (size_t)taken;
    }
    connection_flush(l->connection);
    return true;
}

bool probe_connection_recv(struct probe_connection *l, void *data, size_t len)
{
    char *to = data;
    while (len > 0) {
        ssize_t got = connection_recv(l->connection, to, len, 0);
        if (got <= 0) {
            return false;
        }
        to += got;
        len -= (size_t)got;
    }
    return true;
}
