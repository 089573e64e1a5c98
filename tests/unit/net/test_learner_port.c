/* SPDX-License-Identifier: Apache-2.0 */
/* A leader's and a learner's quorum port in one loop, over real sockets on the loopback interface. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/proto/quorum_packet.h"
#include "server/net/learner_port.h"
#include "tests/lib/certificates.h"
#include "tests/lib/timeout.h"
#include "tests/unit/net/free_port.h"

enum { LEADER, LEARNER, SIDES, LINK = 7, PACKET_MAX = 4096, OUT_MAX = 1 << 20 };

/* A third server, which is somewhere else. */
enum { ABSENT_SID = SIDES + 1, SERVERS };

/* What one side has heard, as one line of words. */
struct side {
    struct learner_port port;
    struct members members;
    struct fixture *f;
    int64_t id; /* of its link, once it is up */
    int down_count;
    size_t raw_wanted; /* bytes of the stream to come */
    size_t raw_bytes;
    bool has_strangers; /* it has other links, too */
    char heard[8192];
};

struct fixture {
    struct loop loop;
    struct resolver *resolver;
    struct quorum_address addresses[SERVERS];
    struct quorum_server list[SERVERS];
    struct quorum_config config;
    struct side sides[SIDES];
};

static void note(struct side *s, const char *word)
{
    size_t len = strlen(s->heard);
    snprintf(s->heard + len, sizeof(s->heard) - len, "%s ", word);
}

static void on_up(void *arg, int64_t id)
{
    struct side *s = arg;
    s->id = id;
    note(s, "up");
}

static void on_down(void *arg, int64_t id)
{
    struct side *s = arg;
    assert_true(s->id == 0 || s->id == id || s->has_strangers);
    s->down_count++;
    note(s, "down");
}

static void on_packet(void *arg, int64_t id, const struct quorum_packet *packet)
{
    struct side *s = arg;
    char word[32];
    assert_int_equal(id, s->id);
    snprintf(word, sizeof(word), "%d", packet->type);
    note(s, word);
    if (packet->type == ZAB_SNAP) {
        quorum_conn_receive_raw(learner_port_find(&s->port, id), true);
    }
}

/* Takes the stream in odd pieces, as a parser does that wants whole elements. */
static ssize_t on_raw(void *arg, int64_t id, const uint8_t *bytes, size_t len)
{
    struct side *s = arg;
    size_t left = s->raw_wanted - s->raw_bytes;
    size_t taken = len < left ? len - len % 7 : left;
    for (size_t i = 0; i < taken; i++) {
        assert_int_equal(bytes[i], 'r');
    }
    s->raw_bytes += taken;
    if (s->raw_bytes == s->raw_wanted) {
        quorum_conn_receive_raw(learner_port_find(&s->port, id), false);
        note(s, "stream");
    }
    return (ssize_t)taken;
}

static void on_bytes(void *arg, int64_t id)
{
    (void)arg;
    (void)id;
}

static const struct learner_port_ops ops = { on_up, on_down, on_packet, on_raw, on_bytes };

static int setup(void **state)
{
    static struct fixture f;
    static char host[] = "127.0.0.1";
    static char elsewhere[] = "elsewhere.example";
    const struct quorum_conn_limits limits = { PACKET_MAX, OUT_MAX };
    memset(&f, 0, sizeof(f));
    log_set_level(LOG_ERROR);
    assert_int_equal(loop_init(&f.loop), 0);
    assert_int_equal(resolver_start(&f.loop, &f.resolver), 0);
    for (int i = 0; i < SERVERS; i++) {
        f.addresses[i] = (struct quorum_address){ i < SIDES ? host : elsewhere, free_port(), 0 };
        f.list[i] = (struct quorum_server){ .sid = i + 1,
                                            .addresses = &f.addresses[i],
                                            .address_count = 1 };
    }
    f.config = (struct quorum_config){ .servers = f.list, .server_count = SERVERS, .refs = 1 };
    for (int i = 0; i < SIDES; i++) {
        f.sides[i].members = (struct members){ .self_sid = i + 1,
                                               .config = &f.config,
                                               .listen_on_all = i == LEADER,
                                               .connect_timeout_ms = TEST_TIMEOUT_MS };
        learner_port_init(&f.sides[i].port, &f.loop, f.resolver, &f.sides[i].members, &limits, &ops,
                          &f.sides[i]);
        learner_port_set_members(&f.sides[i].port, &f.config, &f.config);
    }
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < SIDES; i++) {
        learner_port_fini(&f->sides[i].port);
    }
    resolver_stop(f->resolver);
    loop_fini(&f->loop);
    return 0;
}

