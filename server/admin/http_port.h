/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_HTTP_PORT_H
#define SERVER_ADMIN_HTTP_PORT_H

/*
 * A port that is read with HTTP, on libmicrohttpd, whose one thread reads requests and writes
 * responses and never waits for the server:
 *
 *      request -> begin() -> question -> loop -> admin thread: answer() -> response
 *                    +---- or a response at once -------------------------^
 */
#include <stdbool.h>
#include <sys/socket.h>

#include "common/buf.h"
#include "common/thread_queue.h"
#include "server/admin/admin_credentials.h"
#include "server/admin/http_origin.h"
#include "server/admin/question.h"

struct http_port;

/* Enough for dashboards and probes, and no burden. A further connection ends the one that has been idle the longest. */
enum { HTTP_CONNECTIONS_MAX = 100 };

enum http_method { HTTP_GET, HTTP_POST, HTTP_PUT, HTTP_DELETE, HTTP_OTHER };

struct http_request {
    struct question q; /* first; begin() fills in what it asks */
    struct http_port *port;
    void *connection; /* struct MHD_Connection */
    bool is_greeted;
    bool is_welcome; /* the rest of it is read */
    enum http_method method; /* HEAD counts as GET */
    struct buf upload;       /* what came with it */
    size_t upload_bytes_max; /* greet() may allow more to whom it knows */
    int upload_fd;           /* owned; -1, or what comes is written there in place of upload */
    bool is_cut;             /* there was no room for all of it */
    void *arg;        /* of the port's options */
    const char *url;  /* without its query; for the length of begin() */
    void *state;      /* begin()'s, freed with free() */
    /* The response: */
    int status; /* 200 unless it is set */
    const char *content_type; /* static */
    char *policy;             /* owned: Content-Security-Policy, or NULL */
    struct buf body;
    bool has_file; /* in place of body: */
    int fd;        /* owned */
    int64_t file_bytes;
    struct http_header {
        const char *name; /* static; NULL: none */
        char *value;      /* owned */
    } headers[3];
};

struct http_port_options {
    const char *host; /* NULL: all addresses */
    int port;         /* 0: any; -1: none, and all connections come by http_port_adopt */
    int idle_timeout_ms;
    size_t upload_bytes_max; /* of one request, of anybody: there may be HTTP_CONNECTIONS_MAX of them */
    struct thread_queue *questions; /* to the loop; borrowed. Closed: requests are refused */
    /* Looks at the headers of a request, before what comes with it, on the port's thread. True: q is to be asked first;
     * q.answer makes the response, or leaves that to begin(), and ends with http_request_done. False: nothing is to be
     * asked, and there may be a response. If there is one, the rest of the request is not read. */
    bool (*greet)(struct http_request *r);
    /* Looks at the whole request on the port's thread. True: q is to be asked, q.answer makes the
     * response and ends with http_request_done; false: the response is there. */
    bool (*begin)(struct http_request *r);
    void *arg;
};

/* 0 or -errno. */
int http_port_open(const struct http_port_options *options, struct http_port **out);
/* Serves the client at this address on fd, which may be any stream socket. Takes fd and subject, that of the certificate that
 * he has shown, as Java writes it; NULL: none. Any thread. */
void http_port_adopt(struct http_port *port, int fd, const struct sockaddr_storage *client,
                     char *subject);
/* No question of it is on its way any more. NULL is fine. */
void http_port_close(struct http_port *port);

/* The value of `name=` in the query; NULL: there is none. A value with a NUL is returned as empty, not cut short. On the port's
 * thread, in begin(). */
const char *http_request_argument(const struct http_request *r, const char *name);
/* Where it comes from. */
void http_request_address(const struct http_request *r, struct sockaddr_storage *out);
/* User and password, the caller's: of HTTP's Basic authentication, or as Apache's AdminServer takes them,
 * `Authorization: digest USER:PASSWORD'. False: there are none. */
bool http_request_credentials(const struct http_request *r, char **user, char **password);
/* Who asks, by the same, or by `Authorization: ip' or `x509'. False: he does not say, or has shown no certificate. */
bool http_request_asker(const struct http_request *r, struct admin_credentials *out);
/* What a browser says of the site that it speaks to; the strings live as long as the request. */
struct http_origin http_request_site(const struct http_request *r);
/* The response is there; the request must not be touched any more. */
void http_request_done(struct http_request *r);

#endif
