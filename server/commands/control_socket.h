/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CONTROL_SOCKET_H
#define SERVER_COMMANDS_CONTROL_SOCKET_H

/*
 * The Unix socket through which local commands reach their server: dataDir/zkserver.sock, or version-2/zkserver.sock
 * if only that directory is writable. Only the server's user and root may use it. A connection carries one request
 * line and one reply line, "ok TEXT" or "error TEXT":
 *
 *      status                  ok MODE
 *      snapshot                ok ZXID END     snapshot.ZXID is durable; a complete backup needs the log up to END
 *      close-session ID        ok closed
 *
 * Numbers are hexadecimal. Apache's server and older releases have no socket. Here are its address and the
 * client; the server's end is server/runtime/admin/control_port.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>
#include <sys/un.h>

enum { CONTROL_LINE_BYTES_MAX = 256, CONTROL_SOCKET_PLACES = 2 };

struct control_address {
    char *path;            /* owned */
    struct sockaddr_un un; /* path, or an alias through dir_fd if path is too long */
    int dir_fd;            /* -1: not needed */
};

/* place: from 0 to CONTROL_SOCKET_PLACES - 1, in order of preference. 0 or -errno; call control_address_fini in
 * either case. */
int control_address_init(struct control_address *a, const char *data_dir, int place);
void control_address_fini(struct control_address *a);

/* Connects and sends a request. Returns the descriptor, or -errno: -ENOENT if no server listens. */
int control_socket_send(const char *data_dir, const char *request);
/* Waits for the reply, and copies its TEXT. timeout_ms < 0: no limit. Returns 0 for "ok"; -EREMOTEIO for "error";
 * -ETIMEDOUT, after which it may be called again; or another -errno. */
int control_socket_receive(int fd, int timeout_ms, char text[CONTROL_LINE_BYTES_MAX]);
/* Returns the process that listens at the socket; 0 if it is in another PID namespace; or -errno. */
pid_t control_socket_listener(const char *data_dir);

#endif
