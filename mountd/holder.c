/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/holder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"

/* GREETING_MS limits the wait for the first message from the guard process, which keeps the mount
 * open between daemons. The limit is long because the guard may be busy with another new daemon
 * that is waiting for its ZooKeeper session. DYING_MS is the time allowed for a daemon to exit
 * after kill(2). */
enum { NAME_BYTES = 96, BACKLOG = 64, GREETING_MS = 60000, DYING_MS = 500, SILENCE_MS = 3000 };

/* ---- messages ------------------------------------------------------------------------------- */

union fd_room {
    struct cmsghdr align;
    char bytes[CMSG_SPACE(sizeof(struct holder_fds))];
};

bool holder_send(int socket, const void *bytes, size_t len, const struct holder_fds *fds)
{
    union fd_room room = { .bytes = { 0 } };
    struct iovec part = { (void *)bytes, len };
    struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };
    size_t count = 0;
    while (fds != NULL && count < HOLDER_FD_COUNT && fds->fd[count] >= 0) {
        count++;
    }
    if (count > 0) {
        message.msg_control = room.bytes;
        message.msg_controllen = CMSG_SPACE(count * sizeof(int));
        room.align = (struct cmsghdr){ .cmsg_len = CMSG_LEN(count * sizeof(int)),
                                       .cmsg_level = SOL_SOCKET,
                                       .cmsg_type = SCM_RIGHTS };
        memcpy(room.bytes + CMSG_LEN(0), fds->fd, count * sizeof(int));
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL) >= 0;
}

size_t holder_receive(int socket, void *bytes, size_t len, struct holder_fds *fds)
{
    union fd_room room;
    struct iovec part = { bytes, len };
    struct msghdr message = { .msg_iov = &part,
                              .msg_iovlen = 1,
                              .msg_control = fds != NULL ? room.bytes : NULL,
                              .msg_controllen = fds != NULL ? sizeof(room) : 0 };
    ssize_t got;
    do {
        got = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
    } while (got < 0 && errno == EINTR);
    const struct cmsghdr *rights = got > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    if (fds != NULL && rights != NULL && rights->cmsg_type == SCM_RIGHTS) {
        memcpy(fds->fd, room.bytes + CMSG_LEN(0), rights->cmsg_len - CMSG_LEN(0));
    }
    return got > 0 ? (size_t)got : 0;
}

bool holder_say(int socket, enum holder_message message)
{
    const char byte = (char)message;
    return holder_send(socket, &byte, 1, NULL);
}

static enum holder_message hear(int socket, int timeout_ms, struct holder_fds *fds)
{
    char byte = HOLDER_NONE;
    if (poll(&(struct pollfd){ .fd = socket, .events = POLLIN }, 1, timeout_ms) > 0) {
        holder_receive(socket, &byte, 1, fds);
    }
    return (enum holder_message)byte;
}

enum holder_message holder_hear(int socket, int timeout_ms)
{
    return hear(socket, timeout_ms, NULL);
}

void holder_close(struct holder_fds *fds)
{
    for (int i = 0; i < HOLDER_FD_COUNT; i++) {
        if (fds->fd[i] >= 0) {
            close(fds->fd[i]);
        }
    }
    *fds = HOLDER_NO_FDS;
}

/* ---- the socket ----------------------------------------------------------------------------- */

/* Prints the socket's name without its random part, in the form that /proc/net/unix shows. It uses
 * only the kernel's cached attributes of the mount point, so it sends no FUSE request. */
static bool print_prefix(const char *mountpoint, char out[NAME_BYTES])
{
    struct statx stx;
    if (statx(AT_FDCWD, mountpoint, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &stx) != 0) {
        return false;
    }
    uint64_t hash = 0xcbf29ce484222325; /* FNV-1a, which must stay the same in every release */
    for (const char *p = mountpoint; *p != '\0'; p++) {
        hash = (hash ^ (unsigned char)*p) * 0x100000001b3;
    }
    snprintf(out, NAME_BYTES, "@zkfs/%u:%u/%016" PRIx64 "/", stx.stx_dev_major, stx.stx_dev_minor,
             hash);
    return true;
}

/* Creates a socket, and calls fn to bind or connect it to the abstract name. Returns the socket, or
 * -errno. */
