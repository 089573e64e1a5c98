/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/interrupt.h"

#include <signal.h>
#include <time.h>

static volatile sig_atomic_t was_interrupted;
static bool is_enabled;
static bool was_woken;

static void note(int signal)
{
    (void)signal;
    was_interrupted = 1;
}

void interrupt_enable(void)
{
    struct sigaction action = { .sa_handler = note };
    sigaction(SIGINT, &action, NULL);
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    is_enabled = true;
}

int interrupt_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    if (!is_enabled) {
        return poll(fds, count, timeout_ms);
    }
    struct timespec timeout = { .tv_sec = timeout_ms / 1000,
                                .tv_nsec = (long)(timeout_ms % 1000) * 1000000 };
    sigset_t mask;
    sigprocmask(SIG_BLOCK, NULL, &mask);
    sigdelset(&mask, SIGINT);
    int ready = ppoll(fds, count, timeout_ms < 0 ? NULL : &timeout, &mask);
    was_woken |= ready < 0;
    return ready;
}

bool interrupt_take(void)
{
    bool taken = was_interrupted;
    was_interrupted = 0;
    return taken;
}

bool interrupt_check(void)
{
    if (is_enabled) {
        interrupt_poll(NULL, 0, 0); /* with a ready descriptor, ppoll would deliver no signal */
    }
    return interrupt_take();
}

bool interrupt_take_wakeup(void)
{
    bool taken = was_woken;
    was_woken = false;
    return taken;
}
