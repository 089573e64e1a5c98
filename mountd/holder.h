/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_HOLDER_H
#define MOUNTD_HOLDER_H

/*
 * Implements the Unix socket through which a new daemon, the successor, takes over a mount. The
 * mount's guard process (guard.h), which outlives the daemon, listens on the socket and offers the
 * descriptors of /dev/fuse and of the saved state. The socket's abstract name contains the mount's
 * device number, a hash of the mount point, and a random part, so that no other user can claim the
 * name first. Each end requires its peer to be the same user.
 *
 * Each message is one byte. A takeover proceeds as follows:
 *
 *   1. The guard sends HOLDER_SERVED or HOLDER_VACANT, together with the descriptors.
 *   2. The successor checks the saved state. It may still disconnect without any effect.
 *   3. The successor sends HOLDER_TAKE, and the guard makes the old daemon exit.
 *   4. The guard sends HOLDER_VACANT. The successor restores the state and serves the mount.
 *   5. The successor's own guard sends HOLDER_RELEASE, and the old guard exits.
 *
 * The guard talks to one successor at a time. These messages must never change, because the guard
 * and the successor may come from different releases.
 */
#include <stdbool.h>
#include <stddef.h>

enum holder_message {
    /* No message: the mount has no guard process (guard.h), or that process has closed the
     * connection or has not replied in time. */
    HOLDER_NONE = 0,
    HOLDER_SERVED = 'S', /* the mount's daemon is running */
    /* The mount's daemon has exited. The guard process, which keeps the mount open between daemons,
     * sends this as its first message, or later when the daemon exits. */
    HOLDER_VACANT = 'V',
    HOLDER_TAKE = 'T',
    /* Tells the guard process, which has kept the mount open, to close its descriptors and exit. */
    HOLDER_RELEASE = 'R',
};

enum { HOLDER_DEVICE, HOLDER_STATE, HOLDER_LISTENER, HOLDER_CONNECTION, HOLDER_FD_COUNT };

/* The descriptors that a new daemon needs to take over a mount, indexed by HOLDER_DEVICE and the
 * other constants above. An absent descriptor is -1. */
struct holder_fds {
    int fd[HOLDER_FD_COUNT];
};

#define HOLDER_NO_FDS ((struct holder_fds){ { -1, -1, -1, -1 } })

/* Returns a listening socket for the mount at this absolute path, or -errno. */
int holder_listen(const char *mountpoint);
/* Accepts the next connection. Returns its descriptor, or -1 if that fails or the peer is a
 * different user. */
int holder_accept(int listener);

/* Connects to the guard process, which keeps the mount open between daemons. Returns the guard's
 * first message, or HOLDER_NONE if no guard of the same user replies within a minute. For any other
 * result, the caller must close the descriptors in *out. */
enum holder_message holder_connect(const char *mountpoint, struct holder_fds *out);
void holder_close(struct holder_fds *fds);

/* Finds out whether a daemon serves the mount, by connecting to the guard process, which keeps the
 * mount open between daemons. Returns HOLDER_SERVED if a daemon is running, HOLDER_VACANT if only
 * the guard is left, or HOLDER_NONE if no guard of the same user replies within a minute. After
 * HOLDER_SERVED the function waits briefly, in case the daemon has just been killed. It never sends
 * a FUSE request, which could block. */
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
