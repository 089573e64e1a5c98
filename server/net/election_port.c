/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/election_port.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/net/eager_dialer.h"
#include "server/net/member_socket.h"
#include "server/net/seeker.h"

enum {
    HANDSHAKE_TIMEOUT_MS = 5000,
    /* A name may stand for another address by now: what does not answer is looked up again. A SYN
     * that was lost would be sent again no earlier. */
    DIAL_TIMEOUT_MS_MAX = 1000,
    REDIAL_MS = 250,
    LISTEN_MS = 20,        /* what it takes to look up our own name */
    REDIAL_FOR_MS = 10000, /* longer than an election waits until it repeats a message */
    DIAL_BACK_MS = 300,    /* how long a higher one has for it before we dial again */
    STRANGERS_MAX = 64,
};

/* A member; or a guest. Either may tell us where it is reached, as its own file is the first to know when it moves. */
struct election_peer {
    struct election_port *port;
    int64_t sid;
    struct quorum_config *config;       /* owned reference; NULL: a guest */
    const struct quorum_server *member; /* in it */
    struct quorum_address told;       /* host owned; NULL: it has named none that we do not have */
    struct quorum_address *addresses; /* where it is dialled; owned, the hosts are borrowed */
    size_t address_count;             /* 0: a guest that has not said where it is */
    struct election_conn *conn; /* NULL: none */
    struct eager_dialer dialer;
    struct seeker seeker;       /* busy while it is missing */
    struct loop_timer redial;   /* after a dial that failed */
    int64_t redial_until_ms;    /* as long as somebody looks for a leader */
    int64_t dial_back_until_ms; /* it knows that we want it to dial */
    const char *trouble;        /* static text: why there is no connection, if there is none */
    struct peer_address source; /* of its last connection to us; empty: none */
    struct buf waiting;         /* a message that was not sent yet; empty: none */
    struct buf last;            /* that was sent, or given to a connection */
};

static struct election_peer *find_peer(struct election_port *port, int64_t sid)
{
    for (int i = 0; i < port->peer_count; i++) {
        if (port->peers[i]->sid == sid) {
            return port->peers[i];
        }
    }
    return NULL;
}

static void retire(struct election_port *port, struct election_conn *conn)
{
    election_conn_close(conn);
    list_remove(&conn->link);
    list_push_back(&port->closed, &conn->link);
}

static void drop_conn(struct election_peer *peer)
{
    if (peer->conn) {
        retire(peer->port, peer->conn);
        peer->conn = NULL;
    }
}

/* ---- sending ----------------------------------------------------------------------------------------- */

static void set_message(struct buf *b, const void *bytes, size_t len)
{
    buf_reset(b);
    buf_append(b, bytes, len);
}

static bool is_listening(const struct election_port *port)
{
    for (size_t i = 0; i < port->listener_count; i++) {
        if (port->listeners[i].is_listening) {
            return true;
        }
    }
    return false;
}

static void dial_later(struct election_peer *peer, int delay_ms)
{
    int64_t again_ms = clock_now_ms() + delay_ms;
    if (again_ms < peer->redial_until_ms) {
        loop_timer_set(peer->port->loop, &peer->redial, again_ms);
    }
}

/* Who cannot be reached must not be heard either: the others would elect it. */
static void dial(struct election_peer *peer)
{
    if (peer->dialer.is_busy || clock_now_ms() < peer->dial_back_until_ms) {
        return;
    }
    if (!is_listening(peer->port)) {
        dial_later(peer, LISTEN_MS);
        return;
    }
    if (peer->address_count == 0) {
        return;
    }
    int timeout_ms = peer->port->members->connect_timeout_ms;
    eager_dialer_start(&peer->dialer, peer->addresses, peer->address_count, MEMBER_ELECTION_PORT,
                       timeout_ms < DIAL_TIMEOUT_MS_MAX ? timeout_ms : DIAL_TIMEOUT_MS_MAX);
}

static void dial_again(void *arg)
{
    struct election_peer *peer = arg;
    if (!peer->conn) {
        dial(peer);
    }
}

static void send_waiting(struct election_peer *peer)
{
    struct buf *waiting = &peer->waiting;
    if (!peer->conn) {
        dial(peer);
    } else if (buf_readable(waiting) > 0 && election_conn_is_drained(peer->conn)) {
        election_conn_send(peer->conn, buf_head(waiting), buf_readable(waiting));
        set_message(&peer->last, buf_head(waiting), buf_readable(waiting));
        buf_reset(waiting);
    }
}

