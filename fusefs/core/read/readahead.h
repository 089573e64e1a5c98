/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_READAHEAD_H
#define FUSEFS_CORE_READ_READAHEAD_H

/*
 * For directories with too many children to be watched each (armed only in part): ls -l reads all names, then
 * looks them up one by one in their order. When that is seen, the names ahead are read in bursts, so that a
 * lookup does not cost a round trip. What was read ahead is held in a ring, and forgotten if nobody comes.
 */
#include <stdbool.h>
#include <stddef.h>

struct core;
struct inode;

enum { READAHEAD_HELD = 1024 };

struct readahead {
    struct inode *held[READAHEAD_HELD]; /* referenced or NULL */
    size_t next;                        /* the oldest */
    bool is_timed;                      /* a wake is asked for, to let them go */
    bool is_in_use;                     /* some have come since the last one */
};

/* Takes in that the name in dir is being looked up, and reads the next burst if one is due. */
void readahead_note_lookup(struct core *core, struct inode *dir, const char *name);

#endif
