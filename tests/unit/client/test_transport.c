/* SPDX-License-Identifier: Apache-2.0 */
/* The transport on a socket pair, and libzookeeper on the transport with a server that this test plays. */
#undef THREADED /* as in zkc_io.c */

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#include "tests/lib/timeout.h"
#include "client/libzookeeper/transport.h"

/* ---- a socket pair: [0] is the library's, [1] the server's ------------------------------------------------- */

static int fds[2];

static int open_pair(void **state)
{
    (void)state;
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds);
}

static int close_pair(void **state)
{
    (void)state;
    close(fds[1]);
    return transport_close(fds[0]);
}

/* Receives the length of a frame that holds whatever the test sends next. */
static void begin_frame(void)
{
    char length[4];
    assert_int_equal(send(fds[1], "\0\0\1\0", 4, 0), 4);
    assert_int_equal(transport_recv(fds[0], length, 4, 0), 4);
    assert_int_equal(transport_recv(fds[0], length, 4, 0), -1);
}

static int count_waiting(int fd)
{
    int count = -1;
    assert_int_equal(ioctl(fd, FIONREAD, &count), 0);
    return count;
}

static void test_requests_leave_together(void **state)
{
    (void)state;
    char got[16];
    assert_int_equal(transport_send(fds[0], "one", 3, 0), 3);
    assert_int_equal(transport_send(fds[0], "two", 3, 0), 3);
    assert_int_equal(count_waiting(fds[1]), 0);
    assert_true(transport_flush(fds[0]));
    assert_int_equal(recv(fds[1], got, sizeof(got), 0), 6);
    assert_memory_equal(got, "onetwo", 6);
}

static void test_what_is_waited_for_has_been_sent(void **state)
{
    (void)state;
    char got[16];
    assert_int_equal(transport_send(fds[0], "one", 3, 0), 3);
    assert_int_equal(transport_recv(fds[0], got, 4, 0), -1);
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(count_waiting(fds[1]), 3);
    struct pollfd wait = { .fd = fds[0], .events = POLLIN };
    assert_int_equal(transport_send(fds[0], "two", 3, 0), 3);
    assert_int_equal(transport_poll(&wait, 1, 0), 0);
    assert_int_equal(count_waiting(fds[1]), 6);
}

static void test_answers_arrive_together(void **state)
{
    (void)state;
    char got[8] = "";
    begin_frame();
    assert_int_equal(send(fds[1], "onetwothree", 11, 0), 11);
    assert_int_equal(transport_recv(fds[0], got, 3, 0), 3);
    assert_string_equal(got, "one");
    assert_int_equal(count_waiting(fds[0]), 0);
    struct pollfd wait = { .fd = fds[0], .events = POLLIN };
    assert_int_equal(transport_poll(&wait, 1, 0), 1);
    assert_int_equal(transport_recv(fds[0], got, 3, 0), 3);
    assert_string_equal(got, "two");
    assert_int_equal(transport_recv(fds[0], got, 7, 0), 5);
    assert_memory_equal(got, "three", 5);
    /* The library has got less than it wanted, and comes again when there is more. */
    assert_int_equal(send(fds[1], "four", 4, 0), 4);
    assert_int_equal(transport_recv(fds[0], got, 4, 0), 4);
    assert_memory_equal(got, "four", 4);
}

static void test_what_answers_lead_to_leaves_behind_the_last_of_them(void **state)
{
    (void)state;
    char got[8];
    begin_frame();
    assert_int_equal(send(fds[1], "onetwo", 6, 0), 6);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(count_waiting(fds[1]), 0);
        assert_int_equal(transport_recv(fds[0], got, 3, 0), 3);
        assert_int_equal(transport_send(fds[0], "ask", 3, 0), 3);
        transport_flush_if_read(fds[0]);
    }
    assert_int_equal(count_waiting(fds[1]), 6);
}

/* A request to read the path, which is to leave a watch. */
static const char *watching_read(char type)
{
    static char request[] = "\0\0\0\1\0\0\0?\0\0\0\2/f\1";
    request[7] = type;
    return request;
}

