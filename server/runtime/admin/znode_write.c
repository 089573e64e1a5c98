/* SPDX-License-Identifier: Apache-2.0 */
/* Writes from the status page. Each uses its own client session over a socket pair, so ACLs, quotas and the audit log apply. */
#include "server/runtime/admin/admin_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/proto/opcode.h"
#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/admin/znode_edit.h"

struct edit {
    struct list link; /* in admin.edits */
    struct admin *admin;
    struct question *q; /* taken */
    struct loop_io io;  /* the client's end */
    struct buf out;
    struct buf in;
};

static void answer(struct admin *admin, struct question *q)
{
    worker_push(&admin->worker, &q->item);
}

static void end(struct edit *e)
{
    znode_edit_take_answer(e->q->edit, &e->in);
    loop_io_remove(&e->admin->rt->loop, &e->io);
    close(e->io.fd);
    list_remove(&e->link);
    buf_fini(&e->out);
    buf_fini(&e->in);
    answer(e->admin, e->q);
    free(e);
}

static void send_some(struct edit *e)
{
    ssize_t count = send(e->io.fd, buf_head(&e->out), buf_readable(&e->out), MSG_NOSIGNAL);
    buf_consume(&e->out, count > 0 ? (size_t)count : 0);
    if (buf_readable(&e->out) == 0) {
        loop_io_change(&e->admin->rt->loop, &e->io, EPOLLIN);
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
static int connect_to(struct admin *admin, const struct sockaddr_storage *address)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0) {
        return -errno;
    }
    client_port_take(&admin->rt->port, ends[1], address);
    return ends[0];
}

/* Fails if this server does not have the parent, even if the leader has: its ACL is unknown then. */
static enum zk_err inherit_acl(const struct admin *admin, struct znode_edit *edit)
{
    const struct data_tree *tree = admin->rt->peer->tree;
    struct slice path = slice_of_str(edit->path);
    struct slice parent_path;
    struct slice name;
    if (!path_is_valid(path) || !path_split(path, &parent_path, &name)) {
        return ZK_BAD_ARGUMENTS;
    }
    const struct znode *parent = data_tree_find(tree, path_for_client(parent_path));
    if (!parent) {
        return ZK_NO_NODE;
    }
    znode_edit_inherit_acl(edit, data_tree_acl(tree, parent));
    return ZK_OK;
}

void admin_write_begin(struct admin *admin, struct question *q)
{
    struct znode_edit *edit = q->edit;
    struct buf bytes = BUF_EMPTY;
    bool is_editor =
        admin_is_editor(admin, admin_identify(admin, edit->user, edit->password, &bytes));
    buf_fini(&bytes);
    edit->err = is_editor ? ZK_OK : ZK_AUTH_FAILED;
    bool is_serving = admin->rt->peer->is_serving;
    if (is_editor && !edit->is_greeting && edit->type == OP_CREATE && is_serving) {
        edit->err = inherit_acl(admin, edit);
    }
    edit->is_answered = edit->err != ZK_OK || edit->is_greeting;
    int fd = -ENOTCONN;
    if (!edit->is_answered && is_serving) {
        fd = connect_to(admin, &edit->address);
    }
    if (fd < 0) {
        answer(admin, q);
        return;
    }
    struct edit *e = xcalloc(1, sizeof(*e));
    e->admin = admin;
    e->q = q;
    e->io = (struct loop_io){ fd, EPOLLIN | EPOLLOUT, on_event, e };
    znode_edit_print(edit, &e->out);
    list_push_back(&admin->edits, &e->link);
    if (loop_io_add(&admin->rt->loop, &e->io) < 0) {
        end(e);
    }
}

void admin_write_stop(struct admin *admin)
{
    while (!list_is_empty(&admin->edits)) {
        end(list_entry(admin->edits.next, struct edit, link));
    }
}
