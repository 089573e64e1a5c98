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
#include "tests/unit/fake_clock.h"

/* No single reply is large enough to pause its connection. */
enum { CLIENTS = 20, REPLY_BYTES = 128 * 1024, PAUSE_BYTES = 2 * REPLY_BYTES };
enum { FITTING = 5, CEILING_BYTES = FITTING * REPLY_BYTES, TOTAL_BYTES = 2 * REPLY_BYTES };
enum { STALL_MS = 30000 };

static struct loop loop;
static struct client_conn_env env;
static struct client {
    struct client_conn *conn;
    struct buf out;
    int peer;
} clients[CLIENTS];
static int opened;
static size_t peak_bytes;
static int progress_count;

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

static void on_progress(void *arg, struct client_conn *conn)
{
    (void)arg;
    (void)conn;
    progress_count++;
}

static int open_clients(void **state)
{
    (void)state;
    static const struct client_conn_ops ops = {
        .on_open = on_open, .on_word = on_word, .on_frame = on_frame, .on_progress = on_progress
    };
    static const struct channel_options plain = { CHANNEL_PLAIN, NULL };
    const struct client_conn_limits limits = { 1000,          600000,      PAUSE_BYTES,
                                               CEILING_BYTES, TOTAL_BYTES, CEILING_BYTES,
                                               STALL_MS };
    const struct peer_address peer = { "test", 1 };
    const int socket_bytes = 4096;
    opened = 0;
    peak_bytes = 0;
    progress_count = 0;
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

static void test_requests_of_one_turn_stay_within_the_ceiling(void **state)
{
    (void)state;
    for (int i = 0; i < CLIENTS; i++) {
        assert_int_equal(write(clients[i].peer, "\0\0\0\1x", 5), 5);
    }
    assert_int_equal(loop_turn(&loop, 0), 0);
    assert_int_equal(env.stats.dropped, CLIENTS - FITTING);
    assert_int_equal(peak_bytes, CEILING_BYTES + REPLY_BYTES);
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

static void pass_ms(int ms)
{
    fake_clock_ms += ms;
    assert_int_equal(loop_turn(&loop, 0), 0);
    client_conn_serve_ready(&env);
}

static void read_some(int index)
{
    static char some[REPLY_BYTES];
    assert_true(read(clients[index].peer, some, sizeof(some)) > 0);
}

static void test_at_the_limit_only_a_stalled_client_is_closed(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        reply(&clients[i]);
        client_conn_flush(clients[i].conn);
    }
    assert_true(client_conn_room(&env) < 0);
    for (int ms = 0; ms < 2 * STALL_MS; ms += STALL_MS / 3) {
        assert_int_equal(env.stats.dropped, ms >= STALL_MS);
        read_some(0);
        read_some(2);
        pass_ms(STALL_MS / 3);
    }
    assert_int_equal(clients[1].conn->state, CLIENT_CONN_CLOSED);
}

static void test_below_the_limit_a_stalled_client_stays(void **state)
{
    (void)state;
    reply(&clients[0]);
    client_conn_flush(clients[0].conn);
    client_conn_await_drain(clients[0].conn);
    pass_ms(2 * STALL_MS);
    assert_int_equal(env.stats.dropped, 0);
    while (buf_readable(&clients[0].out) > 0) {
        assert_int_equal(progress_count, 0);
        read_some(0);
        pass_ms(1);
    }
    assert_int_equal(progress_count, 1);
}

static void test_progress_of_a_paused_client_is_reported(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        reply(&clients[0]);
    }
    client_conn_flush(clients[0].conn);
    assert_false(client_conn_is_reading(clients[0].conn));
    pass_ms(1000);
    assert_int_equal(progress_count, 0);
    read_some(0);
    pass_ms(1000);
    assert_int_equal(progress_count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_requests_of_one_turn_stay_within_the_ceiling,
                                        open_clients, close_clients),
        cmocka_unit_test_setup_teardown(test_longest_stalled_client_is_closed_first, open_clients,
                                        close_clients),
        cmocka_unit_test_setup_teardown(test_at_the_limit_only_a_stalled_client_is_closed,
                                        open_clients, close_clients),
        cmocka_unit_test_setup_teardown(test_below_the_limit_a_stalled_client_stays, open_clients,
                                        close_clients),
        cmocka_unit_test_setup_teardown(test_progress_of_a_paused_client_is_reported, open_clients,
                                        close_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
