/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/clock.h"
#include "ctl/base/child.h"
#include "ctl/base/program.h"
#include "ctl/base/say.h"
#include "ctl/base/watchdog.h"

enum { INTERRUPT_EVERY_MS = 100, BRIEF_STOP_MS = 200 };

static const int suspending[] = { SIGTSTP, SIGTTIN, SIGTTOU };
enum { SUSPENDING = sizeof(suspending) / sizeof(suspending[0]) };

/* Counts each signal. Only the handler writes these counters, so no real-time signal is lost. */
static volatile sig_atomic_t received[SIGNALS_END];
static sig_atomic_t taken[SIGNALS_END];
static struct sigaction inherited[NSIG]; /* the previous action of each caught signal */
static sigset_t caught;
static volatile sig_atomic_t stop_signal;
static volatile sig_atomic_t stops_at_hangup;
static volatile sig_atomic_t is_hangup_reload;
static volatile sig_atomic_t has_keyboard_interrupt;
static volatile sig_atomic_t is_in_flock;
static int deferrals;
static int64_t limit_ms = CTL_NEVER; /* the deadline given to signals_limit_calls */
static int wake[2] = { -1, -1 };

/* ---- the handler ----------------------------------------------------------------------------- */

static bool is_suspending(int number)
{
    return number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

static bool is_stopping(int number)
{
    return number == SIGTERM || number == SIGINT ||
           (stops_at_hangup && ((number == SIGHUP && !is_hangup_reload) || number == SIGQUIT));
}

/* Returns true if the kernel raises this signal when the process faults or exceeds a limit. */
static bool is_fault(int number)
{
    return number == SIGSEGV || number == SIGBUS || number == SIGFPE || number == SIGILL ||
           number == SIGTRAP || number == SIGSYS || number == SIGXCPU;
}

/* Returns the number under which signals_take should see the signal. Returns 0 for a signal that
 * this process caused itself, through a timer, a write or the exit of a child. */
static int classify(int number, const siginfo_t *info)
{
    siginfo_t child;
    bool is_from_kernel = info->si_code > 0;
    bool is_own =
        is_from_kernel ? number == SIGALRM : info->si_code == SI_TIMER || info->si_pid == getpid();
    if (!is_suspending(number)) {
        return is_own || number == SIGCHLD ? 0 : number;
    }
    if (is_from_kernel || (info->si_code == SI_QUEUE && info->si_pid == getppid())) {
        return number == SIGTSTP ? SIGNALS_SUSPEND_KEY : SIGNALS_TERMINAL_NEEDED;
    }
    bool is_from_child =
        waitid(P_PID, (id_t)info->si_pid, &child, WEXITED | WNOHANG | WNOWAIT) == 0;
    return is_own || is_from_child ? SIGNALS_TERMINAL_ASKED : number;
}

/* Returns true if the signal duplicates a SIGINT or SIGTERM that has just arrived. One ^C can be
 * delivered twice: by the terminal, and by a parent such as timeout(1). */
static bool is_echo_of_stop(int number)
{
    static int64_t stopped_ms;
    if (number != SIGINT && number != SIGTERM) {
        return false;
    }
    if (!stop_signal) {
        stopped_ms = clock_boot_ms();
    }
    return stop_signal == number && clock_boot_ms() < stopped_ms + SIGNALS_SAME_STOP_MS;
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    int saved_errno = errno;
    (void)context;
    if (info->si_code > 0 && is_fault(number)) {
        sigaction(number, &inherited[number], NULL);
        raise(number);
    } else if (!is_echo_of_stop(number)) {
        int kind = classify(number, info);
        if (kind != 0) { /* several threads can receive SIGCHLD at once */
            received[kind]++;
        }
    }
    if (number == SIGINT && info->si_code == SI_KERNEL) {
        has_keyboard_interrupt = 1;
    }
    if (!stop_signal && is_stopping(number)) {
        stop_signal = number;
    }
    if (is_in_flock && (stop_signal || is_suspending(number))) {
        alarm(1); /* the signal may have arrived just before flock began to wait */
    }
    (void)!write(wake[1], "", 1);
    errno = saved_errno;
}

static void set_handler(int number, int flags)
{
    const struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | flags };
    if (sigaction(number, &action, &inherited[number]) == 0) {
        sigaddset(&caught, number);
    }
}

static void catch_unless_ignored(int number, int flags)
{
    struct sigaction old;
    if (sigismember(&caught, number) == 0 && sigaction(number, NULL, &old) == 0 &&
        old.sa_handler != SIG_IGN) {
        set_handler(number, flags);
    }
}