static void turn(struct fixture *f)
{
    for (int i = 0; i < SIDES; i++) {
        learner_port_turn(&f->sides[i].port);
        learner_port_flush(&f->sides[i].port);
    }
    assert_int_equal(loop_turn(&f->loop, 10), 0);
}

static void wait_until_heard(struct fixture *f, int i, const char *expected)
{
    int64_t until_ms = clock_now_ms() + TEST_TIMEOUT_MS;
    while (strcmp(f->sides[i].heard, expected) != 0 && clock_now_ms() < until_ms) {
        turn(f);
    }
    assert_string_equal(f->sides[i].heard, expected);
}

static void send_packet(struct fixture *f, int from, int32_t type, size_t data_len)
{
    struct buf data = BUF_EMPTY;
    struct buf out = BUF_EMPTY;
    memset(buf_reserve(&data, data_len), 'd', data_len);
    struct quorum_packet p = { type, 1, { data.data, (int32_t)data_len }, VEC_NULL };
    quorum_packet_encode(&out, &p);
    learner_port_send(&f->sides[from].port, f->sides[from].id,
                      (struct slice){ out.data, (int32_t)out.len });
    buf_fini(&out);
    buf_fini(&data);
}

/* What the first packet of a learner is. */
static void say_to_be(struct fixture *f, int64_t sid)
{
    const struct learner_info info = { sid, ZAB_PROTOCOL_VERSION, 0 };
    struct buf data = BUF_EMPTY;
    struct buf out = BUF_EMPTY;
    learner_info_encode(&data, &info);
    const struct quorum_packet p = {
        ZAB_FOLLOWERINFO, 0, { data.data, (int32_t)data.len }, VEC_NULL
    };
    quorum_packet_encode(&out, &p);
    learner_port_send(&f->sides[LEARNER].port, f->sides[LEARNER].id,
                      (struct slice){ out.data, (int32_t)out.len });
    buf_fini(&out);
    buf_fini(&data);
}

static void connect_strangers(struct fixture *f)
{
    learner_port_listen(&f->sides[LEADER].port, true);
    turn(f);
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK);
    wait_until_heard(f, LEADER, "up ");
    wait_until_heard(f, LEARNER, "up ");
    assert_int_equal(f->sides[LEARNER].id, LINK);
    assert_int_equal(f->sides[LEADER].id, -1);
}

static void connect_both(struct fixture *f)
{
    connect_strangers(f);
    say_to_be(f, LEARNER + 1);
    wait_until_heard(f, LEADER, "up 11 ");
    strcpy(f->sides[LEADER].heard, "up ");
}

static void test_packets_arrive_in_order(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    send_packet(f, LEARNER, 11, 20);
    send_packet(f, LEARNER, 18, PACKET_MAX);
    send_packet(f, LEADER, 17, 4);
    wait_until_heard(f, LEADER, "up 11 18 ");
    wait_until_heard(f, LEARNER, "up 17 ");
}

static void test_a_refused_dial_is_down_once(void **state)
{
    struct fixture *f = *state;
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK);
    wait_until_heard(f, LEARNER, "down ");
    learner_port_connect(&f->sides[LEARNER].port, 99, LINK + 1);
    wait_until_heard(f, LEARNER, "down down ");
}

/* A port that answers nobody: its queue is full, and whoever comes now is not heard. */
static int silent_port(int fds[3])
{
    struct sockaddr_in in4 = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof(in4);
    fds[0] = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(fds[0], (struct sockaddr *)&in4, sizeof(in4)), 0);
    assert_int_equal(listen(fds[0], 0), 0);
    assert_int_equal(getsockname(fds[0], (struct sockaddr *)&in4, &len), 0);
    for (int i = 1; i < 3; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(fds[i], (struct sockaddr *)&in4, sizeof(in4));
    }
    return ntohs(in4.sin_port);
}

/* One refuses, the next one is silent, the third is right: the link never fails. */
static void test_dead_addresses_are_passed_over(void **state)
{
    struct fixture *f = *state;
    int fds[3];
    char *host = f->addresses[LEADER].host;
    struct quorum_address addresses[] = { { host, free_port(), 0 },
                                          { host, silent_port(fds), 0 },
                                          f->addresses[LEADER] };
    struct quorum_server servers[] = { { .sid = 1, .addresses = addresses, .address_count = 3 },
                                       f->list[LEARNER] };
    struct quorum_config config = { .servers = servers, .server_count = 2, .refs = 1 };
    learner_port_set_members(&f->sides[LEARNER].port, &config, &config);
    connect_both(f);
    learner_port_set_members(&f->sides[LEARNER].port, &f->config, &f->config);
    for (int i = 0; i < 3; i++) {
        close(fds[i]);
    }
}

