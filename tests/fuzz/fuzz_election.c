/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as what comes through a connection to the election port of server 2 of 3: a handshake,
 * then messages. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "common/proto/notification.h"
#include "server/net/election_port.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* These replace the resolver with one that never answers, so no address from the input is
 * looked up or dialled. */
struct resolver_query *resolver_ask(struct resolver *r, const char *host, int port,
                                    resolver_answer_fn *fn, void *arg)
{
    (void)r;
    (void)fn;
    (void)arg;
    zk_assert(host[0] != '\0');
    zk_assert(port > 0 && port <= 65535);
    return (struct resolver_query *)xstrdup(host);
}

void resolver_prefetch(struct resolver *r, const char *host)
{
    (void)r;
    (void)host;
}

void resolver_cancel(struct resolver_query *q)
{
    free(q);
}

static void on_message(void *arg, int64_t sid, const uint8_t *body, size_t len)
{
    struct notification n;
    zk_assert(election_port_is_connected(arg, sid));
    zk_assert(len <= ELECTION_MESSAGE_BYTES_MAX);
    notification_decode(body, len, &n);
    election_port_send(arg, sid, slice_of_str("reply"));
}

static void on_missing(void *arg, int64_t sid, bool is_missing)
{
    (void)arg;
    (void)is_missing;
    zk_assert(sid > 2);
}

static void turn(struct election_port *port)
{
    zk_assert(loop_turn(port->loop, 0) == 0);
    election_port_turn(port);
}

/* One connection that delivers the bytes in two pieces. */
static void deliver(struct election_port *port, const uint8_t *data, size_t len, size_t cut)
{
    int ends[2];
    zk_assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
    port->listeners[0].on_accept(port, ends[0], &(struct sockaddr_storage){ 0 });
    send(ends[1], data, cut, MSG_NOSIGNAL);
    turn(port);
    send(ends[1], data + cut, len - cut, MSG_NOSIGNAL); /* fails if the port has closed it */
    turn(port);
    close(ends[1]);
    turn(port);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char servers[] =
        "server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888";
    static const struct election_port_ops ops = { on_message, on_missing };
    static struct quorum_config *config;
    if (!config) {
        const char *error;
        config = quorum_config_parse(servers, strlen(servers), 0, &error);
        log_set_level(LOG_ERROR);
    }
    const struct members members = { .self_sid = 2, .config = config, .connect_timeout_ms = 1000 };
    struct loop loop;
    struct election_port port;
    zk_assert(loop_init(&loop) == 0);
    election_port_open(&port, &loop, NULL, &members, &ops, &port);
    election_port_set_members(&port, config, config);
    port.listeners[0].is_listening = true; /* a port dials back only while it listens */
    /* The second connection meets the peer and the address that the first has left. */
    deliver(&port, data, len, len > 0 ? data[len - 1] % len : 0);
    deliver(&port, data, len, len);
    struct buf missing = BUF_EMPTY;
    election_port_print_missing(&port, &missing);
    buf_fini(&missing);
    port.listeners[0].is_listening = false;
    election_port_close(&port);
    loop_fini(&loop);
    return 0;
}
