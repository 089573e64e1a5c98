/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/turn_timer.h"

#include <errno.h>
#include <signal.h>
#include <time.h>

#include "common/assert.h"
#include "common/clock.h"
#include "ctl/base/program.h"
#include "ctl/base/signals.h"

enum { MARGIN_MIN_MS = 5000 };

static timer_t timer;
static bool has_timer;
static int64_t margin_ms = CTL_NEVER;
static int64_t expected_ms = CTL_NEVER;

int turn_timer_init(void)
{
    struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL };
    has_timer = timer_create(CLOCK_MONOTONIC, &event, &timer) == 0;
    return has_timer ? 0 : -errno;
}

void turn_timer_set_margin(int64_t duration_ms)
{
    zk_assert(has_timer || duration_ms == CTL_NEVER);
    margin_ms = signals_later(duration_ms, MARGIN_MIN_MS);
}

void turn_timer_expect(int64_t wake_ms)
{
    if (margin_ms == CTL_NEVER) {
        return;
    }
    int64_t left_ms = 0;
    if (wake_ms != CTL_NEVER) {
        left_ms = signals_later(wake_ms - clock_boot_ms(), 0) + margin_ms;
    }
    const struct itimerspec when = { .it_value = { left_ms / 1000, left_ms % 1000 * 1000000 } };
    int rc = timer_settime(timer, 0, &when, NULL);
    zk_assert(rc == 0);
    expected_ms = wake_ms;
}

void turn_timer_extend(int64_t wake_ms)
{
    if (wake_ms > expected_ms) {
        turn_timer_expect(wake_ms);
    }
}
