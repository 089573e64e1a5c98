/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_STATE_H
#define FUSEFS_CORE_LOCK_STATE_H

/* What lock/ keeps in each handle. Types only, so that lower layers can embed them. */
#include <stdbool.h>
#include <stdint.h>

/* lock.h: the lock that is held through the handle. */
struct handle_lock {
    char *guard;        /* owned; path of the lock's znode; NULL: none is held */
    bool is_lost;       /* all I/O fails */
    bool is_doubtful;   /* it may be lost; no I/O until that is known */
    uint64_t last_seen; /* number of the last lock that its reads have taken into account */
};

#endif
