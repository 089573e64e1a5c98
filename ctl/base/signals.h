/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_SIGNALS_H
#define CTL_BASE_SIGNALS_H

/* Signals as flags, and the two ways to wait that they interrupt: poll and flock. */
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { SIGNALS_SAME_STOP_MS = 200 }; /* stop signals this close count as one */

enum { SIGNALS_POLL_MAX = 7 };

/* The signals of job control have these numbers if the terminal has sent them. From a process they are requests to a server. */
enum {
    SIGNALS_SUSPEND_KEY = NSIG, /* SIGTSTP */
    SIGNALS_TERMINAL_NEEDED,    /* SIGTTIN or SIGTTOU */
    SIGNALS_TERMINAL_ASKED, /* the same signals, sent by zkfsctl for its command; signals_take handles them itself */
    SIGNALS_END,
};

/* Installs the handlers and unblocks all signals. A signal that the parent ignores stays ignored, as nohup expects. With
 * catches_all, the process catches every signal that can be passed on to a command, except those of signals_defer_suspension. */
void signals_init(bool catches_all);

/* Between these calls, which nest, signals_take returns SIGTSTP, SIGTTIN and SIGTTOU, and they do not stop the process. */
void signals_defer_suspension(void);
void signals_allow_suspension(void);

/* Sends SIGTSTP to this process, or with whom 0 to its group, and returns when this process is continued. */
void signals_suspend(pid_t whom);

/* Forks. The child starts with default handlers and all signals blocked, until it calls signals_init or signals_unblock. */
pid_t signals_fork(void);
void signals_unblock(void);

/* Returns and clears a received signal that a command should get, or 0. */
int signals_take(void);

/* Makes signals_take return the number in a child. */
void signals_forward(pid_t child, int number);
/* Clears all received signals, before a command starts. */
void signals_discard(void);

/* The first stop signal that was received, or 0. The value is never cleared. SIGTERM and SIGINT are stop signals. */
int signals_stop(void);

/* Whether SIGHUP and SIGQUIT are stop signals too, as during a wait. */
void signals_stop_at_hangup(bool stops);
/* From now on SIGHUP is never a stop signal. */
void signals_take_hangup_for_reload(void);

/* Sends the caller's process group the signal (0: none) that the keyboard sent while a command had the terminal. */
void signals_share_keyboard(int number);

/* Dies of SIGINT if the exit status stands for SIGINT, or if a calling script got ^C too: bash goes on after a normal exit. */
void signals_die_of_interrupt(int status);

/* Waits for at most SIGNALS_POLL_MAX descriptors, a signal or the deadline. A signal since the last call ends the wait at once. */
void signals_poll(struct pollfd *fds, int count, int64_t deadline_ms);

/* Sleeps until the deadline. False: a stop signal was received. */
bool signals_sleep(int64_t deadline_ms);

/* From the deadline on (CTL_NEVER: not at all), makes calls that block fail with EINTR. A mount ends a call that has waited
 * for a second, unless the call has sent a change. Works before signals_init too. */
void signals_limit_calls(int64_t deadline_ms);

/* flock that waits until the deadline: 0, -CTL_ELOCKED with LOCK_NB, -ETIMEDOUT at the deadline, -EINTR after a stop signal, or
 * another -errno. A deadline that has passed means LOCK_NB. At ^Z the process leaves the queue, stops, and joins the queue again. */
int signals_flock(int fd, int operation, int64_t deadline_ms);

/* The deadline after a duration, which may be CTL_NEVER. */
int64_t signals_after(int64_t duration_ms);

static inline int64_t signals_earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static inline int64_t signals_later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

#endif