void election_port_send(struct election_port *port, int64_t sid, struct slice message)
{
    struct election_peer *peer = find_peer(port, sid);
    if (peer) {
        set_message(&peer->waiting, message.data, slice_size(message));
        peer->redial_until_ms = clock_now_ms() + REDIAL_FOR_MS;
        send_waiting(peer);
    }
}

/* A new connection that has nothing to say repeats what was said last: the other side may have missed
 * it when the old connection broke. */
static void take_conn(struct election_peer *peer, struct election_conn *conn)
{
    drop_conn(peer);
    eager_dialer_cancel(&peer->dialer);
    peer->conn = conn;
    peer->dial_back_until_ms = 0;
    if (buf_readable(&peer->waiting) == 0) {
        set_message(&peer->waiting, buf_head(&peer->last), buf_readable(&peer->last));
    }
    send_waiting(peer);
}

bool election_port_is_connected(struct election_port *port, int64_t sid)
{
    const struct election_peer *peer = find_peer(port, sid);
    return peer && peer->conn;
}

void election_port_print_missing(const struct election_port *port, struct buf *out)
{
    for (int i = 0; i < port->peer_count; i++) {
        const struct election_peer *peer = port->peers[i];
        if (peer->member && !peer->member->is_observer && !peer->conn) {
            const struct quorum_address *at = &peer->member->addresses[0];
            buf_printf(out, "%sserver.%" PRId64 " at %s:%d (%s)", buf_readable(out) > 0 ? ", " : "",
                       peer->sid, at->host, at->election_port, peer->trouble);
        }
    }
    for (size_t i = 0; i < port->listener_count && buf_readable(out) > 0; i++) {
        if (port->listeners[i].is_name_loopback) {
            buf_printf(out,
                       "; this server's name %s is a loopback address here, which other hosts "
                       "cannot reach: correct /etc/hosts, or set quorumListenOnAllIPs=true",
                       port->listeners[i].host);
        }
    }
}

/* ---- who is known -------------------------------------------------------------------------------------- */

static void on_dialled(void *arg, int fd, const char *host, const char *error);

static void on_found(void *arg)
{
    struct election_peer *peer = arg;
    peer->port->ops->on_missing(peer->port->arg, peer->sid, false);
}

/* It has found us, but can we find it, by the names that we have? Apache's servers speak before their own names are
 * known. If it comes from a new address, the last one of its name is of no use. */
static void seek(struct election_peer *peer, const struct peer_address *source)
{
    bool has_moved = peer->source.host[0] != '\0' && strcmp(peer->source.host, source->host) != 0;
    peer->source = *source;
    const struct quorum_server *member = peer->member;
    size_t count = member ? member->address_count : peer->address_count;
    if (count > 0 && !peer->seeker.is_busy) {
        peer->port->ops->on_missing(peer->port->arg, peer->sid, true);
        seeker_start(&peer->seeker, member ? member->addresses : peer->addresses, count, has_moved);
    }
}

static struct election_peer *add_peer(struct election_port *port, int64_t sid)
{
    struct election_peer *peer = xcalloc(1, sizeof(*peer));
    peer->port = port;
    peer->sid = sid;
    peer->trouble = "no answer yet";
    eager_dialer_init(&peer->dialer, port->loop, port->resolver, on_dialled, peer);
    seeker_init(&peer->seeker, port->loop, port->resolver, on_found, peer);
    peer->redial = (struct loop_timer){ .fn = dial_again, .arg = peer };
    port->peers[port->peer_count++] = peer;
    return peer;
}

static void hang_up(struct election_peer *peer)
{
    drop_conn(peer);
    eager_dialer_cancel(&peer->dialer);
    seeker_cancel(&peer->seeker);
    loop_timer_cancel(peer->port->loop, &peer->redial);
    peer->dial_back_until_ms = 0;
}

static bool has_address(const struct quorum_server *member, const struct quorum_address *a)
{
    for (size_t i = 0; member && i < member->address_count; i++) {
        const struct quorum_address *known = &member->addresses[i];
        if (strcmp(known->host, a->host) == 0 && known->election_port == a->election_port) {
            return true;
        }
    }
    return false;
}

