/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/control_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/xalloc.h"

static const char socket_name[] = "zkserver.sock";

int control_address_init(struct control_address *a, const char *data_dir, int place)
{
    char *dir = xasprintf("%s%s", data_dir, place == 0 ? "" : "/version-2");
    *a = (struct control_address){ .path = xasprintf("%s/%s", dir, socket_name),
                                   .un.sun_family = AF_UNIX,
                                   .dir_fd = -1 };
    int err = 0;
    if (strlen(a->path) < sizeof(a->un.sun_path)) {
        memcpy(a->un.sun_path, a->path, strlen(a->path));
    } else {
        a->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
        err = a->dir_fd < 0 ? -errno : 0;
        snprintf(a->un.sun_path, sizeof(a->un.sun_path), "/proc/self/fd/%d/%s", a->dir_fd,
                 socket_name);
    }
    free(dir);
    return err;
}

void control_address_fini(struct control_address *a)
{
    if (a->dir_fd >= 0) {
        close(a->dir_fd);
    }
    free(a->path);
    *a = (struct control_address){ .dir_fd = -1 };
}

static int connect_to(const struct sockaddr_un *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) < 0) {
        /* ECONNREFUSED means that a server was killed and has left its socket file behind. */
        int err = errno == ECONNREFUSED ? -ENOENT : -errno;
        close(fd);
        return err;
    }
    return fd;
}

static int connect_in(const char *data_dir)
{
    int fd = -ENOENT;
    for (int place = 0; place < CONTROL_SOCKET_PLACES && fd == -ENOENT; place++) {
        struct control_address address;
        fd = control_address_init(&address, data_dir, place);
        fd = fd < 0 ? fd : connect_to(&address.un);
        control_address_fini(&address);
    }
    return fd;
}

pid_t control_socket_listener(const char *data_dir)
{
    int fd = connect_in(data_dir);
    if (fd < 0) {
        return fd;
    }
    struct ucred peer;
    socklen_t len = sizeof(peer);
    pid_t pid = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 ? peer.pid : 0;
    close(fd);
    return pid;
}

int control_socket_send(const char *data_dir, const char *request)
{
    int fd = connect_in(data_dir);
    if (fd < 0) {
        return fd;
    }
    char *line = xasprintf("%s\n", request);
    int err = send(fd, line, strlen(line), MSG_NOSIGNAL) < 0 ? -errno : 0;
    free(line);
    if (err < 0) {
        close(fd);
    }
    return err < 0 ? err : fd;
}

int control_socket_receive(int fd, int timeout_ms, char text[CONTROL_LINE_BYTES_MAX])
{
    struct pollfd reply = { .fd = fd, .events = POLLIN };
    int ready = poll(&reply, 1, timeout_ms);
    if (ready <= 0) {
        return ready == 0 ? -ETIMEDOUT : -errno;
    }
    /* A single recv is enough, because the server writes its whole reply with one send. */
    char line[CONTROL_LINE_BYTES_MAX];
    ssize_t len = recv(fd, line, sizeof(line), 0);
    if (len <= 0) {
        return len == 0 ? -ECONNRESET : -errno;
    }
    const char *space = memchr(line, ' ', (size_t)len);
    if (!space || line[len - 1] != '\n') {
        return -EPROTO;
    }
    line[len - 1] = '\0';
    snprintf(text, CONTROL_LINE_BYTES_MAX, "%s", space + 1);
    return strncmp(line, "ok ", 3) == 0 ? 0 : -EREMOTEIO;
}
