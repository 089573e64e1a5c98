/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_SYNC_LIMIT_H
#define SERVER_CORE_SYNC_LIMIT_H

/*
 * Detects a hung disk, which is a disk that has not synced pending log writes for syncLimit ticks.
 * A member delivers only txns that are on its own disk (S13), so with a hung disk its clients would
 * see a frozen tree.
 *
 * The module counts only the ticks during which this process was running, so a stopped process or a
 * suspended host is not mistaken for a hung disk. The module does no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

struct sync_limit {
    int32_t ticks; /* the value of syncLimit */
    int32_t ticks_left;
};

/* Restarts the countdown after which the disk counts as hung. Call it when an idle log gets data to
 * sync, and when a sync completes while more data are waiting. */
void sync_limit_begin(struct sync_limit *l);
/* Records a tick in which no log write reached the disk. Returns true after syncLimit such ticks,
 * when the disk counts as hung. */
bool sync_limit_tick(struct sync_limit *l);

#endif
