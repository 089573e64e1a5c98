/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/http_port.h"

#include <errno.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/host_lookup.h"
#include "common/list.h"
#include "common/listening.h"
#include "common/xalloc.h"

/* libmicrohttpd stops accepting at its own limit, so that limit leaves room for the connections that
 * make_room has shut down. */
enum { CLOSING_CONNECTIONS_MAX = 20 };

struct http_port {
    struct http_port_options options;
    struct MHD_Daemon *daemon;
    struct thread_queue arrivals; /* struct guest, of http_port_adopt */
    struct guest *guests;         /* taken from there, and not begun by libmicrohttpd yet */
    struct list connections;      /* struct guest, the least recently active first */
    int connection_count;         /* of that list */
};

/* What is known of a connection. libmicrohttpd keeps it, as the connection's context. */
struct guest {
    struct queue_item item; /* first */
    struct guest *next;     /* in guests */
    int fd;
    char *subject;    /* owned */
    struct list link; /* in connections, unless it has been shut down */
    bool is_busy;     /* a request has begun, and its response has not been sent */
};

/* ---- the limit on connections ---------------------------------------------------------------- */

static struct guest *guest_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

static void note_activity(struct http_port *port, struct MHD_Connection *connection, bool is_busy)
{
    struct guest *g = guest_of(connection);
    g->is_busy = is_busy;
    if (!list_is_empty(&g->link)) {
        list_remove(&g->link);
        list_push_back(&port->connections, &g->link);
    }
}

static void forget_connection(struct http_port *port, struct guest *g)
{
    if (!list_is_empty(&g->link)) {
        list_remove(&g->link);
        list_init(&g->link);
        port->connection_count--;
    }
}

/* Ends the connection that has been idle the longest, or else the one whose request has stalled the
 * longest. Otherwise any client could keep the health probes out. */
static void make_room(struct http_port *port)
{
    struct guest *oldest = list_entry(port->connections.next, struct guest, link);
    list_for_each (it, &port->connections) {
        struct guest *g = list_entry(it, struct guest, link);
        if (!g->is_busy) {
            oldest = g;
            break;
        }
    }
    shutdown(oldest->fd, SHUT_RDWR);
    forget_connection(port, oldest);
}

/* ---- a request ------------------------------------------------------------------------------- */

const char *http_request_argument(const struct http_request *r, const char *name)
{
    const char *value = NULL;
    size_t len = 0;
    MHD_lookup_connection_value_n(r->connection, MHD_GET_ARGUMENT_KIND, name, strlen(name), &value,
                                  &len);
    return value && strlen(value) != len ? "" : value;
}

static bool find_digest_credentials(const struct http_request *r, char **user, char **password)
{
    static const char scheme[] = "digest ";
    const char *given =
        MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);
    const char *colon = given ? strchr(given, ':') : NULL;
    if (!colon || strncmp(given, scheme, strlen(scheme)) != 0) {
        return false;
    }
    given += strlen(scheme);
    *user = xstrndup(given, (size_t)(colon - given));
    *password = xstrdup(colon + 1);
    return true;
}

bool http_request_credentials(const struct http_request *r, char **user, char **password)
{
    if (find_digest_credentials(r, user, password)) {
        return true;
    }
    char *theirs = NULL;
    char *name = MHD_basic_auth_get_username_password(r->connection, &theirs);
    if (name && theirs) {
        *user = xstrdup(name);
        *password = xstrdup(theirs);
    }
    bool has_both = name && theirs;
    MHD_free(name);
    MHD_free(theirs);
    return has_both;
}

void http_request_address(const struct http_request *r, struct sockaddr_storage *out)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    *out = (struct sockaddr_storage){ .ss_family = AF_UNSPEC };
    if (info && info->client_addr) {
        memcpy(out, info->client_addr,
               info->client_addr->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                        : sizeof(struct sockaddr_in));
    }
}

static const char *header(const struct http_request *r, const char *name)
{
    return MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, name);
}

bool http_request_asker(const struct http_request *r, struct admin_credentials *out)
{
    const char *scheme = header(r, MHD_HTTP_HEADER_AUTHORIZATION);
    const char *subject = guest_of(r->connection)->subject;
    if (scheme && strcmp(scheme, "ip") == 0) {
        http_request_address(r, &out->address);
    } else if (scheme && strcmp(scheme, "x509") == 0 && subject) {
        out->subject = xstrdup(subject);
    } else {
        return http_request_credentials(r, &out->user, &out->password);
    }
    return true;
}

struct http_origin http_request_site(const struct http_request *r)
{
    return (struct http_origin){
        .host = header(r, "Host"),
        .forwarded = header(r, "X-Forwarded-Host"),
        .origin = header(r, "Origin"),
        .fetch = header(r, "Sec-Fetch-Site"),
        .language = header(r, "Accept-Language"),
    };
}

