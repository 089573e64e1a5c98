/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/probe.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/host_lookup.h"
#include "server/config/membership.h"
#include "common/security/tls_context.h"

enum { TIMEOUT_S = 5, ANSWER_BYTES_MAX = 64 * 1024 };

/* A connected socket or -errno; each attempt may take TIMEOUT_S. */
static int dial(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    struct timeval timeout = { .tv_sec = TIMEOUT_S };
    if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
        connect(fd, address->ai_addr, address->ai_addrlen) < 0) {
        int status = -errno;
        close(fd);
        return status;
    }
    return fd;
}

int probe_dial(const char *host, int port)
{
    struct addrinfo *found = NULL;
    if (host_look_up(host, port, 0, &found) != 0) {
        return -ENXIO;
    }
    int fd = -EHOSTUNREACH;
    for (struct addrinfo *a = found; a && fd < 0; a = a->ai_next) {
        fd = dial(a);
    }
    freeaddrinfo(found);
    return fd;
}

bool probe_find(const struct config *cfg, struct probe_target *out)
{
    const struct tls_options *tls = NULL;
    struct client_address at = membership_client_address(cfg, CLIENT_ENTRANCE_PLAIN);
    if (at.port < 0) {
        at = membership_client_address(cfg, CLIENT_ENTRANCE_SECURE);
        tls = &cfg->client_tls;
    }
    *out = (struct probe_target){ at.host ? at.host : "localhost", at.port, tls };
    return at.port >= 0;
}

/* A connected socket, with TLS on it or without. */
struct line {
    int fd;
    SSL *ssl; /* NULL: plain */
};

static ssize_t line_recv(const struct line *l, void *bytes, size_t size)
{
    return l->ssl ? SSL_read(l->ssl, bytes, (int)size) : recv(l->fd, bytes, size, 0);
}

/* Sends the word and reads until the server ends the connection. 0 or -errno. */
static int ask(const struct line *l, const char *word, struct buf *answer)
{
    ssize_t sent = l->ssl ? SSL_write(l->ssl, word, 4) : send(l->fd, word, 4, MSG_NOSIGNAL);
    if (sent != 4) {
        return -EIO;
    }
    ssize_t got;
    do {
        got = line_recv(l, buf_reserve(answer, 4096), 4096);
        if (got > 0) {
            answer->len += (size_t)got;
        }
    } while (got > 0 && answer->len < ANSWER_BYTES_MAX);
    return got < 0 ? -EIO : 0;
}

/* Who answers does not matter: it is asked for no secret, and told none. */
static int ask_by_tls(int fd, const struct tls_options *options, const char *word,
                      struct buf *answer)
{
    char *error = NULL;
    struct tls_context *context = tls_context_load(options, &error);
    if (!context) {
        fprintf(stderr, "%s\n", error);
        free(error);
        return -EACCES;
    }
    void (*on_pipe)(int) = signal(SIGPIPE, SIG_IGN); /* OpenSSL writes to a socket as to a file */
    const struct line line = { fd, SSL_new(context->ctx) };
    SSL_set_verify(line.ssl, SSL_VERIFY_NONE, NULL);
    SSL_set_fd(line.ssl, fd);
    int status = SSL_connect(line.ssl) == 1 ? ask(&line, word, answer) : -EPROTO;
    SSL_free(line.ssl);
    tls_context_unref(context);
    signal(SIGPIPE, on_pipe);
    if (status != 0) {
        fprintf(stderr, "cannot send %.4s to the server over TLS: %s; see the server's log\n", word,
                strerror(-status));
    }
    return status;
}

/* The rest of the line that begins with name in srvr's answer, into value. */
static int ask_field(const struct probe_target *target, const char *name, char *value, size_t size)
{
    struct buf answer = BUF_EMPTY;
    int fd = probe_dial(target->host, target->port);
    if (fd < 0) {
        return fd;
    }
    const struct line plain = { fd, NULL };
    int status =
        target->tls ? ask_by_tls(fd, target->tls, "srvr", &answer) : ask(&plain, "srvr", &answer);
    close(fd);
    char *text = buf_take_str(&answer);
    if (status == 0) {
        const char *line = strstr(text, name);
        if (line) {
            line += strlen(name);
            snprintf(value, size, "%.*s", (int)strcspn(line, "\n"), line);
        } else {
            status = -ENOMSG;
        }
    }
    free(text);
    return status;
}

int probe_mode(const struct probe_target *target, char *mode, size_t size)
{
    return ask_field(target, "\nMode: ", mode, size);
}

int probe_zxid(const struct probe_target *target, int64_t *zxid)
{
    char text[32];
    int status = ask_field(target, "\nZxid: 0x", text, sizeof(text));
    if (status == 0) {
        *zxid = (int64_t)strtoull(text, NULL, 16);
    }
    return status;
}