/* The core gave the leader up before it answered. */
static void test_a_dial_that_is_dropped_is_down_once(void **state)
{
    struct fixture *f = *state;
    learner_port_listen(&f->sides[LEADER].port, true);
    turn(f);
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK);
    learner_port_drop(&f->sides[LEARNER].port, LINK);
    for (int i = 0; i < 5; i++) {
        turn(f);
    }
    assert_string_equal(f->sides[LEARNER].heard, "down ");
}

static void test_a_closed_link_is_down_once_on_both_sides(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    send_packet(f, LEADER, 5, 0);
    learner_port_drop(&f->sides[LEADER].port, -1); /* what was queued still leaves */
    wait_until_heard(f, LEARNER, "up 5 down ");
    wait_until_heard(f, LEADER, "up down ");
    learner_port_drop(&f->sides[LEADER].port, -1);
    send_packet(f, LEADER, 5, 0);
    turn(f);
    assert_int_equal(f->sides[LEADER].down_count, 1);
    assert_int_equal(f->sides[LEARNER].down_count, 1);
}

static void test_ids_of_accepted_links_are_not_used_again(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    learner_port_drop(&f->sides[LEARNER].port, LINK);
    wait_until_heard(f, LEADER, "up down ");
    turn(f);
    f->sides[LEARNER].id = 0;
    f->sides[LEADER].id = 0;
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK + 1);
    wait_until_heard(f, LEADER, "up down up ");
    assert_int_equal(f->sides[LEADER].id, -2);
}

/* Packets that are sent while a snapshot goes out stand behind it. */
static void test_a_stream_between_packets(void **state)
{
    struct fixture *f = *state;
    struct buf piece = BUF_EMPTY;
    connect_both(f);
    f->sides[LEARNER].raw_wanted = 300000;
    send_packet(f, LEADER, ZAB_SNAP, 0);
    struct quorum_conn *conn = learner_port_find(&f->sides[LEADER].port, -1);
    quorum_conn_stream_begin(conn);
    for (int i = 0; i < 3; i++) {
        memset(buf_reserve(&piece, 100000), 'r', 100000);
        piece.len = 100000;
        quorum_conn_stream(conn, &piece);
        learner_port_flush_later(&f->sides[LEADER].port, conn);
        send_packet(f, LEADER, 2, 10);
        turn(f);
    }
    quorum_conn_stream_end(conn);
    learner_port_flush_later(&f->sides[LEADER].port, conn);
    wait_until_heard(f, LEARNER, "up 15 stream 2 2 2 ");
    send_packet(f, LEADER, 12, 0);
    wait_until_heard(f, LEARNER, "up 15 stream 2 2 2 12 ");
    buf_fini(&piece);
}

/* As many bytes as went out meanwhile, however many those are: a large tree takes long. */
static void test_more_may_wait_behind_a_long_stream(void **state)
{
    struct fixture *f = *state;
    struct buf piece = BUF_EMPTY;
    char expected[2000] = "up 15 stream ";
    enum { PIECES = 40, PIECE_BYTES = 100000, PACKETS = 20 };
    connect_both(f);
    f->sides[LEARNER].raw_wanted = PIECES * PIECE_BYTES;
    send_packet(f, LEADER, ZAB_SNAP, 0);
    struct quorum_conn *conn = learner_port_find(&f->sides[LEADER].port, -1);
    quorum_conn_stream_begin(conn);
    for (int i = 0; i < PIECES; i++) {
        memset(buf_reserve(&piece, PIECE_BYTES), 'r', PIECE_BYTES);
        piece.len = PIECE_BYTES;
        quorum_conn_stream(conn, &piece);
        for (int k = 0; k < PACKETS; k++) {
            send_packet(f, LEADER, 2, PACKET_MAX);
            strcat(expected, "2 ");
        }
        turn(f);
        assert_int_equal(f->sides[LEADER].down_count, 0);
    }
    assert_true(buf_readable(&conn->behind) > 2 * OUT_MAX);
    quorum_conn_stream_end(conn);
    learner_port_flush_later(&f->sides[LEADER].port, conn);
    wait_until_heard(f, LEARNER, expected);
    assert_int_equal(conn->streamed, 0);
    buf_fini(&piece);
}

static void test_a_packet_over_the_limit_ends_the_link(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    send_packet(f, LEARNER, 1, PACKET_MAX + 1);
    wait_until_heard(f, LEADER, "up down ");
}

static void test_nothing_is_heard_of_who_does_not_say_who_it_is(void **state)
{
    struct fixture *f = *state;
    connect_strangers(f);
    send_packet(f, LEARNER, ZAB_REQUEST, 100);
    wait_until_heard(f, LEADER, "up down ");
    wait_until_heard(f, LEARNER, "up down ");
}

