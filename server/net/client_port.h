/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_CLIENT_PORT_H
#define SERVER_NET_CLIENT_PORT_H

/*
 * START HERE for the client side of the network: the client port, that is, the listeners, all
 * connections that came through them, and the limits on their number, which count both entrances together. What the connections say goes
 * to the ops of client_conn.h. Loop thread only.
 *
 *      listeners -accept--> limits --> client_conn --frames--> ops        (server.c, which feeds the core)
 *                                        ^   |
 *            core's output, flushed -----+   +--closed--> client_port_turn --> ops.on_close
 */
#include <stdbool.h>
#include <stdint.h>

#include "server/core/quorum_config.h"
#include "server/net/address_table.h"
#include "server/net/client_conn.h"
#include "server/net/listener.h"
#include "server/net/quiet.h"

struct client_entrance_options {
    bool is_wanted;
    struct listener_options listen;
    struct channel_options channel;
};

/* With more unsent output, a client is not read from. */
enum { CLIENT_PORT_PAUSE_BYTES = 1024 * 1024 };

struct client_port_options {
    struct client_entrance_options entrances[CLIENT_ENTRANCES];
    int cnxns_per_address_max; /* 0: no limit */
    int cnxns_max;             /* 0: no limit */
    bool keepalive;
    int32_t frame_bytes_max; /* jute.maxbuffer */
    int sessionless_timeout_ms;
    uint64_t seed; /* of hash tables */
};

struct client_entrance {
    struct client_port *port;
    bool is_open;
    struct listener listener;
    struct channel_options channel;
};

struct client_port {
    struct client_entrance entrances[CLIENT_ENTRANCES];
    struct client_conn_env conns;
    struct address_table addresses;
    int cnxns_per_address_max;
    int cnxns_max;
    int fds_max;            /* open in this process: what is left is not for clients */
    bool keepalive;
    int count;              /* connections, until on_close was called */
    int64_t rejected;       /* over a limit, since the start */
    struct quiet rejections;
};

/* Listens and accepts from now on; the struct stays where it is. 0, or -errno after an ERROR line. */
int client_port_open(struct client_port *port, struct loop *loop,
                     const struct client_port_options *options, const struct client_conn_ops *ops,
                     void *arg);

/* The port that is bound; -1: that entrance is not open. */
int client_port_number(const struct client_port *port, enum client_entrance_kind kind);
/* That entrance is at another address from now on, or closed if options is NULL; who is connected stays. 0, or -errno
 * after an ERROR line: it goes on at the old port, if the new one is another. */
int client_port_move(struct client_port *port, struct loop *loop, enum client_entrance_kind kind,
                     const struct listener_options *options);

/* A client that did not come through a listener; the address counts as its own. Takes fd. */
void client_port_take(struct client_port *port, int fd, const struct sockaddr_storage *address);

/* To be called once a turn from the loop's prepare hook, before the core's output is flushed:
 * delivers what resumed connections have buffered and reports those that are closed. */
void client_port_turn(struct client_port *port);
/* After the flush: whether the loop must not wait. */
bool client_port_is_busy(const struct client_port *port);

/* Stops listening, sends what the kernel takes at once of every output, closes all connections
 * and reports them. */
void client_port_close(struct client_port *port);

#endif