/* Whoever is on its way to one of the old ones turns back. */
static void gather_addresses(struct election_peer *peer)
{
    size_t count = peer->member ? peer->member->address_count : 0;
    eager_dialer_cancel(&peer->dialer);
    seeker_cancel(&peer->seeker);
    peer->addresses = xrealloc(peer->addresses, (count + 1) * sizeof(*peer->addresses));
    if (count > 0) {
        memcpy(peer->addresses, peer->member->addresses, count * sizeof(*peer->addresses));
    }
    if (peer->told.host && !has_address(peer->member, &peer->told)) {
        peer->addresses[count++] = peer->told;
    }
    peer->address_count = count;
}

static void remove_peer(struct election_peer *peer)
{
    struct election_port *port = peer->port;
    int i = 0;
    while (port->peers[i] != peer) {
        i++;
    }
    port->peers[i] = port->peers[--port->peer_count];
    hang_up(peer);
    quorum_config_unref(peer->config);
    free(peer->told.host);
    free(peer->addresses);
    eager_dialer_fini(&peer->dialer);
    buf_fini(&peer->waiting);
    buf_fini(&peer->last);
    free(peer);
}

static bool is_same(const struct quorum_address *a, const struct quorum_address *b)
{
    return a->election_port == b->election_port && a->host && b->host &&
           strcmp(a->host, b->host) == 0;
}

/* It says in its handshake where it is. */
static void learn_address(struct election_peer *peer, struct slice text)
{
    struct quorum_address told = { NULL, 0, 0 };
    if (!election_address_parse(text, &told.host, &told.election_port) ||
        has_address(peer->member, &told) || is_same(&told, &peer->told)) {
        free(told.host);
        return;
    }
    if (peer->member) {
        log_info("net", "server.%" PRId64 " says that it is at %s:%d", peer->sid, told.host,
                 told.election_port);
    }
    char *old_host = peer->told.host;
    peer->told = told;
    gather_addresses(peer);
    free(old_host);
}

/* A server that wants to join is in nobody's configuration yet, but in its own. NULL: it cannot be one. */
static struct election_peer *welcome(struct election_port *port, int64_t sid,
                                     struct slice addresses)
{
    struct election_peer *peer = find_peer(port, sid);
    if (!peer && sid >= 0 && sid != port->members->self_sid &&
        port->peer_count < QUORUM_SERVERS_MAX) {
        peer = add_peer(port, sid);
        log_info("net", "server.%" PRId64 ", which is not in the configuration, comes to vote", sid);
    }
    if (peer) {
        learn_address(peer, addresses);
    }
    return peer;
}

/* ---- what the connections say --------------------------------------------------------------------------- */

static void refuse(struct election_port *port, struct election_conn *conn, int64_t sid,
                   const char *why)
{
    struct election_peer *peer = find_peer(port, sid);
    if (peer) {
        peer->trouble = why;
    }
    if (quiet_may_tell(&port->refused, clock_now_ms())) {
        log_warn("net", "refusing an election connection with %s: server.%" PRId64 " %s",
                 conn->peer.text, sid, why);
    }
    retire(port, conn);
}

/* Of a guest no host is configured: that its certificate is trusted must do. */
static bool admits(const struct election_port *port, const struct election_peer *peer,
                   const struct election_conn *conn)
{
    return !peer->member || members_admit(port->members, peer->member, &conn->channel);
}

static const char wrong_name[] = "presents a certificate that does not name its host";

/* Nothing of ours has been sent yet. */
static void on_secured(void *arg, struct election_conn *conn)
{
    struct election_port *port = arg;
    struct election_peer *peer = find_peer(port, conn->sid);
    if (!peer || !admits(port, peer, conn)) {
        if (peer && peer->conn == conn) {
            peer->conn = NULL;
        }
        refuse(port, conn, conn->sid, wrong_name);
    }
}

