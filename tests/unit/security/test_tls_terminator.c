/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "server/net/tls_terminator.h"
#include "tests/lib/certificates.h"

/* More than any socket holds, so that somebody has to wait for somebody. */
enum { MANY_BYTES = 8 * 1024 * 1024, CONNECTIONS_MAX = 2 };

struct fixture {
    struct certificates made;
    struct tls_options tls;
    struct tls_terminator *front;
    struct sockaddr_in address; /* of the terminator */
    int taken[2]; /* a pipe with the descriptors that the owner was given */
};

static void take(void *arg, int fd, const struct sockaddr_storage *client, const X509 *certificate)
{
    struct fixture *f = arg;
    assert_null(certificate);
    const struct sockaddr_in *from = (const struct sockaddr_in *)client;
    assert_int_equal(ntohl(from->sin_addr.s_addr), INADDR_LOOPBACK);
    assert_int_equal(write(f->taken[1], &fd, sizeof(fd)), sizeof(fd));
}

/* Binds a socket to a free port. It does not listen, so the terminator can bind that port too. */
static int reserve_port(struct sockaddr_in *address)
{
    const int on = 1;
    socklen_t len = sizeof(*address);
    *address =
        (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)address, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)address, &len), 0);
    return fd;
}

static int set_up(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));
    certificates_init(&f->made);
    free(certificates_write(&f->made, "server", "IP:127.0.0.1", NULL));
    f->tls = certificates_options(&f->made, "server", TLS_CLIENT_AUTH_NONE);
    assert_int_equal(pipe2(f->taken, O_CLOEXEC), 0);
    int reserved = reserve_port(&f->address);
    const struct tls_terminator_options options = {
        .name = "test",
        .host = "127.0.0.1",
        .port = ntohs(f->address.sin_port),
        .mode = CHANNEL_EITHER,
        .tls = &f->tls,
        .connections_max = CONNECTIONS_MAX,
        .take = take,
        .arg = f,
    };
    assert_int_equal(tls_terminator_open(&options, &f->front), 0);
    close(reserved);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    tls_terminator_close(f->front);
    close(f->taken[0]);
    close(f->taken[1]);
    certificates_free_options(&f->tls);
    certificates_fini(&f->made);
    free(f);
    return 0;
}

static int dial(const struct fixture *f)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&f->address, sizeof(f->address)), 0);
    return fd;
}

/* The owner's end of the next connection, which waits in its calls. */
static int next_taken(const struct fixture *f)
{
    int fd;
    assert_int_equal(read(f->taken[0], &fd, sizeof(fd)), sizeof(fd));
    assert_int_equal(fcntl(fd, F_SETFL, 0), 0);
    return fd;
}

/* Reads all that comes, says as much as that, and hangs up. */
static void *echo_at_the_end(void *arg)
{
    int fd = next_taken(arg);
    char *bytes = xmalloc(MANY_BYTES);
    size_t len = 0;
    ssize_t got;
    while ((got = read(fd, bytes + len, MANY_BYTES - len)) > 0) {
        len += (size_t)got;
    }
    for (size_t sent = 0; sent < len; sent += (size_t)got) {
        got = write(fd, bytes + sent, len - sent);
        assert_true(got > 0);
    }
    close(fd);
    free(bytes);
    return NULL;
}

/* A client, in plain or by TLS, says much and its end; then much comes back, and an end. */
static void expect_echo(struct fixture *f, SSL *ssl)
{
    pthread_t owner;
    int fd = dial(f);
    assert_int_equal(pthread_create(&owner, NULL, echo_at_the_end, f), 0);
    if (ssl) {
        SSL_set_fd(ssl, fd);
        assert_int_equal(SSL_connect(ssl), 1);
    }
    char piece[16 * 1024];
    memset(piece, 'x', sizeof(piece));
    for (size_t sent = 0; sent < MANY_BYTES; sent += sizeof(piece)) {
        assert_int_equal(ssl ? SSL_write(ssl, piece, sizeof(piece))
                             : write(fd, piece, sizeof(piece)),
                         sizeof(piece));
    }
    if (ssl) {
        SSL_shutdown(ssl);
    } else {
        shutdown(fd, SHUT_WR);
    }
    size_t len = 0;
    ssize_t got;
    do {
        got = ssl ? SSL_read(ssl, piece, sizeof(piece)) : read(fd, piece, sizeof(piece));
        len += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    assert_int_equal(len, MANY_BYTES);
    assert_int_equal(got, 0);
    pthread_join(owner, NULL);
    close(fd);
}

static void test_all_bytes_arrive_both_ways(void **state)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(ctx);
    expect_echo(*state, NULL);
    expect_echo(*state, ssl);
    SSL_free(ssl);
    SSL_CTX_free(ctx);
}

/* Each end of a connection takes the other with it, and makes room for the next one. */
static void test_ends_and_the_limit(void **state)
{
    struct fixture *f = *state;
    char byte;
    int clients[CONNECTIONS_MAX];
    int owners[CONNECTIONS_MAX];
    for (int i = 0; i < CONNECTIONS_MAX; i++) {
        clients[i] = dial(f);
        assert_int_equal(write(clients[i], "x", 1), 1); /* nobody is given one who says nothing */
        owners[i] = next_taken(f);
        assert_int_equal(read(owners[i], &byte, 1), 1);
    }
    int refused = dial(f);
    assert_true(read(refused, &byte, 1) <= 0);
    close(refused);

    close(clients[0]);
    assert_int_equal(read(owners[0], &byte, 1), 0);
    close(owners[0]);
    close(owners[1]);
    assert_int_equal(read(clients[1], &byte, 1), 0);
    close(clients[1]);
    expect_echo(f, NULL);
}

static void test_bad_certificates(void **state)
{
    struct fixture *f = *state;
    struct tls_options tls = f->tls;
    struct tls_terminator *front = NULL;
    char nowhere[] = "/nowhere.pem";
    tls.key_store.location = nowhere;
    const struct tls_terminator_options options = { .name = "test",
                                                    .host = "127.0.0.1",
                                                    .tls = &tls };
    assert_int_equal(tls_terminator_open(&options, &front), -EKEYREJECTED);
    assert_null(front);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_all_bytes_arrive_both_ways, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_ends_and_the_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_bad_certificates, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
