/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/client_port.h"

#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/log.h"
#include "common/tcp_resend.h"

/* The limits of client_conn.h. OUT_BYTES_MAX leaves room for several listings of the largest directories. The timeout
 * outlasts TCP's retransmissions on a congested link. */
enum {
    OUT_BYTES_MAX = 128 * 1024 * 1024,
    OUT_TOTAL_MAX = 512 * 1024 * 1024,
    OUT_CEILING = 768 * 1024 * 1024,
    STALL_TIMEOUT_MS = 30000,
};

/* Logs, snapshots and other servers need some, too, or this one ends: no client gets the last of them, and of a few
 * not the last quarter. */
enum { RESERVED_FDS = 128 };

static int fds_for_clients(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur > INT_MAX) {
        return INT_MAX;
    }
    int all = (int)limit.rlim_cur;
    return all - (all / 4 < RESERVED_FDS ? all / 4 : RESERVED_FDS);
}

static void log_rejected(struct client_port *port, const struct peer_address *peer,
                         const char *limit, int max)
{
    if (quiet_may_tell(&port->rejections, port->conns.loop->now_ms)) {
        log_warn("net", "too many connections from %s, %s is %d; rejected so far: %lld", peer->host,
                 limit, max, (long long)port->rejected);
    }
}

/* Counts the connection in; false: it is over a limit and does not count. The kernel gives the lowest free number, so
 * that of fd tells how many are in use. */
static bool admit(struct client_port *port, int fd, const struct peer_address *peer)
{
    if (fd >= port->fds_max) {
        port->rejected++;
        log_rejected(port, peer, "what ulimit -n leaves for clients", port->fds_max);
        return false;
    }
    if (port->cnxns_max > 0 && port->count >= port->cnxns_max) {
        port->rejected++;
        log_rejected(port, peer, "maxCnxns", port->cnxns_max);
        return false;
    }
    int from_here = address_table_add(&port->addresses, peer->host);
    if (port->cnxns_per_address_max > 0 && from_here > port->cnxns_per_address_max) {
        address_table_drop(&port->addresses, peer->host);
        port->rejected++;
        log_rejected(port, peer, "maxClientCnxns", port->cnxns_per_address_max);
        return false;
    }
    port->count++;
    return true;
}

static void dismiss(struct client_port *port, const struct peer_address *peer)
{
    address_table_drop(&port->addresses, peer->host);
    port->count--;
}

/* No option is worth refusing a client for. */
static void tune(const struct client_port *port, int fd)
{
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    tcp_resend_sooner(fd);
    if (port->keepalive) {
        setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    }
}

static void take(struct client_port *port, int fd, const struct sockaddr_storage *address,
                 const struct channel_options *channel)
{
    struct peer_address peer;
    peer_address_of(address, &peer);
    if (!admit(port, fd, &peer)) {
        close(fd);
        return;
    }
    tune(port, fd);
    int status = client_conn_open(&port->conns, fd, &peer, channel);
    if (status < 0) {
        log_warn("net", "cannot serve a connection from %s: %s", peer.host, strerror(-status));
        dismiss(port, &peer);
    }
}

static void on_accept(void *arg, int fd, const struct sockaddr_storage *address)
{
    struct client_entrance *entrance = arg;
    take(entrance->port, fd, address, &entrance->channel);
}

void client_port_take(struct client_port *port, int fd, const struct sockaddr_storage *address)
{
    static const struct channel_options plain = { CHANNEL_PLAIN, NULL };
    take(port, fd, address, &plain);
}

static void close_entrance(struct client_entrance *entrance)
{
    if (entrance->is_open) {
        listener_close(&entrance->listener);
        entrance->is_open = false;
    }
}

static void close_entrances(struct client_port *port)
{
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        close_entrance(&port->entrances[i]);
    }
}

static int open_entrances(struct client_port *port, struct loop *loop,
                          const struct client_port_options *options)
{
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        const struct client_entrance_options *o = &options->entrances[i];
        struct client_entrance *entrance = &port->entrances[i];
        entrance->port = port;
        entrance->channel = o->channel;
        if (!o->is_wanted) {
            continue;
        }
        int status = listener_open(&entrance->listener, loop, &o->listen, on_accept, entrance);
        if (status < 0) {
            close_entrances(port);
            return status;
        }
        entrance->is_open = true;
    }
    return 0;
}

int client_port_open(struct client_port *port, struct loop *loop,
                     const struct client_port_options *options, const struct client_conn_ops *ops,
                     void *arg)
{
    const struct client_conn_limits limits = {
        .frame_bytes_max = options->frame_bytes_max,
        .sessionless_timeout_ms = options->sessionless_timeout_ms,
        .out_pause_bytes = CLIENT_PORT_PAUSE_BYTES,
        .out_bytes_max = OUT_BYTES_MAX,
        .out_total_max = OUT_TOTAL_MAX,
        .out_ceiling = OUT_CEILING,
        .stall_timeout_ms = STALL_TIMEOUT_MS,
    };
    memset(port, 0, sizeof(*port));
    port->cnxns_per_address_max = options->cnxns_per_address_max;
    port->cnxns_max = options->cnxns_max;
    port->fds_max = fds_for_clients();
    port->keepalive = options->keepalive;
    int status = open_entrances(port, loop, options);
    if (status < 0) {
        return status;
    }
    client_conn_env_init(&port->conns, loop, &limits, ops, arg);
    address_table_init(&port->addresses, options->seed);
    return 0;
}

int client_port_number(const struct client_port *port, enum client_entrance_kind kind)
{
    const struct client_entrance *entrance = &port->entrances[kind];
    return entrance->is_open ? entrance->listener.port : -1;
}

int client_port_move(struct client_port *port, struct loop *loop, enum client_entrance_kind kind,
                     const struct listener_options *options)
{
    struct client_entrance *entrance = &port->entrances[kind];
    if (options && (!entrance->is_open || options->port != entrance->listener.port)) {
        struct listener trial;
        int err = listener_open(&trial, loop, options, on_accept, entrance);
        if (err < 0) {
            return err;
        }
        listener_close(&trial);
    }
    close_entrance(entrance);
    int err = options ? listener_open(&entrance->listener, loop, options, on_accept, entrance) : 0;
    entrance->is_open = options && err == 0;
    return err;
}

static void report_closed(struct client_port *port)
{
    struct client_conn *conn;
    while ((conn = client_conn_take_closed(&port->conns)) != NULL) {
        port->conns.ops->on_close(port->conns.arg, conn);
        dismiss(port, &conn->peer);
        client_conn_free(conn);
    }
}

void client_port_turn(struct client_port *port)
{
    client_conn_serve_ready(&port->conns);
    report_closed(port);
}

bool client_port_is_busy(const struct client_port *port)
{
    return client_conn_has_ready(&port->conns) || !list_is_empty(&port->conns.closed);
}

void client_port_close(struct client_port *port)
{
    close_entrances(port);
    list_for_each_safe (link, next, &port->conns.open) {
        struct client_conn *conn = list_entry(link, struct client_conn, link);
        client_conn_flush(conn);
        client_conn_close(conn);
    }
    report_closed(port);
    client_conn_env_fini(&port->conns);
    address_table_fini(&port->addresses);
}
