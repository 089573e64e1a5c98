/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/clock.h"
#include "ctl/ctl.h"
#include "ctl/say.h"

/* The first FORWARDED are for the command. */
static const int handled[] = { SIGTERM, SIGINT,  SIGHUP,  SIGQUIT, SIGUSR1,
                               SIGUSR2, SIGCONT, SIGCHLD, SIGALRM, SIGPIPE };
enum { HANDLED = sizeof(handled) / sizeof(handled[0]), FORWARDED = 7, POLL_MAX = 8 };

static volatile sig_atomic_t is_received[NSIG];
static volatile sig_atomic_t stop_signal;
static volatile sig_atomic_t is_in_flock;
static int wake[2] = { -1, -1 };

static void on_signal(int number)
{
    int saved_errno = errno;
    is_received[number] = 1;
    if (!stop_signal && (number == SIGTERM || number == SIGINT)) {
        stop_signal = number;
    }
    if (stop_signal && is_in_flock) {
        alarm(1); /* the signal may have come just before the call */
    }
    (void)!write(wake[1], "", 1);
    errno = saved_errno;
}

void signals_unblock(void)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

void signals_init(void)
{
    if (pipe2(wake, O_CLOEXEC | O_NONBLOCK) != 0) {
        exit(say_cannot("create", "a pipe", -errno));
    }
    for (int i = 0; i < HANDLED; i++) {
        struct sigaction old;
        struct sigaction action = { .sa_handler = on_signal };
        sigaction(handled[i], NULL, &old);
        if (handled[i] == SIGCHLD || handled[i] == SIGCONT) {
            action.sa_flags = SA_RESTART;
        }
        if (old.sa_handler != SIG_IGN || i >= FORWARDED || handled[i] == SIGTERM) {
            sigaction(handled[i], &action, NULL);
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
    for (int i = 0; i < HANDLED; i++) {
        if (signal(handled[i], SIG_DFL) == SIG_IGN) {
            signal(handled[i], SIG_IGN);
        }
        is_received[handled[i]] = 0;
    }
    stop_signal = 0;
    close(wake[0]);
    close(wake[1]);
    return 0;
}

int signals_take(void)
{
    for (int i = 0; i < FORWARDED; i++) {
        if (is_received[handled[i]]) {
            is_received[handled[i]] = 0;
            return handled[i];
        }
    }
    return 0;
}

int signals_stop(void)
{
    return stop_signal;
}

int64_t signals_after(int64_t duration_ms)
{
    return duration_ms == CTL_NEVER ? CTL_NEVER : clock_boot_ms() + duration_ms;
}

void signals_poll(struct pollfd *fds, int count, int64_t deadline_ms)
{
    zk_assert(count < POLL_MAX);
    struct pollfd all[POLL_MAX] = { { .fd = wake[0], .events = POLLIN } };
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

int signals_flock(int fd, int operation, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - clock_boot_ms();
    if (left_ms <= 0) {
        operation |= LOCK_NB;
    } else if (deadline_ms != CTL_NEVER) {
        const struct itimerval timer = { .it_value = { left_ms / 1000, left_ms % 1000 * 1000 },
                                         .it_interval = { 0, 100000 } };
        setitimer(ITIMER_REAL, &timer, NULL);
    }
    int err = -EINTR;
    is_in_flock = 1;
    while (err == -EINTR && !stop_signal) {
        err = flock(fd, operation) == 0 ? 0 : -errno;
        if (err == -EINTR && clock_boot_ms() >= deadline_ms) {
            err = -EWOULDBLOCK;
        }
    }
    is_in_flock = 0;
    setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, NULL);
    return err;
}
