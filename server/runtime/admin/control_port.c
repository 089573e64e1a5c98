/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/admin/control_port.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/commands/control_socket.h"
#include "server/runtime/admin/admin_internal.h"

static const char module[] = "control";

enum { REQUEST_BYTES_MAX = 256 };

struct control_port {
    struct admin *admin;
    struct control_address address;
    struct listener listener;
    struct list conns;
};

enum conn_state { CONN_READING, CONN_AWAITS_SNAPSHOT, CONN_AWAITS_SESSION_END };

struct control_conn {
    struct list link;
    struct control_port *port;
    struct loop_io io;
    uid_t uid;
    enum conn_state state;
    int64_t zxid;       /* the zxid that the requested snapshot must include */
    int64_t session_id; /* the session that a close-session request is closing */
    size_t len;
    char line[REQUEST_BYTES_MAX];
};

static void conn_free(struct control_conn *c)
{
    loop_io_remove(&c->port->admin->rt->loop, &c->io);
    close(c->io.fd);
    list_remove(&c->link);
    free(c);
}

/* Sends a one-line reply, closes the connection and frees c. A single send is enough, because one
 * short line always fits into the socket's buffer. */
__attribute__((format(printf, 2, 3))) static void reply(struct control_conn *c, const char *fmt,
                                                        ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *line = xvasprintf(fmt, ap);
    va_end(ap);
    size_t len = strlen(line);
    line[len] = '\n';
    (void)send(c->io.fd, line, len + 1, MSG_NOSIGNAL);
    free(line);
    conn_free(c);
}

/* ---- requests -------------------------------------------------------------------------------- */

static const char *why_not_serving(const struct admin *admin)
{
    return admin->storage->is_disk_bad                  ? "its disk is full or failing"
           : runtime_is_standalone(admin->rt)           ? "it is restoring a snapshot"
           : admin->rt->peer->zab.role == STATE_LOOKING ? "it has no quorum"
                                                        : "leader and followers are synchronizing";
}

static void on_status(struct control_conn *c)
{
    struct admin *admin = c->port->admin;
    struct server_view view;
    admin_collect_metrics(admin, &view);
    const struct zab *z = &admin->rt->peer->zab;
    const struct leader_wait wait = leader_find_wait(z);
    if (view.is_serving) {
        reply(c, "ok %s", view.mode);
    } else if (wait.absent_sid >= 0) {
        reply(c,
              "error it waits for server.%" PRId64 ", because server.%" PRId64 " may have lost "
              "writes. Start all voters. If one is gone for good, start it with an empty disk, or "
              "remove its line and run `zkserver force-members`. Only to start afresh with an "
              "empty tree, stop all members, and run `zkserver initialize --force` on each",
              wait.absent_sid, wait.doubted_sid);
    } else if (zab_is_synchronising(z) && z->learner.state == LEARNER_INFO) {
        reply(c,
              "error the elected server.%" PRId64 " waits for more voters; ask it for its status",
              z->learner.leader_sid);
    } else {
        reply(c, "error %s", why_not_serving(admin));
    }
}

/* Handles a request for a snapshot. The request fails during synchronization, because the tree may
 * then be an incomplete copy of the leader's tree. */
static void on_snapshot(struct control_conn *c)
{
    struct admin *admin = c->port->admin;
    const struct peer *p = admin->rt->peer;
    if (p->tree->last_zxid < 0) {
        reply(c, "error it has no database until a leader sends one");
    } else if (admin->storage->is_disk_bad) {
        reply(c, "error %s", why_not_serving(admin));
    } else if (!admin->storage->log || p->is_tree_fuzzy) {
        reply(c, "error its database is being synchronized or restored; retry, or stop it first");
    } else {
        c->state = CONN_AWAITS_SNAPSHOT;
        c->zxid = p->tree->last_zxid;
        storage_request_snapshot(admin->storage);
    }
}

static void on_close_session(struct control_conn *c, int64_t id)
{
    struct admin *admin = c->port->admin;
    if (!admin->rt->peer->is_serving) {
        reply(c, "error the server cannot commit: %s", why_not_serving(admin));
        return;
    }
    bool was_local = peer_close_local_session(admin->rt->peer, id);
    if (!was_local && !session_find(&admin->rt->peer->sessions, id)) {
        reply(c, "error no such session");
        return;
    }
    log_info(module, "closing session 0x%" PRIx64 " at the request of uid %u", (uint64_t)id,
             (unsigned)c->uid);
    c->state = CONN_AWAITS_SESSION_END;
    c->session_id = id;
    if (!was_local) {
        /* Submit the same request that a leader submits when a session expires. */
        const struct request request = { .session_id = id,
                                         .type = OP_CLOSE_SESSION,
                                         .body = SLICE_EMPTY,
                                         .ids = VEC_NULL,
                                         .time_ms = clock_wall_ms(),
                                         .from_sid = admin->rt->peer->zab.ensemble.self_sid };
        struct zab_event submit = { .type = ZAB_ON_SUBMIT, .request = &request };
        runtime_step_zab(admin->rt, &submit);
    }
}

static bool parse_close_session(const char *line, int64_t *id)
{
    static const char verb[] = "close-session ";
    if (strncmp(line, verb, sizeof(verb) - 1) != 0) {
        return false;
    }
    const char *digits = line + sizeof(verb) - 1;
    char *end;
    errno = 0;
    *id = (int64_t)strtoull(digits, &end, 16);
    return errno == 0 && end != digits && *end == '\0';
}

