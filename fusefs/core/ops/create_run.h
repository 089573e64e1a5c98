/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CREATE_RUN_H
#define FUSEFS_CORE_OPS_CREATE_RUN_H

/*
 * Saves round trips when a program such as `cp -r` or `tar -x` creates many files in a row.
 *
 * The kernel looks up a name before it creates it. If the name is not in the cached listing, the
 * mount normally queries the ensemble, in case the name's watch event is still on its way. A run is
 * a series in which each lookup by one thread was followed by an exclusive create. During a run,
 * the mount answers the lookup from the cached listing. This is safe because the create itself
 * still fails if the name exists.
 *
 * An exclusive create counts as taking a lock, so the listing must be complete as of the latest
 * create. That create has already triggered the directory's child watch, so the mount checks the
 * listing by sending a read of the directory's Stat right after the create:
 *
 *      create a, exists DIR --> cversion counts only known changes --> lookup b: ENOENT
 *          --> create b, exists DIR ...
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct inode;

struct create_run {
    pid_t thread;
    unsigned length; /* the number of creates in the run so far */
    bool has_lookup; /* an unlisted name has been looked up since the last create */
    /* The monotonic time of the last create. The members below also describe the last create. */
    int64_t created_ms;
    uint64_t locks; /* the value of lockers.count after the last create */
    uint64_t ino;
    uint64_t dir;
    int32_t cversion; /* the cversion that `dir` must have if its cached listing is complete */
    bool awaits_stat; /* a read of the directory's Stat is in flight */
    bool is_complete; /* the directory's Stat has confirmed the expected cversion */
};

/* Records the lookup of a name that is not in the directory's cached listing. Returns true if the
 * lookup may fail with ENOENT without querying the ensemble. */
bool create_run_note_lookup(struct core *core, pid_t thread, const struct inode *dir);

/* Call this after sending an exclusive create in dir. If the create is part of a run (a series of
 * creates by one thread), it sends a read of the directory's Stat and returns true. */
bool create_run_note_request(struct core *core, pid_t thread, const struct inode *dir);

/* Records that an exclusive create has succeeded. Call it after the create has been counted as a
 * lock. has_stat_read is true if the next reply will be the directory's Stat, which
 * create_run_note_request requested. */
void create_run_note_created(struct core *core, pid_t thread, const struct inode *inode,
                             bool has_stat_read);

/* Returns true if this thread has just created the inode in a series of creates, so that its fstat
 * can be answered from the Stat that the create returned. */
bool create_run_has_created(const struct core *core, pid_t thread, const struct inode *inode);

#endif
