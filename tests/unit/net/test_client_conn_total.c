/* SPDX-License-Identifier: Apache-2.0 */
/* The limit on the replies that wait for all clients together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "server/net/client_conn.h"

/* No single reply is large enough to pause its connection. */
enum { CLIENTS = 20, REPLY_BYTES = 100000, PAUSE_BYTES = 2 * REPLY_BYTES };
enum { FITTING = 5, TOTAL_BYTES = FITTING * REPLY_BYTES };

static struct loop loop;
static struct client_conn_env env;
static struct client {
    struct client_conn *conn;
    struct buf out;
    int peer;
} clients[CLIENTS];
static int opened;
static size_t peak_bytes;

static void on_open(void *arg, struct client_conn *conn)
{
    (void)arg;
    struct client *c = &clients[opened++];
    c->conn = conn;
    client_conn_attach(conn, c, &c->out);
}

static bool on_word(void *arg, struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    (void)arg;
    (void)conn;
    (void)bytes;
    (void)len;
    return false;
}

static void reply(struct client *c)
{
    memset(buf_reserve(&c->out, REPLY_BYTES), 'r', REPLY_BYTES);
    c->out.len += REPLY_BYTES;
    size_t bytes = 0;
    for (int i = 0; i < CLIENTS; i++) {
        bytes += clients[i].out.len;
    }
    if (bytes > peak_bytes) {
        peak_bytes = bytes;
    }
}

static void on_frame(void *arg, struct client_conn *conn, const uint8_t *body, size_t len)
{
    (void)arg;
    (void)body;
    (void)len;
    reply(conn->user);
}

static int open_clients(void **state)
{
    (void)state;
    static const struct client_conn_ops ops = { .on_open = on_open,
                                                .on_word = on_word,
                                                .on_frame = on_frame };
    static const struct channel_options plain = { CHANNEL_PLAIN, NULL };
    const struct client_conn_limits limits = { 1000, 600000, PAUSE_BYTES, TOTAL_BYTES,
                                               TOTAL_BYTES };
    const struct peer_address peer = { "test", 1 };
    const int socket_bytes = 4096;
    opened = 0;
    peak_bytes = 0;
    assert_int_equal(loop_init(&loop), 0);
    client_conn_env_init(&env, &loop, &limits, &ops, NULL);
    for (int i = 0; i < CLIENTS; i++) {
        int fds[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
        assert_int_equal(
            setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &socket_bytes, sizeof(socket_bytes)), 0);
        clients[i].peer = fds[1];
        assert_int_equal(client_conn_open(&env, fds[0], &peer, &plain), 0);
    }
    return 0;
}

static int close_clients(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++) {
        client_conn_close(clients[i].conn);
        close(clients[i].peer);
        buf_fini(&clients[i].out);
    }
    for (struct client_conn *conn; (conn = client_conn_take_closed(&env)) != NULL;) {
        client_conn_free(conn);
    }
    assert_int_equal(env.out_bytes, 0);
    client_conn_env_fini(&env);
    loop_fini(&loop);
    return 0;
}

static void test_requests_of_one_turn_stay_within_the_total(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++) {
        assert_int_equal(write(clients[i].peer, "\0\0\0\1x", 5), 5);
    }
    assert_int_equal(loop_turn(&loop, 0), 0);
    assert_int_equal(env.stats.dropped, CLIENTS - FITTING);
    assert_int_equal(peak_bytes, TOTAL_BYTES + REPLY_BYTES);
}

static void test_longest_stalled_client_is_closed_first(void **state)
{
    (void)state;
    static char some[REPLY_BYTES];
    for (int i = 0; i <= FITTING; i++) {
        reply(&clients[i]);
        client_conn_flush(clients[i].conn);
    }
    assert_true(read(clients[0].peer, some, sizeof(some)) > 0);
    assert_true(client_conn_has_ready(&env));
    client_conn_serve_ready(&env);
    assert_int_equal(env.stats.dropped, 1);
    assert_int_equal(clients[1].conn->state, CLIENT_CONN_CLOSED);
    assert_false(client_conn_has_ready(&env));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_requests_of_one_turn_stay_within_the_total,
                                        open_clients, close_clients),
        cmocka_unit_test_setup_teardown(test_longest_stalled_client_is_closed_first, open_clients,
                                        close_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
