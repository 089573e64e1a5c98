/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_MEMBERS_H
#define SERVER_NET_MEMBERS_H

/*
 * Where the servers of the ensemble listen for one another (core/quorum_config.h), how they speak there, and
 * what this one's zoo.cfg says about its own ports. A name is resolved at each connect (E7, resolver.h).
 * Borrowed by both ports.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/core/quorum_config.h"
#include "server/net/channel.h"
#include "server/net/quorum_auth.h"

struct members {
    int64_t self_sid;
    const struct quorum_config *config; /* that is in force */
    bool listen_on_all;                 /* not only on our own address */
    int connect_timeout_ms;             /* to another server */
    struct channel_options accept;      /* how connections between servers begin */
    struct channel_options dial;
    const struct quorum_auth_config *logins; /* NULL: no SASL */
};

/* Is this a connection of the server that m stands for, or of any of them if it is NULL? Under TLS its certificate
 * must name one of the configured hosts, as they stand there; without it nobody knows. */
bool members_admit(const struct members *members, const struct quorum_server *m,
                   const struct channel *ch);

/* How many listeners we need for a port. */
static inline size_t members_listener_count(const struct members *m,
                                            const struct quorum_server *self)
{
    return m->listen_on_all ? 1 : self->address_count;
}

#endif
