/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_HOLDER_H
#define MOUNTD_HOLDER_H

/*
 * Implements the Unix socket through which a new daemon, the successor, takes over a mount. The
 * mount's guard process (guard.h), which outlives the daemon, listens on the socket and offers the
 * descriptors of /dev/fuse and of the saved state. The socket's abstract name contains the mount's
 * device number, a hash of the mount point, and a random part, so that no other user can claim the
 * name first. Each end requires its peer to be the same user. Each message is one byte:
 *
 *   guard                                  successor
 *   HOLDER_SERVED or _VACANT, and fds -->  checks the state; may disconnect with no effect
 *                                     <--  HOLDER_TAKE
 *   makes the old daemon exit
 *   HOLDER_VACANT                     -->  restores the state, and serves the mount
 *   exits                             <--  HOLDER_RELEASE, from the successor's guard
 *
 * The guard talks to one successor at a time. These messages must never change, because the guard
 * and the successor may come from different releases.
 */
#include <stdbool.h>
#include <stddef.h>

enum holder_message {
    HOLDER_NONE = 0,     /* there is no guard, or it has closed the connection */
    HOLDER_SERVED = 'S', /* the mount's daemon is running */
    /* The mount's daemon has exited. The guard sends this as its greeting, or when the daemon exits
     * later. */
    HOLDER_VACANT = 'V',
    HOLDER_TAKE = 'T',
    HOLDER_RELEASE = 'R', /* tells the guard to close its descriptors and exit */
};

enum { HOLDER_DEVICE, HOLDER_STATE, HOLDER_LISTENER, HOLDER_CONNECTION, HOLDER_FD_COUNT };

/* The descriptors that are involved in a takeover, indexed by HOLDER_DEVICE and the other constants
 * above. An absent descriptor is -1. */
struct holder_fds {
    int fd[HOLDER_FD_COUNT];
};

#define HOLDER_NO_FDS ((struct holder_fds){ { -1, -1, -1, -1 } })

/* Returns a listening socket for the mount at this absolute path, or -errno. */
int holder_listen(const char *mountpoint);
/* Accepts the next connection. Returns its descriptor, or -1 if that fails or the peer is a
 * different user. */
int holder_accept(int listener);

/* Connects to the mount's guard, and returns the guard's greeting, or HOLDER_NONE if there is no
 * guard. For any other result, the caller must close the descriptors in *out. */
enum holder_message holder_connect(const char *mountpoint, struct holder_fds *out);
void holder_close(struct holder_fds *fds);

/* Returns HOLDER_SERVED if the mount has a running daemon, HOLDER_VACANT if only its guard is left,
 * or HOLDER_NONE if it has no guard. It waits briefly, in case the daemon has just been killed. It
 * never sends a FUSE request, which could block. */
enum holder_message holder_probe(const char *mountpoint);

/* Sends a packet, together with the descriptors in fds up to the first that is -1. fds may be NULL.
 * Returns true on success. */
bool holder_send(int socket, const void *bytes, size_t len, const struct holder_fds *fds);
/* Receives a packet, and stores any descriptors that came with it in fds, which may be NULL.
 * Returns the packet's length, or 0 on an error or at the end of the connection. */
size_t holder_receive(int socket, void *bytes, size_t len, struct holder_fds *fds);

bool holder_say(int socket, enum holder_message message);
/* Waits up to timeout_ms for a message, or indefinitely if timeout_ms is -1. Returns HOLDER_NONE if
 * no message arrives. */
enum holder_message holder_hear(int socket, int timeout_ms);

#endif
