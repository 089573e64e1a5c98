/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_ELECTION_PORT_H
#define SERVER_NET_ELECTION_PORT_H

/*
 * START HERE for the election port: one connection to each other server, and votes over it
 * (quorum-protocol 2). Both sides dial; the connection that stays is the one that the server with the
 * higher sid has dialled:
 *
 *      a lower one dials us    its socket is closed, and we dial back
 *      a higher one dials us   its connection takes the place of an older one
 *      we dial a higher one    handshake, close, and wait until it dials back
 *      we dial a lower one     handshake, and the connection stays
 *
 * To each server one message waits at most; a newer one takes its place. A connection that comes up with
 * nothing to send repeats the last message. Nothing is dialled unless there is something to say. A server
 * that is not a member may be a guest, with a connection like a member's: it is about to join, or has
 * been removed. Loop thread only.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "server/net/dialer.h"
#include "server/net/election_conn.h"
#include "server/net/members.h"
#include "server/net/patient_listener.h"
#include "server/net/quiet.h"

struct election_peer;

struct election_port_ops {
    /* One message; bytes are valid for the call. */
    void (*on_message)(void *arg, int64_t sid, const uint8_t *body, size_t len);
    /* One with a higher sid has dialled us, and is missing until its name has been resolved. */
    void (*on_missing)(void *arg, int64_t sid, bool is_missing);
};

struct election_port {
    struct loop *loop;                  /* borrowed */
    struct resolver *resolver;          /* borrowed */
    const struct members *members;      /* borrowed */
    struct quorum_config *own_config;   /* owned reference; where self is from */
    const struct quorum_server *self;   /* NULL: not set yet */
    struct patient_listener *listeners; /* one for each address of ours */
    size_t listener_count;
    struct election_peer *peers[3 * QUORUM_SERVERS_MAX]; /* in no order; owned */
    int peer_count;
    struct list strangers;       /* struct election_conn.link: before their handshake */
    int stranger_count;
    struct list announcements;   /* likewise: our dials to higher ones, until our handshake has left */
    struct list closed; /* struct election_conn.link: to be freed at the end of the turn */
    struct buf handshake;
    struct quiet refused;
    const struct election_port_ops *ops;
    void *arg;
};

/* Listens once there are members. */
void election_port_open(struct election_port *port, struct loop *loop, struct resolver *resolver,
                        const struct members *members, const struct election_port_ops *ops,
                        void *arg);
void election_port_close(struct election_port *port);
/* Listens where c says, unless this server listens already. One that has been removed is only in its own file. */
void election_port_listen_first(struct election_port *port, struct quorum_config *c);
/* Now, and when they change: votes go to the members of both, and this server listens where the active one
 * says. last_seen may be the same. Both are referenced. */
void election_port_set_members(struct election_port *port, struct quorum_config *active,
                               struct quorum_config *last_seen);

/* An unknown sid is ignored. */
void election_port_send(struct election_port *port, int64_t sid, struct slice message);
/* Is there a connection with it? */
bool election_port_is_connected(struct election_port *port, int64_t sid);
/* For people: the voters that there is no connection with, and why. `server.2 at zk2:3888 (Connection refused)', with
 * commas between them. */
void election_port_print_missing(const struct election_port *port, struct buf *out);
/* To be called once a turn from the loop's prepare hook. */
void election_port_turn(struct election_port *port);

#endif
