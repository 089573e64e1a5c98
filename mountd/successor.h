/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_SUCCESSOR_H
#define MOUNTD_SUCCESSOR_H

/*
 * The successor's side of a takeover: decides whether a mount is continued, and gets it from its guard (holder.h). A running
 * daemon is asked to leave only when every check has passed.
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
    const char *ensemble;   /* see successor_name_ensemble */
    struct guard *guard;    /* this process's own, not armed yet */
    pid_t helper;           /* this process's event helper */
    int signal_fd;          /* readable when the user interrupts */
};

/* Returns what identifies the mounted tree from one daemon to the next. The caller frees it. */
char *successor_name_ensemble(const struct mountd_options *o);

/* Takes the mount if it can be continued, once its daemon has left. Otherwise *out has no descriptors, and the mount is made
 * anew. 0; or -EINTR or -EBUSY, which are logged, and nothing has changed. */
int successor_inherit(const struct successor *s, struct holder_fds *out);

/* Begins a step in which a hang would keep other successors out. The guard kills this process unless it begins the next one, or serves, within
 * takeover_timeout and extra_ms. */
void successor_begin_step(const struct successor *s, const char *name, int extra_ms);

/* Returns the extra_ms of a step that reads the whole state. */
int successor_state_ms(int state_fd);

/* Explains an error of fusefs_connect or fusefs_try_connection. The caller frees the text. */
char *successor_describe_connect_error(const struct fusefs_options *o, int err, int timeout_ms,
                                       const char *trouble);

/* Closes the descriptors, and waits until the guard has closed its own. */
void successor_release(struct holder_fds *fds);

#endif
