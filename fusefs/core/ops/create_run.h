/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CREATE_RUN_H
#define FUSEFS_CORE_OPS_CREATE_RUN_H

/*
 * Saves the round trips around the creates of `cp -r` or `tar -x`. The kernel looks a name up before it creates it, and a
 * lookup of an unlisted name normally asks the ensemble, in case the name's event is on its way. In a run, where one thread's
 * last lookups were each followed by an exclusive create, the listing answers. The create still decides.
 *
 * Such a create counts as a lock, so the listing must be complete as of the last one. Its own event has used up the child
 * watch; instead a read of the directory's Stat follows it in the same burst:
 *
 *      create a, exists DIR --> cversion counts only known changes --> lookup b: ENOENT --> create b, exists DIR ...
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct inode;

struct create_run {
    pid_t thread;
    unsigned length;    /* creates so far */
    bool has_lookup;    /* of an unlisted name, since the last create */
    int64_t created_ms; /* monotonic; this and the following are of the last create */
    uint64_t locks;     /* lockers.count after it */
    uint64_t ino;
    uint64_t dir;
    int32_t cversion; /* of that directory, if its listing lacks nothing */
    bool awaits_stat; /* of the directory */
    bool is_complete; /* that has confirmed the cversion */
};

/* Records the lookup of a name that the directory's listing lacks. True: the listing may answer it. */
bool create_run_note_lookup(struct core *core, pid_t thread, const struct inode *dir);

/* Call this after requesting an exclusive create in dir. Returns whether that is part of a run. */
bool create_run_note_request(struct core *core, pid_t thread, const struct inode *dir);

/* Records the success of that create, once it has been counted as a lock. has_stat_read: the Stat is the next reply. */
void create_run_note_created(struct core *core, pid_t thread, const struct inode *inode,
                             bool has_stat_read);

/* Whether this thread's run has just created the inode, so that the create's Stat may answer its fstat. */
bool create_run_has_created(const struct core *core, pid_t thread, const struct inode *inode);

#endif