void http_request_done(struct http_request *r)
{
    MHD_resume_connection(r->connection);
}

static struct MHD_Response *make_response(struct http_request *r)
{
    if (!r->has_file) {
        return MHD_create_response_from_buffer(buf_readable(&r->body), (void *)buf_head(&r->body),
                                               MHD_RESPMEM_MUST_COPY);
    }
    struct MHD_Response *response = MHD_create_response_from_fd64((uint64_t)r->file_bytes, r->fd);
    r->has_file = !response; /* which closes it */
    return response;
}

static enum MHD_Result respond(struct http_request *r)
{
    struct MHD_Response *response = make_response(r);
    if (!response) {
        return MHD_NO;
    }
    MHD_add_response_header(response, "Content-Type", r->content_type);
    MHD_add_response_header(response, "Cache-Control", "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    if (r->policy) {
        MHD_add_response_header(response, "Content-Security-Policy", r->policy);
    }
    for (size_t i = 0; i < sizeof(r->headers) / sizeof(r->headers[0]) && r->headers[i].name; i++) {
        MHD_add_response_header(response, r->headers[i].name, r->headers[i].value);
    }
    enum MHD_Result result =
        MHD_queue_response(r->connection, r->status ? (unsigned)r->status : MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    return result;
}

static bool has_response(const struct http_request *r)
{
    return r->content_type != NULL;
}

static enum http_method method_of(const char *name)
{
    static const struct {
        const char *name;
        enum http_method method;
    } methods[] = { { MHD_HTTP_METHOD_GET, HTTP_GET },
                    { MHD_HTTP_METHOD_HEAD, HTTP_GET },
                    { MHD_HTTP_METHOD_POST, HTTP_POST },
                    { MHD_HTTP_METHOD_PUT, HTTP_PUT },
                    { MHD_HTTP_METHOD_DELETE, HTTP_DELETE } };
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (strcmp(name, methods[i].name) == 0) {
            return methods[i].method;
        }
    }
    return HTTP_OTHER;
}

static void write_upload(struct http_request *r, const char *bytes, size_t len)
{
    while (len > 0 && !r->is_cut) {
        ssize_t written = write(r->upload_fd, bytes, len);
        r->is_cut = written < 0;
        bytes += written;
        len -= (size_t)written;
    }
}

static void take_upload(struct http_request *r, const char *bytes, size_t len)
{
    if (r->upload_fd >= 0) {
        write_upload(r, bytes, len);
        return;
    }
    if (r->upload.len + len > r->upload_bytes_max) {
        r->is_cut = true;
    } else if (!r->is_cut) {
        buf_append(&r->upload, bytes, len);
    }
}

static enum MHD_Result ask(struct http_request *r)
{
    /* First, since the answer may be there before this function ends. */
    MHD_suspend_connection(r->connection);
    if (!thread_queue_try_push(r->port->options.questions, &r->q.item)) {
        MHD_resume_connection(r->connection);
        r->status = MHD_HTTP_SERVICE_UNAVAILABLE;
        r->content_type = "text/plain; charset=utf-8";
    }
    return MHD_YES;
}

static enum MHD_Result greet(struct http_request *r)
{
    const struct http_port_options *o = &r->port->options;
    if (o->greet && !r->is_greeted) {
        r->is_greeted = true;
        if (o->greet(r)) {
            return ask(r);
        }
    }
    r->is_welcome = !has_response(r);
    return r->is_welcome ? MHD_YES : respond(r);
}

/* Called for the headers, for each piece of a body, and for its end; for the first and the last again after a suspension. */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_len, void **state)
{
    (void)version;
    struct http_request *r = *state;
    note_activity(arg, connection, true);
    if (!r) {
        r = xcalloc(1, sizeof(*r));
        r->port = arg;
        r->arg = r->port->options.arg;
        r->connection = connection;
        r->method = method_of(method);
        r->upload_bytes_max = r->port->options.upload_bytes_max;
        r->upload_fd = -1;
        r->url = url;
        *state = r;
    }
    if (!r->is_welcome) {
        return greet(r);
    }
    if (*upload_len > 0) {
        take_upload(r, upload, *upload_len);
        *upload_len = 0;
        return MHD_YES;
    }
    r->url = url;
    return has_response(r) || !r->port->options.begin(r) ? respond(r) : ask(r);
}

static void on_end(void *arg, struct MHD_Connection *connection, void **state,
                   enum MHD_RequestTerminationCode how)
{
    (void)how;
    note_activity(arg, connection, false);
    struct http_request *r = *state;
    if (r) {
        if (r->has_file) {
            close(r->fd);
        }
        if (r->upload_fd >= 0) {
            close(r->upload_fd);
        }
        question_fini(&r->q);
        buf_fini(&r->upload);
        buf_fini(&r->body);
        for (size_t i = 0; i < sizeof(r->headers) / sizeof(r->headers[0]); i++) {
            free(r->headers[i].value);
        }
        free(r->state);
        free(r->policy);
        free(r);
    }
}