static void test_requests_of_our_own(void **state)
{
    (void)state;
    enum { READ_BYTES = 15, EXISTS = 3, GET_DATA = 4, GET_CHILDREN2 = 12, GET_ACL = 6 };
    static const char types[] = { EXISTS, GET_DATA, GET_CHILDREN2, GET_ACL };
    static char large[1 << 16];
    char got[READ_BYTES];
    assert_false(transport_insert(fds[0], "ours", 4)); /* nobody has spoken yet */
    transport_send(fds[0], "one", 3, 0);
    assert_true(transport_insert(fds[0], "ours", 4));
    transport_send(fds[0], "two", 3, 0);
    transport_flush(fds[0]);
    assert_int_equal(recv(fds[1], got, sizeof(got), 0), 10);
    assert_memory_equal(got, "oneourstwo", 10);
    for (size_t i = 0; i < sizeof(types); i++) {
        for (int hides = 0; hides < 2; hides++) {
            transport_hide_watches(fds[0], hides);
            transport_send(fds[0], watching_read(types[i]), READ_BYTES, 0);
            transport_flush(fds[0]);
            assert_int_equal(recv(fds[1], got, sizeof(got), 0), READ_BYTES);
            assert_int_equal(got[READ_BYTES - 1], !hides || types[i] == GET_ACL);
        }
    }
    while (transport_send(fds[0], large, sizeof(large), 0) == sizeof(large)) {
    }
    assert_false(
        transport_insert(fds[0], "ours", 4)); /* the library is in the middle of a request */
}

/* The byte at this place of a long stream. */
static uint8_t nth(size_t at)
{
    return (uint8_t)(at * 7 + at / 251);
}

/* Reads at most so many bytes of the stream. */
static size_t read_stream(size_t at, size_t most)
{
    static uint8_t got[1 << 16];
    ssize_t count = recv(fds[1], got, most < sizeof(got) ? most : sizeof(got), 0);
    for (ssize_t i = 0; i < count; i++) {
        assert_int_equal(got[i], nth(at + (size_t)i));
    }
    return count > 0 ? (size_t)count : 0;
}

static void test_a_full_socket_loses_nothing(void **state)
{
    (void)state;
    static const size_t lengths[] = { 4, 60, 4, 1000, 4, 300000, 4, 65536, 4, 65532 };
    static uint8_t data[300000];
    size_t sent = 0;
    size_t got = 0;
    int refusals = 0;
    for (size_t i = 0; i < 200; i++) {
        size_t len = lengths[i % 10];
        for (size_t done = 0; done < len;) {
            for (size_t j = done; j < len; j++) {
                data[j] = nth(sent + j - done);
            }
            ssize_t taken = transport_send(fds[0], data + done, len - done, 0);
            if (taken < 0) {
                assert_int_equal(errno, EAGAIN);
                assert_false(transport_flush(fds[0]));
                refusals++;
                got += read_stream(got, 50000);
                continue;
            }
            done += (size_t)taken;
            sent += (size_t)taken;
        }
    }
    assert_true(refusals > 10);
    while (got < sent) {
        transport_flush(fds[0]);
        size_t more = read_stream(got, SIZE_MAX);
        assert_true(more > 0);
        got += more;
    }
    assert_true(transport_flush(fds[0]));
}

/* What has arrived can be read; what is sent seems to be, and then the connection has ended. */
static void test_a_broken_connection_shows_when_it_is_read(void **state)
{
    (void)state;
    char got[4];
    begin_frame();
    assert_int_equal(transport_send(fds[0], "one", 3, 0), 3);
    assert_int_equal(send(fds[1], "last", 4, 0), 4);
    close(fds[1]);
    assert_true(transport_flush(fds[0]));
    assert_int_equal(transport_send(fds[0], "two", 3, 0), 3);
    assert_true(transport_flush(fds[0]));
    assert_int_equal(transport_recv(fds[0], got, 4, 0), 4);
    assert_memory_equal(got, "last", 4);
    int count = -1;
    for (int i = 0; i < 2 && count != 0;
         i++) { /* the first may say that there is no more for now */
        count = (int)transport_recv(fds[0], got, 4, 0);
    }
    assert_int_equal(count, 0);
}

