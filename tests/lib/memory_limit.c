/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/memory_limit.h"

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include "common/assert.h"

/* In this much CPU time, a process can fill only some tens of megabytes. */
enum { CHECK_EVERY_US = 20000 };

static long limit_kib;
static char message[80];

static void check_memory(int signal)
{
    (void)signal;
    struct rusage usage;
    if (syscall(SYS_getrusage, RUSAGE_SELF, &usage) == 0 && usage.ru_maxrss > limit_kib) {
        /* The mount's simulator replaces write(). */
        syscall(SYS_write, STDOUT_FILENO, message, strlen(message));
        _exit(1);
    }
}

void memory_limit_set(long mib)
{
    limit_kib = mib * 1024;
    snprintf(message, sizeof(message), "the run has used more than %ld MiB of memory\n", mib);
    const struct sigaction action = { .sa_handler = check_memory, .sa_flags = SA_RESTART };
    const struct timeval period = { .tv_usec = CHECK_EVERY_US };
    const struct itimerval timer = { .it_interval = period, .it_value = period };
    bool is_set = sigaction(SIGPROF, &action, NULL) == 0;
    is_set = is_set && setitimer(ITIMER_PROF, &timer, NULL) == 0;
    zk_assert(is_set);
}
