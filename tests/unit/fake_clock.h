/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_FAKE_CLOCK_H
#define TESTS_UNIT_FAKE_CLOCK_H

/*
 * Including this header stops CLOCK_MONOTONIC in the whole test program, so the product's timers
 * expire only when the test advances it. The test's own deadlines use clock_boot_ms, which is real.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static _Atomic int64_t fake_clock_ms = 1000000;
/* Added at each reading, for code that waits without returning to the test. */
static _Atomic int64_t fake_clock_step_ms;

int clock_gettime(clockid_t id, struct timespec *out)
{
    if (id != CLOCK_MONOTONIC) {
        return (int)syscall(SYS_clock_gettime, id, out);
    }
    fake_clock_ms += fake_clock_step_ms;
    int64_t ms = fake_clock_ms;
    *out = (struct timespec){ .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };
    return 0;
}

#endif
