/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/lock/lockers.h"

static unsigned place_of(pid_t thread)
{
    return (unsigned)thread % LOCKERS_MAX;
}

void lockers_note(struct lockers *s, pid_t thread)
{
    s->last[place_of(thread)].thread = thread;
    s->last[place_of(thread)].number = ++s->count;
}

uint64_t lockers_last(const struct lockers *s, pid_t thread)
{
    return s->last[place_of(thread)].thread == thread ? s->last[place_of(thread)].number : 0;
}
