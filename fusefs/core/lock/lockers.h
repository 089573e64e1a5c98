/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCKERS_H
#define FUSEFS_CORE_LOCK_LOCKERS_H

/*
 * Which threads have taken a lock: with flock(2) or fcntl(2), or by making a directory, or a file that must not be there yet.
 * From then on each is to see what the last holder has written, also through a descriptor that it had open before and has
 * read a part of the file by (pass.h).
 */
#include <stdint.h>
#include <sys/types.h>

enum { LOCKERS_MAX = 256 };

struct lockers {
    uint64_t count; /* locks taken so far */
    struct {
        pid_t thread;
        uint64_t number;
    } last[LOCKERS_MAX]; /* by thread; one that takes another's place is forgotten */
};

/* Takes in that the thread has taken a lock. */
void lockers_note(struct lockers *s, pid_t thread);

/* Returns the number of the thread's last lock, which grows with each; 0 if it has taken none. */
uint64_t lockers_last(const struct lockers *s, pid_t thread);

#endif