static void on_request(struct control_conn *c)
{
    int64_t id;
    if (strcmp(c->line, "status") == 0) {
        on_status(c);
    } else if (strcmp(c->line, "snapshot") == 0) {
        on_snapshot(c);
    } else if (parse_close_session(c->line, &id)) {
        on_close_session(c, id);
    } else {
        reply(c, "error unknown request");
    }
}

void control_port_turn(struct control_port *port)
{
    if (!port) {
        return;
    }
    const struct peer *p = port->admin->rt->peer;
    list_for_each_safe (it, next, &port->conns) {
        struct control_conn *c = list_entry(it, struct control_conn, link);
        if (c->state != CONN_AWAITS_SESSION_END) {
            continue;
        }
        if (!p->is_serving) {
            reply(c, "error the server stopped serving, so the outcome is unknown; retry");
        } else if (!session_find(&p->sessions, c->session_id)) {
            reply(c, "ok closed");
        }
    }
}

void control_port_on_snapshot(struct control_port *port, int64_t zxid, int error)
{
    if (!port) {
        return;
    }
    /* A server that is not serving also reports the last zxid in its synced log, so that the backup
     * includes those txns. The log may hold a write that was acknowledged to a client, although the
     * leader's COMMIT never reached this server. */
    const struct peer *p = port->admin->rt->peer;
    int64_t end_zxid = p->is_serving ? zxid : p->zab.history.synced_zxid;
    list_for_each_safe (it, next, &port->conns) {
        struct control_conn *c = list_entry(it, struct control_conn, link);
        if (c->state == CONN_AWAITS_SNAPSHOT && error != 0) {
            reply(c, "error %s", strerror(-error));
        } else if (c->state == CONN_AWAITS_SNAPSHOT && zxid >= c->zxid) {
            reply(c, "ok %" PRIx64 " %" PRIx64, (uint64_t)zxid, (uint64_t)end_zxid);
        }
    }
}

/* ---- connections ----------------------------------------------------------------------------- */

static void on_readable(void *arg, uint32_t events)
{
    struct control_conn *c = arg;
    (void)events;
    if (c->state != CONN_READING) {
        conn_free(c); /* the client has hung up */
        return;
    }
    ssize_t got = recv(c->io.fd, c->line + c->len, sizeof(c->line) - c->len, 0);
    if (got <= 0) {
        if (got == 0 || errno != EAGAIN) {
            conn_free(c);
        }
        return;
    }
    c->len += (size_t)got;
    char *end = memchr(c->line, '\n', c->len);
    if (end) {
        *end = '\0';
        loop_io_change(&c->port->admin->rt->loop, &c->io, 0);
        on_request(c);
    } else if (c->len == sizeof(c->line)) {
        reply(c, "error request too long");
    }
}

/* Accepts a connection only from root or from the server's own user. Checking the peer's
 * credentials protects the socket between bind and chmod, and on file systems that ignore modes. */
static void on_accept(void *arg, int fd, const struct sockaddr_storage *peer)
{
    struct control_port *port = arg;
    struct ucred client;
    socklen_t len = sizeof(client);
    (void)peer;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &client, &len) < 0 ||
        (client.uid != 0 && client.uid != geteuid())) {
        close(fd);
        return;
    }
    struct control_conn *c = xmalloc(sizeof(*c));
    *c = (struct control_conn){ .port = port,
                                .io = { fd, EPOLLIN, on_readable, c },
                                .uid = client.uid };
    if (loop_io_add(&port->admin->rt->loop, &c->io) < 0) {
        close(fd);
        free(c);
        return;
    }
    list_push_back(&port->conns, &c->link);
}

static int listen_at(struct control_port *port, int place)
{
    struct control_address *a = &port->address;
    int err = control_address_init(a, port->admin->rt->cfg->data_dir, place);
    if (err == 0) {
        unlink(a->path); /* remove any socket that a killed server left behind */
        err = listener_open_at(&port->listener, &port->admin->rt->loop, (struct sockaddr *)&a->un,
                               sizeof(a->un), 0, on_accept, port);
    }
    if (err == 0) {
        (void)chmod(a->path, S_IRUSR | S_IWUSR);
    } else {
        control_address_fini(a);
    }
    return err;
}

struct control_port *control_port_open(struct admin *admin)
{
    struct control_port *port = xcalloc(1, sizeof(*port));
    port->admin = admin;
    list_init(&port->conns);
    int err = 0;
    for (int place = 0; place < CONTROL_SOCKET_PLACES; place++) {
        err = listen_at(port, place);
        if (err == 0) {
            return port;
        }
    }
    log_warn(module,
             "cannot create the control socket in %s: %s; status and snapshot use the client port, "
             "and close-session is unavailable",
             admin->rt->cfg->data_dir, strerror(-err));
    free(port);
    return NULL;
}

void control_port_close(struct control_port *port)
{
    if (!port) {
        return;
    }
    list_for_each_safe (it, next, &port->conns) {
        reply(list_entry(it, struct control_conn, link), "error it is shutting down");
    }
    unlink(port->address.path);
    listener_close(&port->listener);
    control_address_fini(&port->address);
    free(port);
}