static void on_handshake(void *arg, struct election_conn *conn, int64_t sid,
                         struct slice addresses)
{
    struct election_port *port = arg;
    port->stranger_count--;
    list_remove(&conn->link);
    struct election_peer *peer = welcome(port, sid, addresses);
    if (!peer) {
        refuse(port, conn, sid,
               sid == port->members->self_sid
                   ? "has this server's id; two servers have the same myid"
                   : "is not a member, and too many non-members are connected");
    } else if (!admits(port, peer, conn)) {
        refuse(port, conn, sid, wrong_name);
    } else if (sid > port->members->self_sid) {
        take_conn(peer, conn);
        seek(peer, &conn->peer.address);
    } else {
        /* It has no connection to us, or it would not have dialled. */
        retire(port, conn);
        drop_conn(peer);
        dial(peer);
    }
}

static void on_message(void *arg, struct election_conn *conn, const uint8_t *body, size_t len)
{
    struct election_port *port = arg;
    port->ops->on_message(port->arg, conn->sid, body, len);
}

static void on_drained(void *arg, struct election_conn *conn)
{
    struct election_port *port = arg;
    struct election_peer *peer = find_peer(port, conn->sid);
    if (peer && conn->is_announcement) {
        peer->dial_back_until_ms = clock_now_ms() + DIAL_BACK_MS;
        retire(port, conn);
    } else if (peer && peer->conn == conn) {
        send_waiting(peer);
    }
}

static void on_lost(void *arg, struct election_conn *conn, const char *why)
{
    struct election_port *port = arg;
    bool is_stranger =
        conn->state == ELECTION_CONN_HANDSHAKE || conn->state == ELECTION_CONN_LOGIN;
    if (election_conn_refusal(conn) && quiet_may_tell(&port->refused, clock_now_ms())) {
        if (is_stranger) {
            log_warn("net", "election connection from unidentified peer %s failed: %s",
                     conn->peer.text, why);
        } else {
            log_warn("net", "election connection with server.%" PRId64 " at %s failed: %s",
                     conn->sid, conn->peer.text, why);
        }
    }
    if (is_stranger) {
        port->stranger_count--;
        log_debug("net", "election connection before its handshake: %s", why);
    } else {
        struct election_peer *peer = find_peer(port, conn->sid);
        if (peer && peer->conn == conn) {
            log_debug("net", "election connection to server.%" PRId64 ": %s", conn->sid, why);
            peer->conn = NULL;
            peer->trouble = "the connection has broken";
        }
        if (peer && conn->login.error) {
            peer->trouble = conn->login.error;
        }
    }
    retire(port, conn);
}

static const struct election_conn_ops conn_ops = { on_secured, on_handshake, on_message,
                                                   on_drained, on_lost };

/* ---- connections that come up --------------------------------------------------------------------------- */

static void on_accept(void *arg, int fd, const struct sockaddr_storage *address)
{
    struct election_port *port = arg;
    (void)address;
    if (port->stranger_count >= STRANGERS_MAX) {
        /* A server says at once who it is: the one that has been silent for longest goes. */
        port->stranger_count--;
        retire(port, list_entry(port->strangers.next, struct election_conn, link));
    }
    member_socket_tune(fd);
    struct election_conn *conn =
        election_conn_accept(port->loop, fd, port->members, HANDSHAKE_TIMEOUT_MS,
                             &conn_ops, port);
    if (conn) {
        port->stranger_count++;
        list_push_back(&port->strangers, &conn->link);
    }
}

static void on_dialled(void *arg, int fd, const char *host, const char *error)
{
    struct election_peer *peer = arg;
    struct election_port *port = peer->port;
    int64_t sid = peer->sid;
    if (fd < 0) {
        log_debug("net", "cannot reach the election port of server.%" PRId64 ": %s", sid, error);
        peer->trouble = error;
        dial_later(peer, REDIAL_MS);
        return;
    }
    struct slice handshake = { port->handshake.data, (int32_t)port->handshake.len };
    struct election_conn *conn =
        election_conn_dialled(port->loop, fd, sid, port->members, host, handshake,
                              &conn_ops, port);
    if (!conn) {
        return;
    }
    if (sid < port->members->self_sid) {
        take_conn(peer, conn);
        return;
    }
    peer->trouble = "it answers, but does not connect to this server";
    conn->is_announcement = true;
    list_push_back(&port->announcements, &conn->link);
    peer->dial_back_until_ms = clock_now_ms() + DIAL_BACK_MS;
    if (election_conn_is_drained(conn)) {
        on_drained(port, conn);
    }
}

/* ---- members that change ---------------------------------------------------------------------------------- */