/* So that what waits for an answer does not wait for ever. */
static void test_what_cannot_be_sent_ends_the_connection(void **state)
{
    (void)state;
    static char large[1 << 17];
    shutdown(fds[0], SHUT_WR);
    assert_int_equal(transport_send(fds[0], "one", 3, 0), 3);
    assert_int_equal(transport_send(fds[0], large, sizeof(large), 0), sizeof(large));
    assert_int_equal(transport_recv(fds[0], large, 4, 0), 0);
}

/* ---- the library and a server -------------------------------------------------------------------------------- */

enum { REQUESTS = 3, REQUEST_BYTES = 18, ANSWER_BYTES = 20, OPEN = 1 };

static int listener;
static int server;
static zhandle_t *zh;
static int answers[REQUESTS]; /* OPEN, or the result */
static uint8_t batch[REQUESTS * ANSWER_BYTES];

/* One turn as zkc_io.c makes it; waits at most that long. */
static void turn(int wait_ms)
{
    int fd = -1;
    int interest = 0;
    struct timeval unused;
    assert_int_equal(zookeeper_interest(zh, &fd, &interest, &unused), ZOK);
    bool has_room_to_wait_for = !transport_flush(fd) || interest & ZOOKEEPER_WRITE;
    struct pollfd wait = { .fd = fd, .events = POLLIN | (has_room_to_wait_for ? POLLOUT : 0) };
    if (poll(&wait, 1, wait_ms) > 0) {
        int events = (wait.revents & POLLOUT ? ZOOKEEPER_WRITE : 0) |
                     (wait.revents & ~POLLOUT ? ZOOKEEPER_READ : 0);
        while (zookeeper_process(zh, events) == ZOK && events & ZOOKEEPER_READ) {
            events = ZOOKEEPER_READ;
        }
    }
}

static void on_exists(int rc, const struct Stat *stat, const void *arg)
{
    (void)stat;
    int *answer = (int *)arg;
    assert_int_equal(*answer, OPEN); /* one answer to each */
    *answer = rc;
}

static void write_number(uint8_t *at, uint32_t number)
{
    number = htonl(number);
    memcpy(at, &number, sizeof(number));
}

/* Opens a session, and has the library send a batch of requests; none of it has been read yet. */
static void begin_batch(void)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    socklen_t len = sizeof(address);
    char host[32];
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    snprintf(host, sizeof(host), "127.0.0.1:%d", ntohs(address.sin_port));
    zh = zookeeper_init(host, NULL, TEST_TIMEOUT_MS, NULL, NULL, ZOO_NO_LOG_CLIENTENV);
    assert_non_null(zh);
    zoo_set_servers_resolution_delay(zh, -1); /* none */
    turn(TEST_TIMEOUT_MS);
    server = accept(listener, NULL, NULL);
    uint8_t hello[49];
    while (count_waiting(server) == 0) {
        turn(0);
    }
    assert_int_equal(recv(server, hello, sizeof(hello), MSG_WAITALL), sizeof(hello));
    uint8_t welcome[41] = { 0 }; /* its length, version, timeout, session, password, read-only */
    write_number(welcome, sizeof(welcome) - 4);
    write_number(welcome + 8, TEST_TIMEOUT_MS);
    welcome[19] = 1;
    write_number(welcome + 20, 16);
    assert_int_equal(send(server, welcome, sizeof(welcome), 0), sizeof(welcome));
    while (zoo_state(zh) != ZOO_CONNECTED_STATE) {
        turn(TEST_TIMEOUT_MS);
    }
    int fd;
    int interest;
    struct timeval unused;
    for (int i = 0; i < REQUESTS; i++) {
        answers[i] = OPEN;
        assert_int_equal(zoo_aexists(zh, "/", 0, on_exists, &answers[i]), ZOK);
    }
    assert_int_equal(count_waiting(server), 0);
    assert_int_equal(zookeeper_interest(zh, &fd, &interest, &unused), ZOK);
    assert_true(transport_flush(fd));
}

/* Takes the batch, and prepares the answer to each: there is no such znode. */
static void answer_batch(void)
{
    uint8_t request[REQUEST_BYTES]; /* its length, number, type, path, watch */
    for (int i = 0; i < REQUESTS; i++) {
        assert_int_equal(recv(server, request, sizeof(request), MSG_WAITALL), sizeof(request));
        uint8_t *answer = batch + (ptrdiff_t)i * ANSWER_BYTES; /* its length, number, zxid, error */
        write_number(answer, ANSWER_BYTES - 4);
        memcpy(answer + 4, request + 4, 4);
        write_number(answer + 8, 0);
        write_number(answer + 12, 1);
        write_number(answer + 16, (uint32_t)ZNONODE);
    }
}