/* Long before jute.maxbuffer. */
static void test_a_stranger_has_little_to_say(void **state)
{
    struct fixture *f = *state;
    connect_strangers(f);
    send_packet(f, LEARNER, ZAB_FOLLOWERINFO, 65537);
    wait_until_heard(f, LEADER, "up down ");
}

static void test_the_silent_make_room_for_a_learner(void **state)
{
    struct fixture *f = *state;
    struct sockaddr_in in4 = { .sin_family = AF_INET,
                               .sin_port = htons((uint16_t)f->addresses[LEADER].quorum_port),
                               .sin_addr = { htonl(INADDR_LOOPBACK) } };
    int silent[200];
    f->sides[LEADER].has_strangers = true;
    learner_port_listen(&f->sides[LEADER].port, true);
    turn(f);
    for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++) {
        silent[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(silent[i], (struct sockaddr *)&in4, sizeof(in4)), 0);
        turn(f);
    }
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK);
    wait_until_heard(f, LEARNER, "up ");
    say_to_be(f, LEARNER + 1);
    int64_t until_ms = clock_now_ms() + TEST_TIMEOUT_MS;
    while (!strstr(f->sides[LEADER].heard, "11 ") && clock_now_ms() < until_ms) {
        turn(f);
    }
    assert_non_null(strstr(f->sides[LEADER].heard, "11 "));
    for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++) {
        close(silent[i]);
    }
}

/* Under TLS one server cannot speak for another. */
static void test_the_certificate_is_that_of_the_server(void **state)
{
    struct fixture *f = *state;
    struct certificates made;
    struct tls_source source;
    certificates_init(&made);
    free(certificates_write(&made, "server", "IP:127.0.0.1", NULL));
    struct tls_options options = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    options.verifies_hostname = true;
    assert_int_equal(tls_source_open(&source, &f->loop, "ssl.quorum", &options, false), 0);
    f->sides[LEADER].members.accept = (struct channel_options){ CHANNEL_TLS, &source };
    f->sides[LEARNER].members.accept = f->sides[LEADER].members.accept;
    f->sides[LEARNER].members.dial = f->sides[LEADER].members.accept;

    connect_both(f);
    learner_port_drop(&f->sides[LEARNER].port, LINK);
    wait_until_heard(f, LEADER, "up down ");
    f->sides[LEARNER].id = 0;
    f->sides[LEADER].id = 0;
    f->sides[LEADER].heard[0] = '\0';
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK + 1);
    wait_until_heard(f, LEADER, "up ");
    say_to_be(f, ABSENT_SID);
    wait_until_heard(f, LEADER, "up down ");

    tls_source_close(&source);
    certificates_free_options(&options);
    certificates_fini(&made);
}

/* Bounded output: one that does not read is dropped. */
static void test_a_learner_that_does_not_read_is_dropped(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    struct quorum_conn *learner = learner_port_find(&f->sides[LEARNER].port, LINK);
    channel_want(&learner->channel, 0);
    for (int i = 0; i < 20000 && f->sides[LEADER].down_count == 0; i++) {
        send_packet(f, LEADER, 2, PACKET_MAX);
        learner_port_flush(&f->sides[LEADER].port);
        learner_port_turn(&f->sides[LEADER].port);
    }
    assert_string_equal(f->sides[LEADER].heard, "up down ");
}

/* LISTEN off closes the port and nothing else. */
static void test_links_outlive_the_listener(void **state)
{
    struct fixture *f = *state;
    connect_both(f);
    learner_port_listen(&f->sides[LEADER].port, false);
    send_packet(f, LEADER, 5, 0);
    wait_until_heard(f, LEARNER, "up 5 ");
    learner_port_connect(&f->sides[LEARNER].port, LEADER + 1, LINK + 1);
    f->sides[LEARNER].id = 0;
    wait_until_heard(f, LEARNER, "up 5 down ");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_packets_arrive_in_order),
        TEST(test_a_refused_dial_is_down_once),
        TEST(test_dead_addresses_are_passed_over),
        TEST(test_a_dial_that_is_dropped_is_down_once),
        TEST(test_a_closed_link_is_down_once_on_both_sides),
        TEST(test_ids_of_accepted_links_are_not_used_again),
        TEST(test_a_stream_between_packets),
        TEST(test_more_may_wait_behind_a_long_stream),
        TEST(test_a_packet_over_the_limit_ends_the_link),
        TEST(test_nothing_is_heard_of_who_does_not_say_who_it_is),
        TEST(test_a_stranger_has_little_to_say),
        TEST(test_the_silent_make_room_for_a_learner),
        TEST(test_the_certificate_is_that_of_the_server),
        TEST(test_a_learner_that_does_not_read_is_dropped),
        TEST(test_links_outlive_the_listener),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