static void close_listeners(struct election_port *port)
{
    for (size_t i = 0; i < port->listener_count; i++) {
        patient_listener_close(&port->listeners[i]);
    }
    free(port->listeners);
    port->listeners = NULL;
    port->listener_count = 0;
}

static void open_listeners(struct election_port *port, const struct quorum_server *self)
{
    port->listener_count = members_listener_count(port->members, self);
    port->listeners = xcalloc(port->listener_count, sizeof(*port->listeners));
    for (size_t i = 0; i < port->listener_count; i++) {
        const struct quorum_address *a = &self->addresses[i];
        patient_listener_init(&port->listeners[i], port->loop, port->resolver, "election port",
                              port->members->listen_on_all ? NULL : a->host, a->election_port,
                              on_accept, port);
        patient_listener_open(&port->listeners[i]);
    }
}

/* It stays where it was, if it is not in c any more. */
static void set_self(struct election_port *port, struct quorum_config *c)
{
    const struct quorum_server *self = quorum_config_find(c, port->members->self_sid);
    if (!self || (port->self && quorum_config_same_address(self, port->self))) {
        return;
    }
    close_listeners(port); /* they borrow the old names */
    quorum_config_unref(port->own_config);
    port->own_config = quorum_config_ref(c);
    port->self = self;
    buf_reset(&port->handshake);
    election_handshake_encode(&port->handshake, self);
    open_listeners(port, self);
}

static void set_member(struct election_port *port, int64_t sid, struct quorum_config *c,
                       const struct quorum_server *member)
{
    if (sid == port->members->self_sid) {
        return;
    }
    struct election_peer *peer = find_peer(port, sid);
    if (!peer) {
        peer = add_peer(port, sid);
    } else if (peer->member && quorum_config_same_address(member, peer->member)) {
        return; /* a dial that is under way borrows the name */
    } else if (peer->member) {
        hang_up(peer);
    }
    quorum_config_ref(c);
    quorum_config_unref(peer->config);
    peer->config = c;
    peer->member = member;
    for (size_t i = 0; i < member->address_count; i++) {
        resolver_prefetch(port->resolver, member->addresses[i].host);
    }
    gather_addresses(peer);
}

void election_port_listen_first(struct election_port *port, struct quorum_config *c)
{
    if (!port->self) {
        set_self(port, c);
    }
}

void election_port_set_members(struct election_port *port, struct quorum_config *active,
                               struct quorum_config *last_seen)
{
    set_self(port, active);
    for (int i = port->peer_count - 1; i >= 0; i--) {
        struct election_peer *peer = port->peers[i];
        if (peer->member && !quorum_config_find(active, peer->sid) &&
            !quorum_config_find(last_seen, peer->sid)) {
            remove_peer(peer);
        }
    }
    for (size_t i = 0; i < last_seen->server_count; i++) {
        const struct quorum_server *soon = &last_seen->servers[i];
        if (!quorum_config_find(active, soon->sid)) {
            set_member(port, soon->sid, last_seen, soon);
        }
    }
    for (size_t i = 0; i < active->server_count; i++) {
        set_member(port, active->servers[i].sid, active, &active->servers[i]);
    }
}

/* ---- life ---------------------------------------------------------------------------------------------------- */

void election_port_open(struct election_port *port, struct loop *loop, struct resolver *resolver,
                        const struct members *members, const struct election_port_ops *ops,
                        void *arg)
{
    *port = (struct election_port){
        .loop = loop, .resolver = resolver, .members = members, .ops = ops, .arg = arg
    };
    list_init(&port->strangers);
    list_init(&port->announcements);
    list_init(&port->closed);
}

void election_port_turn(struct election_port *port)
{
    struct list *it;
    while ((it = list_pop_front(&port->closed)) != NULL) {
        election_conn_free(list_entry(it, struct election_conn, link));
    }
}

void election_port_close(struct election_port *port)
{
    close_listeners(port);
    while (!list_is_empty(&port->strangers)) {
        retire(port, list_entry(port->strangers.next, struct election_conn, link));
    }
    while (!list_is_empty(&port->announcements)) {
        retire(port, list_entry(port->announcements.next, struct election_conn, link));
    }
    while (port->peer_count > 0) {
        remove_peer(port->peers[0]);
    }
    election_port_turn(port);
    quorum_config_unref(port->own_config);
    buf_fini(&port->handshake);
}
