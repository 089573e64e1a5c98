/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_ELECTION_CONN_H
#define SERVER_NET_ELECTION_CONN_H

/*
 * One socket of the election port (quorum-protocol 2), plain or TLS: the handshake of an incoming one, a SASL login if
 * there is to be one, then messages in both directions, each with its length before it.
 *
 *      accepted: HANDSHAKE --initiator has said who it is--> LOGIN --> OPEN --> CLOSED
 *      dialled:                                                        OPEN --> CLOSED
 *
 * A dialled one is OPEN while it logs in, and counts as one whose output has not left yet.
 *
 * One message at a time is on its way out, so that a newer one can take the place of one that waits.
 * Memory grows with the bytes that arrive, not with the length that was announced. Loop thread only.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"
#include "common/proto/wire.h"
#include "server/net/channel.h"
#include "server/net/loop.h"
#include "server/net/member_socket.h"
#include "server/net/members.h"

enum {
    ELECTION_MESSAGE_BYTES_MAX = 512 * 1024,
    ELECTION_ADDRESS_BYTES_MAX = 2048, /* of the address in a handshake */
};

enum election_conn_state {
    ELECTION_CONN_HANDSHAKE,
    ELECTION_CONN_LOGIN,
    ELECTION_CONN_OPEN,
    ELECTION_CONN_CLOSED
};

struct election_conn {
    struct list link; /* the owner's */
    struct loop *loop;
    struct channel channel;
    struct member_peer peer;
    struct loop_timer timer; /* set during the handshake */
    struct quorum_auth login;
    const struct members *members; /* borrowed */
    char *addresses; /* owned; what it has said in its handshake; NULL: nothing */
    enum election_conn_state state;
    bool is_announcement; /* the owner's: it ends once its handshake has left */
    int64_t sid; /* of the other side, once OPEN */
    struct buf in;
    struct buf out; /* at most one message */
    const struct election_conn_ops *ops;
    void *arg;
};

/* Called from the loop's events only. Each may close any connection, this one too. */
struct election_conn_ops {
    /* A dialled one is under TLS now, and nothing has been sent: its certificate can be looked at. */
    void (*on_secured)(void *arg, struct election_conn *conn);
    /* An incoming one has said who it is; addresses: and where it is reached, as text, or null. */
    void (*on_handshake)(void *arg, struct election_conn *conn, int64_t sid,
                         struct slice addresses);
    void (*on_message)(void *arg, struct election_conn *conn, const uint8_t *body, size_t len);
    /* Nothing is on its way out any more. */
    void (*on_drained)(void *arg, struct election_conn *conn);
    /* The other side, or an error, has ended it; why is static text. It is closed when this returns. */
    void (*on_lost)(void *arg, struct election_conn *conn, const char *why);
};

/* Both take fd, also on failure. members is borrowed. NULL: out of epoll's resources. */
struct election_conn *election_conn_accept(struct loop *loop, int fd,
                                           const struct members *members,
                                           int handshake_timeout_ms,
                                           const struct election_conn_ops *ops, void *arg);
/* Leads to host. Begins with our handshake, after that of TLS. */
struct election_conn *election_conn_dialled(struct loop *loop, int fd, int64_t sid,
                                            const struct members *members,
                                            const char *host, struct slice handshake,
                                            const struct election_conn_ops *ops, void *arg);

static inline bool election_conn_is_drained(const struct election_conn *conn)
{
    return buf_readable(&conn->out) + channel_backlog(&conn->channel) == 0 &&
           conn->login.state != QUORUM_AUTH_IN_PROGRESS;
}
/* NULL: it was not TLS or SASL that ended it. */
static inline const char *election_conn_refusal(const struct election_conn *conn)
{
    const char *error = channel_error(&conn->channel);
    return error ? error : conn->login.error;
}
/* It must be OPEN and drained. */
void election_conn_send(struct election_conn *conn, const void *body, size_t len);
/* Closes the socket; what was given to the kernel still arrives. No op is called any more; the struct stays until
 * election_conn_free. */
void election_conn_close(struct election_conn *conn);
void election_conn_free(struct election_conn *conn);

/* The first of the addresses in a handshake, without brackets; the caller frees *host. False: there is
 * none, or it names no single host; the outputs are then unchanged. */
bool election_address_parse(struct slice addresses, char **host, int *port);

/* What the initiator self sends first. */
void election_handshake_encode(struct buf *out, const struct quorum_server *self);

#endif