static void expect_answers(int count)
{
    for (int i = 0; i < REQUESTS; i++) {
        assert_int_equal(answers[i], i < count ? ZNONODE : ZCONNECTIONLOSS);
    }
}

static void end_batch(void)
{
    close(server);
    while (zoo_state(zh) == ZOO_CONNECTED_STATE) {
        turn(TEST_TIMEOUT_MS);
    }
    zookeeper_close(zh);
}

static int open_listener(void **state)
{
    (void)state;
    listener = socket(AF_INET, SOCK_STREAM, 0);
    const struct sockaddr_in any = { .sin_family = AF_INET,
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    zoo_set_debug_level(0);
    /* What it accepts has this too: the second part of an answer is not to wait for the first one's receipt. */
    assert_int_equal(setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), 0);
    return bind(listener, (const struct sockaddr *)&any, sizeof(any)) || listen(listener, 1);
}

static int close_listener(void **state)
{
    (void)state;
    return close(listener);
}

static void test_answers_are_cut_at_every_byte(void **state)
{
    (void)state;
    for (size_t cut = 1; cut < sizeof(batch); cut++) {
        begin_batch();
        answer_batch();
        assert_int_equal(send(server, batch, cut, 0), cut);
        turn(TEST_TIMEOUT_MS);
        assert_int_equal(send(server, batch + cut, sizeof(batch) - cut, 0), sizeof(batch) - cut);
        while (answers[REQUESTS - 1] == OPEN) {
            turn(TEST_TIMEOUT_MS);
        }
        expect_answers(REQUESTS);
        end_batch();
    }
}

static void test_the_connection_breaks_at_every_byte_of_the_answers(void **state)
{
    (void)state;
    for (size_t cut = 0; cut <= sizeof(batch); cut++) {
        begin_batch();
        answer_batch();
        assert_int_equal(send(server, batch, cut, 0), cut);
        end_batch();
        expect_answers((int)cut / ANSWER_BYTES);
    }
}

/* The server has read so much of the batch, and resets the connection for the rest. */
static void test_the_connection_breaks_at_every_byte_of_the_requests(void **state)
{
    (void)state;
    uint8_t some[REQUESTS * REQUEST_BYTES];
    for (size_t cut = 0; cut < sizeof(some); cut++) {
        begin_batch();
        assert_int_equal(recv(server, some, cut, MSG_WAITALL), cut);
        close(server);
        server = -1;
        int late = OPEN;
        assert_int_equal(zoo_aexists(zh, "/", 0, on_exists, &late), ZOK);
        end_batch();
        expect_answers(0);
        assert_int_equal(late, ZCONNECTIONLOSS);
    }
}

static nlink_t count_threads(void)
{
    struct stat tasks;
    assert_int_equal(stat("/proc/self/task", &tasks), 0);
    return tasks.st_nlink;
}

static void test_the_library_starts_no_thread(void **state)
{
    (void)state;
    nlink_t before = count_threads();
    begin_batch();
    assert_int_equal(count_threads(), before);
    end_batch();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_requests_leave_together, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_what_is_waited_for_has_been_sent, open_pair,
                                        close_pair),
        cmocka_unit_test_setup_teardown(test_answers_arrive_together, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_what_answers_lead_to_leaves_behind_the_last_of_them,
                                        open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_requests_of_our_own, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_full_socket_loses_nothing, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_broken_connection_shows_when_it_is_read, open_pair,
                                        close_pair),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_sent_ends_the_connection, open_pair,
                                        close_pair),
        cmocka_unit_test(test_the_library_starts_no_thread),
        cmocka_unit_test(test_answers_are_cut_at_every_byte),
        cmocka_unit_test(test_the_connection_breaks_at_every_byte_of_the_answers),
        cmocka_unit_test(test_the_connection_breaks_at_every_byte_of_the_requests),
    };
    return cmocka_run_group_tests(tests, open_listener, close_listener);
}