static void release(int number)
{
    if (sigismember(&caught, number) == 1) {
        signal(number, SIG_DFL);
        sigdelset(&caught, number);
    }
}

void signals_unblock(void)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

void signals_init(bool catches_all)
{
    static const int optional[] = { SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2 };
    if (pipe2(wake, O_CLOEXEC | O_NONBLOCK) != 0) {
        exit(say_cannot("create", "a pipe", -errno));
    }
    set_handler(SIGTERM, 0);
    set_handler(SIGALRM, 0);
    if (catches_all) {
        /* If systemd ignores SIGPIPE, the supervised server must inherit that. */
        catch_unless_ignored(SIGPIPE, 0);
    } else {
        set_handler(SIGPIPE, 0);
    }
    set_handler(SIGCHLD, SA_RESTART);
    catch_unless_ignored(SIGCONT, SA_RESTART);
    for (size_t i = 0; i < sizeof(optional) / sizeof(optional[0]); i++) {
        catch_unless_ignored(optional[i], 0);
    }
    for (int number = 1; catches_all && number < NSIG; number++) {
        if (!is_suspending(number)) {
            catch_unless_ignored(number, SA_RESTART);
        }
    }
    signals_unblock();
}

pid_t signals_fork(void)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    pid_t pid = fork();
    if (pid != 0) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        return pid;
    }
    for (int number = 1; number < NSIG; number++) {
        release(number);
    }
    signals_discard();
    stop_signal = 0;
    deferrals = 0;
    close(wake[0]);
    close(wake[1]);
    return 0;
}

/* ---- received signals ------------------------------------------------------------------------ */

static bool take(int number)
{
    if (taken[number] == received[number]) {
        return false;
    }
    bool is_queued = number >= SIGRTMIN && number <= SIGRTMAX;
    taken[number] = is_queued ? taken[number] + 1 : received[number];
    return true;
}

/* Stops this process briefly with SIGTTIN, because sudo hands over the terminal only when its own
 * child stops with that signal. A process that holds a lock must not stay stopped, so a timer sends
 * SIGCONT. */
static void stop_briefly(void)
{
    timer_t timer;
    struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT };
    const struct timespec pause = { .tv_nsec = BRIEF_STOP_MS * 1000000L };
    if (deferrals == 0 || timer_create(CLOCK_MONOTONIC, &event, &timer) != 0) {
        return;
    }
    if (timer_settime(timer, 0, &(struct itimerspec){ pause, pause }, NULL) == 0) {
        release(SIGTTIN);
        raise(SIGTTIN);
        catch_unless_ignored(SIGTTIN, 0);
    }
    timer_delete(timer);
}

int signals_take(void)
{
    if (take(SIGNALS_TERMINAL_ASKED)) {
        stop_briefly();
    }
    for (int number = 1; number <= SIGNALS_TERMINAL_NEEDED; number++) {
        if (take(number)) {
            return number;
        }
    }
    return 0;
}

void signals_forward(pid_t child, int number)
{
    if (number < NSIG) {
        kill(child, number);
    } else {
        sigqueue(child, number == SIGNALS_SUSPEND_KEY ? SIGTSTP : SIGTTIN, (union sigval){ 0 });
    }
}

void signals_discard(void)
{
    for (int number = 1; number < SIGNALS_END; number++) {
        taken[number] = received[number];
    }
}

int signals_stop(void)
{
    return stop_signal;
}

void signals_stop_at_hangup(bool stops)
{
    stops_at_hangup = stops;
}

void signals_take_hangup_for_reload(void)
{
    is_hangup_reload = 1;
}

void signals_share_keyboard(int number)
{
    if (number && getpgrp() == child_home_group()) {
        if (number == SIGINT && sigismember(&caught, SIGINT) == 1) {
            has_keyboard_interrupt = 1;
        }
        kill(0, number);
    }
}

void signals_die_of_interrupt(int status)
{
    bool has_caller_in_group = getpgrp() != getpid();
    if ((stop_signal == SIGINT && status == CTL_EXIT_SIGNAL + SIGINT) ||
        (has_keyboard_interrupt && has_caller_in_group)) {
        fflush(NULL);
        release(SIGINT);
        raise(SIGINT);
    }
}

/* ---- job control ----------------------------------------------------------------------------- */

void signals_defer_suspension(void)
{
    deferrals++;
    for (int i = 0; i < SUSPENDING; i++) {
        /* No SA_RESTART, since these signals must interrupt flock. */
        catch_unless_ignored(suspending[i], 0);
    }
}

