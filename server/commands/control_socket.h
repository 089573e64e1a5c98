/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CONTROL_SOCKET_H
#define SERVER_COMMANDS_CONTROL_SOCKET_H

/*
 * Local zkserver commands reach their running server through a Unix socket, the control socket. Its
 * path is dataDir/zkserver.sock, or version-2/zkserver.sock if only that directory is writable.
 * Only the server's user and root may use the socket. Each connection carries one request line and
 * one reply line, which is "ok TEXT" or "error TEXT":
 *
 *      request             reply
 *      status              ok MODE
 *      snapshot            ok ZXID END
 *      close-session ID    ok closed
 *
 * The reply to `snapshot` means that snapshot.ZXID is durable, and that a complete backup also
 * needs the log up to END. All numbers are hexadecimal. Apache's server does not have the socket,
 * and zkserver runs without it if it cannot create it.
 *
 * This module provides the socket's address and the client side. The server side is in
 * server/runtime/admin/control_port.c.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>
#include <sys/un.h>

enum { CONTROL_LINE_BYTES_MAX = 512, CONTROL_SOCKET_PLACES = 2 };

struct control_address {
    char *path; /* owned */
    /* The address to bind or connect to. It holds the socket's path, or a shorter path through
     * /proc/self/fd/<dir_fd> if the real path is too long. */
    struct sockaddr_un un;
    /* The socket's directory, which is open only if the path is too long for sun_path; otherwise
     * -1. */
    int dir_fd;
};

/* Builds the address of the control socket for data_dir. The argument place selects one of the
 * socket's possible locations, from 0 (preferred) to CONTROL_SOCKET_PLACES - 1. Returns 0 or
 * -errno. The caller must call control_address_fini even after a failure. */
int control_address_init(struct control_address *a, const char *data_dir, int place);
void control_address_fini(struct control_address *a);

/* Connects to the control socket and sends a request. Returns the connected descriptor, -ENOENT if
 * no server is listening, or another -errno. */
int control_socket_send(const char *data_dir, const char *request);
/* Waits for the server's reply, and copies the text after "ok" or "error" into text. A negative
 * timeout_ms waits indefinitely. Returns 0 for "ok", -EREMOTEIO for "error", -ETIMEDOUT on a
 * timeout, or another -errno. After a timeout, the caller may call this function again. */
int control_socket_receive(int fd, int timeout_ms, char text[CONTROL_LINE_BYTES_MAX]);
/* Returns the pid of the process that listens on the control socket, 0 if that process is in
 * another PID namespace, or -errno. */
pid_t control_socket_listener(const char *data_dir);

#endif
