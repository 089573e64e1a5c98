/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_SUCCESSOR_H
#define MOUNTD_SUCCESSOR_H

/*
 * Implements the new daemon's side of a takeover, in which it continues an existing mount as the
 * successor of the previous daemon. The module decides whether the mount can be continued, and
 * obtains its descriptors from the mount's guard process (holder.h). A running daemon is told to
 * exit only after every check has passed.
 */
#include <stdbool.h>
#include <sys/types.h>

struct fusefs_options;
struct guard;
struct holder_fds;
struct mountd_options;

struct successor {
    const struct mountd_options *options;
    const char *mountpoint; /* absolute */
    const char *ensemble;   /* identifies the mounted tree; see successor_name_ensemble */
    /* The new daemon's own guard process, which will keep the mount open if the daemon exits. It
     * does not hold the mount yet. */
    struct guard *guard;
    /* The process ID of the helper process that raises inotify events for the new daemon. */
    pid_t helper;
    int signal_fd; /* becomes readable when the user interrupts the takeover */
};

/* Returns a string that identifies the mounted tree across daemons: the connection string, or the
 * directory of an embedded server. The caller must free it. */
char *successor_name_ensemble(const struct mountd_options *o);

/* Takes over the existing mount if it can be continued, and returns 0 with its descriptors in *out
 * once the old daemon has exited. If a new mount has to be made instead, it returns 0 with no
 * descriptors in *out. If the takeover is interrupted or refused, it logs the reason and returns
 * -EINTR or -EBUSY. Nothing has changed then, unless the failure came after the old daemon was told
 * to exit. */
int successor_inherit(const struct successor *s, struct holder_fds *out);

/* Begins a named stage of the takeover, and sets a deadline of takeover_timeout (at least 3
 * seconds) plus extra_ms. This process must begin the next stage, or start to serve the mount,
 * before the deadline. Otherwise its guard process (guard.h) kills it, because a hung process would
 * prevent other daemons from taking over the mount. */
void successor_begin_step(const struct successor *s, const char *name, int extra_ms);

/* Returns the time in milliseconds to allow for reading the whole saved state in state_fd. Pass the
 * result to successor_begin_step as extra_ms. */
int successor_state_ms(int state_fd);

/* Explains an error of fusefs_connect or fusefs_try_connection. The caller frees the text. */
char *successor_describe_connect_error(const struct fusefs_options *o, int err, int timeout_ms,
                                       const char *trouble);

/* Tells the old daemon's guard process, which has kept the mount open, to exit. Waits a few seconds
 * at most for that process to close its descriptors, and then closes the descriptors in fds. */
void successor_release(struct holder_fds *fds);

#endif
