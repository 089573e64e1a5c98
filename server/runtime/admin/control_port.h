/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_CONTROL_PORT_H
#define SERVER_RUNTIME_ADMIN_CONTROL_PORT_H

/* The server's end of the control socket (commands/control_socket.h). Loop thread. */
#include <stdint.h>

struct admin;
struct control_port;

/* Listens. The server must hold the lock on its data directory. NULL after a warning: the server runs without the
 * socket. All other functions accept NULL. */
struct control_port *control_port_open(struct admin *admin);
/* Fails pending requests, and removes the socket. */
void control_port_close(struct control_port *port);

/* Once per loop iteration: completes close-session requests. */
void control_port_turn(struct control_port *port);
/* snapshot.<zxid> is durable; or the snapshot failed, and error is the -errno. */
void control_port_on_snapshot(struct control_port *port, int64_t zxid, int error);

#endif
