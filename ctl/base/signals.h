/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_SIGNALS_H
#define CTL_BASE_SIGNALS_H

/* Records received signals so that the main code can handle them later. Also provides versions of
 * poll and flock that these signals interrupt. */
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* If the first SIGTERM or SIGINT is repeated within this time, it counts only once. */
enum { SIGNALS_SAME_STOP_MS = 200 };

enum { SIGNALS_POLL_MAX = 7 };

/* Pseudo signal numbers for job control signals that come from the terminal or from zkfsctl itself.
 * If another process sends such a signal, it keeps its real number, because it is meant as a
 * request to the supervised server. */
enum {
    SIGNALS_SUSPEND_KEY = NSIG, /* SIGTSTP */
    SIGNALS_TERMINAL_NEEDED,    /* SIGTTIN or SIGTTOU */
    /* A job control signal that zkfsctl sent because its command needs the terminal; signals_take
     * handles it internally. */
    SIGNALS_TERMINAL_ASKED,
    SIGNALS_END,
};

/* Installs the signal handlers and unblocks all signals. A signal that the parent ignores normally
 * stays ignored, as nohup expects. If catches_all is true, the process catches every signal that
 * can be forwarded to a command, except SIGTSTP, SIGTTIN and SIGTTOU. */
void signals_init(bool catches_all);

/* From signals_defer_suspension until signals_allow_suspension, SIGTSTP, SIGTTIN and SIGTTOU do not
 * stop the process, and signals_take returns them instead. The calls may be nested. */
void signals_defer_suspension(void);
void signals_allow_suspension(void);

/* Sends SIGTSTP to `whom`, which is this process's pid, or 0 for its whole group. Returns when this
 * process is continued. */
void signals_suspend(pid_t whom);

/* Forks. The child starts with default handlers and all signals blocked, until it calls
 * signals_init or signals_unblock. */
pid_t signals_fork(void);
void signals_unblock(void);

/* Returns a received signal that should be forwarded to a command, and clears it. Returns 0 if no
 * such signal is pending. */
int signals_take(void);

/* Sends a signal to a child process, so that signals_take returns `number` in the child. */
void signals_forward(pid_t child, int number);
/* Discards all pending signals. Callers do this before they start a command. */
void signals_discard(void);

/* Returns the first signal that requested zkfsctl to exit (normally SIGTERM or SIGINT), or 0. The
 * value is never cleared. */
int signals_stop(void);

/* Sets whether SIGHUP and SIGQUIT request an exit just as SIGTERM does. Callers enable this while
 * they wait. */
void signals_stop_at_hangup(bool stops);
/* Ensures that SIGHUP never counts as a request to exit from now on. */
void signals_take_hangup_for_reload(void);

/* Sends a signal to the caller's process group, which missed it because a command owned the
 * terminal when the user pressed the key. Does nothing if `number` is 0, or if the caller is not in
 * the process group of the original zkfsctl process. */
void signals_share_keyboard(int number);

/* Kills this process with SIGINT in two cases: if SIGINT requested the exit and the exit status
 * stands for that signal, or if a calling script also received ^C. After a normal exit, bash would
 * continue the script. */
void signals_die_of_interrupt(int status);

/* Polls at most SIGNALS_POLL_MAX descriptors until one is ready, a signal arrives or the deadline
 * passes. Returns at once if a signal has arrived since the previous call. */
void signals_poll(struct pollfd *fds, int count, int64_t deadline_ms);

/* Sleeps until the deadline. Returns false if a signal has requested zkfsctl to exit. */
bool signals_sleep(int64_t deadline_ms);

/* Makes blocking calls fail with EINTR once the deadline has passed. CTL_NEVER removes the limit. A
 * mount interrupts a call only after it has waited for a second, and not if the call has already
 * sent a write. This function also works before signals_init. */
void signals_limit_calls(int64_t deadline_ms);

/* Calls flock, and waits at most until the deadline. A deadline in the past implies LOCK_NB.
 * Returns 0, -CTL_ELOCKED if LOCK_NB finds the lock taken, -ETIMEDOUT at the deadline, -EINTR if a
 * signal requested an exit, or another -errno. On ^Z, the process leaves the lock's queue and
 * stops; it queues again when it is continued. */
int signals_flock(int fd, int operation, int64_t deadline_ms);

/* Returns the current time plus the duration, or CTL_NEVER if the duration is CTL_NEVER. */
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
