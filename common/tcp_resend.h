/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_TCP_RESEND_H
#define COMMON_TCP_RESEND_H

/*
 * Lets a TCP connection recover soon after a blip. TCP's exponential back-off would stretch a blip
 * of two seconds to a silence of more than three, which uses up the lease of a lock. Errors are
 * ignored, because the connection works without these options.
 */

/* Retransmits at equal intervals while little is in flight, and from Linux 6.15 on at least once a
 * second. It sets TCP_USER_TIMEOUT, so set your own value afterwards. */
void tcp_resend_sooner(int fd);
/* Restores the back-off. Call it before closing, so that the kernel does not go on sending to a
 * dead host every second. */
void tcp_resend_as_usual(int fd);

#endif
