/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_READY_H
#define SERVER_COMMANDS_READY_H

/* Tells whoever started the server that it listens to clients, or that it stops: a line on a descriptor,
 * and systemd's notification socket. A quorum may come later. Failures are logged, since
 * nobody is served worse for them. */

/* Writes `ready port=N\n` to fd, unless fd < 0, and closes it; then READY=1 to $NOTIFY_SOCKET if
 * set. */
void ready_announce(int fd, int client_port);

/* STOPPING=1 to $NOTIFY_SOCKET if set. */
void ready_announce_stop(void);

#endif
