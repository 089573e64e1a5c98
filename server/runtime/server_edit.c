/* SPDX-License-Identifier: Apache-2.0 */
/* Changes that are asked for over HTTP. Each is a client of its own at the other end of a pair of
 * sockets: only a client's way, with its rights, leads to a znode. Loop thread. */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "server/admin/znode_edit.h"

struct edit {
    struct list link; /* in admin.edits */
    struct server *server;
    struct question *q; /* taken */
    struct loop_io io;  /* the client's end */
    struct buf out;
    struct buf in;
};

/* ---- who may --------------------------------------------------------------------------------- */

static bool has_word(const char *list, struct slice word)
{
    for (const char *at = list; at && *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        if (len == slice_size(word) && memcmp(at, word.data, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

/* Any password proves some id of the scheme digest; which of them count here is configured. */
bool server_is_editor(const struct server *s, struct vec ids)
{
    bool found = false;
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        found |= slice_eq_str(id.scheme, "digest") && has_word(s->cfg->admin_editors, id.id);
    }
    return found;
}

/* ---- one of them ----------------------------------------------------------------------------- */

static void answer(struct server *s, struct question *q)
{
    worker_push(&s->admin.worker, &q->item);
}

static void end(struct edit *e)
{
    znode_edit_take_answer(e->q->edit, &e->in);
    loop_io_remove(&e->server->loop, &e->io);
    close(e->io.fd);
    list_remove(&e->link);
    buf_fini(&e->out);
    buf_fini(&e->in);
    answer(e->server, e->q);
    free(e);
}

static void send_some(struct edit *e)
{
    ssize_t count = send(e->io.fd, buf_head(&e->out), buf_readable(&e->out), MSG_NOSIGNAL);
    buf_consume(&e->out, count > 0 ? (size_t)count : 0);
    if (buf_readable(&e->out) == 0) {
        loop_io_change(&e->server->loop, &e->io, EPOLLIN);
    }
}

/* The server closes the connection behind its last answer, or when it cannot serve any more. */
static void on_event(void *arg, uint32_t events)
{
    struct edit *e = arg;
    (void)events;
    ssize_t count;
    if (buf_readable(&e->out) > 0) {
        send_some(e);
    }
    while ((count = recv(e->io.fd, buf_reserve(&e->in, 4096), 4096, 0)) > 0) {
        e->in.len += (size_t)count;
    }
    if (count == 0 || errno != EAGAIN) {
        end(e);
    }
}

/* A descriptor or -errno. */
static int connect_to(struct server *s, const struct sockaddr_storage *address)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) {
        return -errno;
    }
    client_port_take(&s->port, ends[1], address);
    return ends[0];
}

void server_edit_begin(struct server *s, struct question *q)
{
    struct znode_edit *edit = q->edit;
    struct buf bytes = BUF_EMPTY;
    bool is_editor = server_is_editor(s, server_identify(s, edit->user, edit->password, &bytes));
    buf_fini(&bytes);
    int fd = is_editor && !edit->is_greeting ? connect_to(s, &edit->address) : -EACCES;
    if (fd < 0) {
        edit->is_answered = !is_editor || edit->is_greeting;
        edit->err = is_editor ? ZK_OK : ZK_AUTH_FAILED;
        answer(s, q);
        return;
    }
    struct edit *e = xcalloc(1, sizeof(*e));
    e->server = s;
    e->q = q;
    e->io = (struct loop_io){ fd, EPOLLIN | EPOLLOUT, on_event, e };
    znode_edit_print(edit, &e->out);
    list_push_back(&s->admin.edits, &e->link);
    if (loop_io_add(&s->loop, &e->io) < 0) {
        end(e);
    }
}

void server_edit_stop(struct server *s)
{
    while (!list_is_empty(&s->admin.edits)) {
        end(list_entry(s->admin.edits.next, struct edit, link));
    }
}
