/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SYSTEMD_NOTIFY_H
#define COMMON_SYSTEMD_NOTIFY_H

/* The sd_notify(3) protocol, without libsystemd: one datagram to the socket that $NOTIFY_SOCKET names. */

/* Sends state, such as "READY=1". Does nothing if the variable is unset or empty. A failure is logged as a warning. */
void systemd_notify(const char *state);

#endif
