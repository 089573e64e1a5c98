/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_CREATE_RUN_H
#define FUSEFS_CORE_OPS_CREATE_RUN_H

/*
 * Saves round trips when a program such as `cp -r` or `tar -x` creates many files in a row.
 *
 * The kernel looks up a name before it creates it. If the name is not in the cached listing, the
 * mount normally queries ZooKeeper, in case a watch event for the name is still on its way. In a
 * "run", one thread has followed each of its lookups with an exclusive create. During a run, the
 * mount answers lookups from the cached listing. This is safe because the create itself still fails
 * if the name exists.
 *
 * An exclusive create counts as taking a lock, so the listing must include every change made before
 * the latest create. The directory's child watch cannot show that, because the create has used it
 * up. The mount therefore reads the directory's Stat right after each create. If the cversion
 * counts only known changes, the listing is complete, and the next lookup can fail with ENOENT at
 * once.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct inode;

struct create_run {
    pid_t thread;
    unsigned length; /* the number of creates in the run so far */
    bool has_lookup; /* a name missing from the listing was looked up after the last create */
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

/* Records that an exclusive create has succeeded. Call it after lockers_note has recorded the
 * create as a lock. has_stat_read is true if create_run_note_request has requested the directory's
 * Stat, which will then be the next reply. */
void create_run_note_created(struct core *core, pid_t thread, const struct inode *inode,
                             bool has_stat_read);

/* Returns true if this thread is creating a series of files and has just created this inode. The
 * thread's fstat can then be answered from the Stat that the create returned. */
bool create_run_has_created(const struct core *core, pid_t thread, const struct inode *inode);

#endif
