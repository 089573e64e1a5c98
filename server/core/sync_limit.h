/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_SYNC_LIMIT_H
#define SERVER_CORE_SYNC_LIMIT_H

/*
 * Says when a log's disk hangs: it has not synced for syncLimit what it was given. A member delivers nothing that is not
 * on its own disk, so its clients would see a tree that stands still (S13). The time is counted in ticks that this
 * process has lived through: one that was stopped, or whose host was, is not taken for a disk that hangs. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

struct sync_limit {
    int32_t ticks; /* syncLimit */
    int32_t ticks_left;
};

/* Starts the count anew: the log has something to sync, the first for a while, or more than what it has just synced. */
void sync_limit_begin(struct sync_limit *l);
/* Counts a tick in which nothing was synced. True: the disk hangs. */
bool sync_limit_tick(struct sync_limit *l);

#endif