/* ---- connections that somebody else has accepted --------------------------------------------- */

static void guest_free(struct guest *g)
{
    if (g) {
        free(g->subject);
        free(g);
    }
}

static void take_arrivals(struct http_port *port)
{
    struct queue_item *chain = thread_queue_pop_all(&port->arrivals);
    while (chain) {
        struct guest *g = (struct guest *)chain;
        chain = chain->next;
        g->next = port->guests;
        port->guests = g;
    }
}

/* The newest on this descriptor. Others on it were closed before they began. */
static struct guest *find_guest(struct http_port *port, int fd)
{
    struct guest *found = NULL;
    struct guest **at = &port->guests;
    while (*at) {
        struct guest *g = *at;
        if (g->fd != fd) {
            at = &g->next;
            continue;
        }
        *at = g->next;
        if (found) {
            guest_free(g);
        } else {
            found = g;
        }
    }
    return found;
}

static void on_connection(void *arg, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
    struct http_port *port = arg;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        forget_connection(port, *context);
        guest_free(*context);
        return;
    }
    int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    take_arrivals(port);
    struct guest *g = find_guest(port, fd);
    *context = g = g ? g : xcalloc(1, sizeof(*g));
    g->fd = fd;
    if (port->connection_count == HTTP_CONNECTIONS_MAX) {
        make_room(port);
    }
    list_push_back(&port->connections, &g->link);
    port->connection_count++;
}

/* ---- the port -------------------------------------------------------------------------------- */

/* A descriptor or -errno. */
static int listen_on(const char *host, int port)
{
    struct addrinfo *found = NULL;
    int rc = host_look_up(host ? host : "0.0.0.0", port, AI_PASSIVE, &found);
    if (rc != 0) {
        return rc == EAI_SYSTEM ? -errno : -EADDRNOTAVAIL;
    }
    int fd = listening_open(found->ai_addr, found->ai_addrlen, 0);
    freeaddrinfo(found);
    return fd;
}

/* Its thread inherits the mask: signals are for the main thread. fd: -1: it listens nowhere. */
static struct MHD_Daemon *start_daemon(struct http_port *port, int fd)
{
    /* With epoll, libmicrohttpd 0.9.75 misses some closes. */
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME |
                     (fd < 0 ? MHD_USE_NO_LISTEN_SOCKET : 0);
    struct MHD_OptionItem listening[] = { { MHD_OPTION_LISTEN_SOCKET, fd, NULL },
                                          { MHD_OPTION_END, 0, NULL } };
    sigset_t all;
    sigset_t old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    struct MHD_Daemon *daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, port, MHD_OPTION_ARRAY,
        fd < 0 ? &listening[1] : listening, MHD_OPTION_CONNECTION_LIMIT,
        (unsigned)(HTTP_CONNECTIONS_MAX + CLOSING_CONNECTIONS_MAX), MHD_OPTION_CONNECTION_TIMEOUT,
        (unsigned)(port->options.idle_timeout_ms + 999) / 1000, MHD_OPTION_NOTIFY_COMPLETED, on_end,
        port, MHD_OPTION_NOTIFY_CONNECTION, on_connection, port, MHD_OPTION_END);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    return daemon;
}

int http_port_open(const struct http_port_options *options, struct http_port **out)
{
    int fd = options->port < 0 ? -1 : listen_on(options->host, options->port);
    if (options->port >= 0 && fd < 0) {
        return fd;
    }
    struct http_port *port = xcalloc(1, sizeof(*port));
    port->options = *options;
    list_init(&port->connections);
    int err = thread_queue_init(&port->arrivals);
    if (err < 0) {
        goto err_fd;
    }
    port->daemon = start_daemon(port, fd);
    if (!port->daemon) {
        err = -ENOMEM;
        goto err_arrivals;
    }
    *out = port;
    return 0;

err_arrivals:
    thread_queue_fini(&port->arrivals);
err_fd:
    if (fd >= 0) {
        close(fd);
    }
    free(port);
    return err;
}

void http_port_adopt(struct http_port *port, int fd, const struct sockaddr_storage *client,
                     char *subject)
{
    struct guest *g = xcalloc(1, sizeof(*g));
    g->fd = fd;
    g->subject = subject;
    thread_queue_push(&port->arrivals, &g->item);
    /* It closes what it cannot serve. */
    MHD_add_connection(port->daemon, fd, (const struct sockaddr *)client,
                       client->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                     : sizeof(struct sockaddr_in));
}

void http_port_close(struct http_port *port)
{
    if (port) {
        MHD_stop_daemon(port->daemon);
        take_arrivals(port);
        while (port->guests) {
            struct guest *g = port->guests;
            port->guests = g->next;
            guest_free(g);
        }
        thread_queue_fini(&port->arrivals);
        free(port);
    }
}
