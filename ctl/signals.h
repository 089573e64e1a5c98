/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SIGNALS_H
#define CTL_SIGNALS_H

/* Signals as flags, and the two ways to wait that they interrupt: poll and flock. */
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Installs the handlers and unblocks all signals. A signal that the parent ignores stays ignored, as nohup expects. */
void signals_init(void);

/* Forks. The child starts with default handlers and all signals blocked, until it calls signals_init or signals_unblock. */
pid_t signals_fork(void);
void signals_unblock(void);

/* Returns and clears a received signal that a command should get, or 0. */
int signals_take(void);

/* The first SIGTERM or SIGINT that was received, or 0. It is never cleared. */
int signals_stop(void);

/* Waits for at most 7 descriptors, a signal or the deadline. A signal since the last call ends the wait at once. */
void signals_poll(struct pollfd *fds, int count, int64_t deadline_ms);

/* Sleeps until the deadline. False: a stop signal was received. */
bool signals_sleep(int64_t deadline_ms);

/* flock that waits until the deadline: 0, -EWOULDBLOCK after it, -EINTR after a stop signal, or another -errno. */
int signals_flock(int fd, int operation, int64_t deadline_ms);

/* The deadline after a duration, which may be CTL_NEVER. */
int64_t signals_after(int64_t duration_ms);

static inline int64_t signals_earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

#endif
