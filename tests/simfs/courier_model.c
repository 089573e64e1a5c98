/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces fusefs/runtime/courier.c. The simulator has no descriptor tables, and a notifier only
 * waits while its courier works, so the notifier's fiber runs each job itself. */
#include "fusefs/runtime/courier.h"

void courier_start(const struct courier_setup *setup)
{
    (void)setup;
}

void courier_run(void (*job)(void *arg), void *arg)
{
    job(arg);
}

void courier_stop(void)
{
}