static int open_socket(const char *name, int (*fn)(int, const struct sockaddr *, socklen_t))
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    size_t len = strnlen(name, sizeof(address.sun_path));
    memcpy(address.sun_path + 1, name + 1, len - 1);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -errno;
    }
    socklen_t address_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    if (fn(fd, (struct sockaddr *)&address, address_len) != 0) {
        int err = -errno;
        close(fd);
        return err;
    }
    return fd;
}

static int bind_to(int fd, const struct sockaddr *address, socklen_t len)
{
    return bind(fd, address, len) == 0 ? listen(fd, BACKLOG) : -1;
}

static int connect_to(int fd, const struct sockaddr *address, socklen_t len)
{
    return connect(fd, address, len);
}

int holder_listen(const char *mountpoint)
{
    char name[NAME_BYTES];
    uint64_t random;
    if (!print_prefix(mountpoint, name) || getrandom(&random, sizeof(random), 0) < 0) {
        return -errno;
    }
    size_t len = strlen(name);
    snprintf(name + len, sizeof(name) - len, "%016" PRIx64, random);
    return open_socket(name, bind_to);
}

/* Returns fd if its peer runs as the same user as this process. Otherwise closes fd and returns
 * -1. */
static int keep_if_same_user(int fd)
{
    struct ucred peer;
    socklen_t len = sizeof(peer);
    if (fd >= 0 &&
        (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || peer.uid != geteuid())) {
        close(fd);
        return -1;
    }
    return fd >= 0 ? fd : -1;
}

int holder_accept(int listener)
{
    return keep_if_same_user(accept4(listener, NULL, NULL, SOCK_CLOEXEC));
}

static enum holder_message greet(const char *name, int64_t deadline_ms, struct holder_fds *out)
{
    *out = HOLDER_NO_FDS;
    int fd = keep_if_same_user(open_socket(name, connect_to));
    enum holder_message message = HOLDER_NONE;
    if (fd >= 0) {
        if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, SILENCE_MS) == 0) {
            log_info(
                "takeover",
                "the mount's guard is stopped, or busy with another daemon; waiting up to %d s",
                GREETING_MS / 1000);
        }
        int64_t left_ms = deadline_ms - clock_now_ms();
        message = hear(fd, left_ms > 0 ? (int)left_ms : 0, out);
    }
    out->fd[HOLDER_CONNECTION] = fd;
    /* Check that the received /dev/fuse descriptor is still connected. The process that sent it
     * could belong to an unmounted file system that had the same device number. */
    bool is_usable = out->fd[HOLDER_LISTENER] >= 0 &&
                     poll(&(struct pollfd){ .fd = out->fd[HOLDER_DEVICE] }, 1, 0) == 0;
    if (!is_usable) {
        holder_close(out);
    }
    return is_usable ? message : HOLDER_NONE;
}

enum holder_message holder_connect(const char *mountpoint, struct holder_fds *out)
{
    char prefix[NAME_BYTES];
    FILE *sockets = print_prefix(mountpoint, prefix) ? fopen("/proc/net/unix", "re") : NULL;
    enum holder_message message = HOLDER_NONE;
    char *line = NULL;
    size_t cap = 0;
    *out = HOLDER_NO_FDS;
    /* Use one deadline for all attempts, because /proc/net/unix repeats the socket's name for each
     * connection that is waiting to be accepted. */
    int64_t deadline_ms = clock_now_ms() + GREETING_MS;
    while (sockets != NULL && message == HOLDER_NONE && clock_now_ms() < deadline_ms &&
           getline(&line, &cap, sockets) >= 0) {
        line[strcspn(line, "\n")] = '\0';
        const char *name = strstr(line, prefix);
        message = name != NULL ? greet(name, deadline_ms, out) : HOLDER_NONE;
    }
    free(line);
    if (sockets != NULL) {
        fclose(sockets);
    }
    return message;
}

enum holder_message holder_probe(const char *mountpoint)
{
    struct holder_fds fds;
    enum holder_message message = holder_connect(mountpoint, &fds);
    if (message == HOLDER_SERVED &&
        holder_hear(fds.fd[HOLDER_CONNECTION], DYING_MS) == HOLDER_VACANT) {
        message = HOLDER_VACANT;
    }
    holder_close(&fds);
    return message;
}