static bool take_suspension(void)
{
    bool is_taken = take(SIGNALS_SUSPEND_KEY);
    is_taken = take(SIGNALS_TERMINAL_NEEDED) || is_taken;
    for (int i = 0; i < SUSPENDING; i++) {
        is_taken = take(suspending[i]) || is_taken;
    }
    return is_taken;
}

void signals_allow_suspension(void)
{
    zk_assert(deferrals > 0);
    if (--deferrals == 0) {
        for (int i = 0; i < SUSPENDING; i++) {
            release(suspending[i]);
        }
        take_suspension();
    }
}

void signals_suspend(pid_t whom)
{
    zk_assert(deferrals > 0);
    release(SIGTSTP);
    kill(whom, SIGTSTP);
    catch_unless_ignored(SIGTSTP, 0);
}

/* ---- waiting --------------------------------------------------------------------------------- */

int64_t signals_after(int64_t duration_ms)
{
    return duration_ms == CTL_NEVER ? CTL_NEVER : clock_boot_ms() + duration_ms;
}

void signals_poll(struct pollfd *fds, int count, int64_t deadline_ms)
{
    zk_assert(count <= SIGNALS_POLL_MAX);
    struct pollfd all[SIGNALS_POLL_MAX + 1] = { { .fd = wake[0], .events = POLLIN } };
    for (int i = 0; i < count; i++) {
        all[i + 1] = (struct pollfd){ .fd = fds[i].fd, .events = fds[i].events };
    }
    int timeout_ms = -1;
    if (deadline_ms != CTL_NEVER) {
        int64_t left_ms = signals_earlier(deadline_ms - clock_boot_ms(), INT_MAX);
        timeout_ms = left_ms > 0 ? (int)left_ms : 0;
    }
    if (poll(all, (nfds_t)count + 1, timeout_ms) < 0 || all[0].revents) {
        char bytes[256];
        (void)!read(wake[0], bytes, sizeof(bytes));
    }
    for (int i = 0; i < count; i++) {
        fds[i].revents = all[i + 1].revents;
    }
}

bool signals_sleep(int64_t deadline_ms)
{
    while (!stop_signal && clock_boot_ms() < deadline_ms) {
        signals_poll(NULL, 0, deadline_ms);
    }
    return !stop_signal;
}

/* Arranges for SIGALRM at the deadline. The timer then repeats, because one signal could arrive
 * just before the call that it should interrupt. */
static void set_timer(int64_t deadline_ms)
{
    struct itimerval timer = { 0 };
    if (deadline_ms != CTL_NEVER) {
        int64_t left_ms = signals_later(deadline_ms - clock_boot_ms(), 1);
        timer = (struct itimerval){ .it_value = { left_ms / 1000, left_ms % 1000 * 1000 },
                                    .it_interval = { 0, INTERRUPT_EVERY_MS * 1000L } };
    }
    setitimer(ITIMER_REAL, &timer, NULL);
}

void signals_limit_calls(int64_t deadline_ms)
{
    limit_ms = deadline_ms;
    set_handler(SIGALRM, 0);
    set_timer(deadline_ms);
}

/* Calls flock once, with a deadline. An interrupted flock loses its position in the lock's queue,
 * so signals that should not end the wait are blocked. */
static int flock_until(int fd, int operation, int64_t deadline_ms)
{
    sigset_t blocked;
    sigset_t before;
    sigemptyset(&blocked);
    for (int number = 1; number < NSIG; number++) {
        if (sigismember(&caught, number) == 1 && !is_stopping(number) && !is_suspending(number) &&
            number != SIGALRM) {
            sigaddset(&blocked, number);
        }
    }
    if (clock_boot_ms() >= deadline_ms) {
        operation |= LOCK_NB;
        deadline_ms = CTL_NEVER;
    }
    set_timer(deadline_ms);
    sigprocmask(SIG_BLOCK, &blocked, &before);
    int err = watchdog_flock(fd, operation);
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (err == -EINTR && clock_boot_ms() >= deadline_ms) {
        return -ETIMEDOUT;
    }
    if (err == -EOVERFLOW) {
        return -CTL_ECOUNTER;
    }
    return err == -EWOULDBLOCK && (operation & LOCK_NB) ? -CTL_ELOCKED : err;
}

int signals_flock(int fd, int operation, int64_t deadline_ms)
{
    int err = -EINTR;
    signals_defer_suspension();
    is_in_flock = 1;
    while (err == -EINTR && !stop_signal) {
        if (take_suspension()) {
            signals_suspend(getpid());
            continue;
        }
        err = flock_until(fd, operation, deadline_ms);
    }
    is_in_flock = 0;
    set_timer(limit_ms);
    signals_allow_suspension();
    return err;
}
