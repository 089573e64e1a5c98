/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_CONTROL_PORT_H
#define SERVER_RUNTIME_ADMIN_CONTROL_PORT_H

/* Serves the control socket (commands/control_socket.h), through which commands on the same host
 * send requests to the server. Call these functions on the event loop's thread. */
#include <stdint.h>

struct admin;
struct control_port;

/* Starts listening on the control socket. The server must hold the lock on its data directory. On
 * failure, logs a warning and returns NULL, and the server runs without the socket. All other
 * control_port functions accept NULL. */
struct control_port *control_port_open(struct admin *admin);
/* Replies to the pending requests with an error, removes the control socket, and frees port. */
void control_port_close(struct control_port *port);

/* Replies to the close-session requests that have finished. Call it once per loop iteration. */
void control_port_turn(struct control_port *port);
/* Replies to the requests that are waiting for a snapshot. error is 0 if snapshot.<zxid> is now
 * durable, or -errno if the snapshot failed. */
void control_port_on_snapshot(struct control_port *port, int64_t zxid, int error);

#endif
