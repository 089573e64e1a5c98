/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_HOLDER_H
#define MOUNTD_HOLDER_H

/*
 * The socket on which a mount's guard (guard.h) offers /dev/fuse and the state to a successor. Its abstract name has the mount's
 * device number, a hash of the mount point, and a random part, so that no other user can take it first. Both ends require the
 * same user. Each message is one byte:
 *
 *      guard                                  successor
 *      HOLDER_SERVED or _VACANT, and fds -->  checks the state; may hang up, and nothing has happened
 *                                        <--  HOLDER_TAKE
 *      has the daemon leave
 *      HOLDER_VACANT                     -->  restores, serves
 *      exits                             <--  HOLDER_RELEASE, from the successor's guard
 *
 * The guard talks to one successor at a time. These messages never change, since the two may be of different releases.
 */
#include <stdbool.h>
#include <stddef.h>

enum holder_message {
    HOLDER_NONE = 0,     /* there is no guard, or it has hung up */
    HOLDER_SERVED = 'S', /* the daemon runs */
    HOLDER_VACANT = 'V', /* it has ended; also sent when that happens */
    HOLDER_TAKE = 'T',
    HOLDER_RELEASE = 'R', /* the guard is to close its descriptors and exit */
};

enum { HOLDER_DEVICE, HOLDER_STATE, HOLDER_LISTENER, HOLDER_CONNECTION, HOLDER_FD_COUNT };

/* All are -1 if absent. */
struct holder_fds {
    int fd[HOLDER_FD_COUNT];
};

#define HOLDER_NO_FDS ((struct holder_fds){ { -1, -1, -1, -1 } })

/* Returns a listening socket for the mount at this absolute path, or -errno. */
int holder_listen(const char *mountpoint);
/* Returns the next connection if it is of this user, else -1. */
int holder_accept(int listener);

/* Connects to the guard of the mount, if it has one. Unless this returns HOLDER_NONE, the caller closes *out. */
enum holder_message holder_connect(const char *mountpoint, struct holder_fds *out);
void holder_close(struct holder_fds *fds);

/* Whether the mount has a guard, and a daemon that is not just dying. Never sends a FUSE request, which could block. */
enum holder_message holder_probe(const char *mountpoint);

/* Sends a packet with the leading descriptors of fds, which may be NULL. */
bool holder_send(int socket, const void *bytes, size_t len, const struct holder_fds *fds);
/* Receives one, and returns its length; 0 at the end. fds may be NULL. */
size_t holder_receive(int socket, void *bytes, size_t len, struct holder_fds *fds);

bool holder_say(int socket, enum holder_message message);
/* Waits for a message, at most timeout_ms unless that is -1. */
enum holder_message holder_hear(int socket, int timeout_ms);

#endif
