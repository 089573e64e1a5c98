/* SPDX-License-Identifier: Apache-2.0 */
#include "client/address.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "common/hosts.h"
#include "common/xalloc.h"

void address_copy_host(const char *host, char *out, size_t size)
{
    const char *colon = strrchr(host, ':');
    bool is_bracketed = host[0] == '[';
    size_t len = colon ? (size_t)(colon - host) : strlen(host);
    snprintf(out, size, "%.*s", (int)(is_bracketed ? len - 2 : len), host + is_bracketed);
}

bool address_print(const struct sockaddr *socket, socklen_t len, char out[ADDRESS_BYTES])
{
    char name[ADDRESS_BYTES];
    char port[8];
    bool is_ipv6 = socket->sa_family == AF_INET6;
    return getnameinfo(socket, len, name, sizeof(name), port, sizeof(port),
                       NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
           snprintf(out, ADDRESS_BYTES, is_ipv6 ? "[%s]:%s" : "%s:%s", name, port) < ADDRESS_BYTES;
}

const char *address_find(const struct host *host, int flags, struct address **out, size_t *count)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = flags };
    struct addrinfo *all;
    int err = getaddrinfo(host->name, host->port, &hints, &all);
    if (err != 0) {
        return gai_strerror(err);
    }
    size_t room = 0;
    for (const struct addrinfo *a = all; a; a = a->ai_next) {
        room++;
    }
    *out = xcalloc(room, sizeof(**out));
    *count = 0;
    for (const struct addrinfo *a = all; a; a = a->ai_next) {
        struct address *address = &(*out)[*count];
        if (address_print(a->ai_addr, a->ai_addrlen, address->text)) {
            address->host = host->text;
            (*count)++;
        }
    }
    freeaddrinfo(all);
    return NULL;
}
