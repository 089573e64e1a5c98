/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SYSTEMD_NOTIFY_H
#define COMMON_SYSTEMD_NOTIFY_H

/* Notifies systemd by the sd_notify(3) protocol, without libsystemd. Each notification is one
 * datagram to the socket that $NOTIFY_SOCKET names. */

/* Sends state, such as "READY=1", to systemd. Does nothing if $NOTIFY_SOCKET is unset or empty. A
 * failure is logged as a warning. */
void systemd_notify(const char *state);

#endif
