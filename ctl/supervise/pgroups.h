/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_PGROUPS_H
#define CTL_SUPERVISE_PGROUPS_H

/*
 * The process groups of one command: its own, and each group that has a child of a member of one of these. su, timeout and
 * setsid -w put their child into a new group. A detached daemon has no parent in the command, so its group is not one of them.
 *
 * Only /proc shows the other groups, and only until the parent ends, so a caller gathers them before it sends a signal. Without
 * /proc the set has the command's own group alone. The kernel reuses the id of an empty group, so a caller that keeps the set
 * must call pgroups_signal at short intervals, which drops the empty groups.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"

struct pgroups {
    pid_t own;         /* 0: the group is empty */
    struct buf others; /* array of struct pgroup */
    /* A member or group that the caller may not signal, found by the last pgroups_gather or since; 0: none. */
    pid_t denied;
};

void pgroups_init(struct pgroups *g, pid_t own);
void pgroups_fini(struct pgroups *g);

/* Adds the groups that /proc shows now. Returns whether one is new. */
bool pgroups_gather(struct pgroups *g);

/* Adds the groups of the orphans that the caller has adopted as a subreaper, and that have started since this time.
 * A daemon has another session, and is left out. */
void pgroups_gather_orphans(struct pgroups *g, int64_t since_ms);

/* Drops the other groups that have had no parent in the command since before this time, or only those without a mark. */
void pgroups_forget(struct pgroups *g, int64_t before_ms, bool keeps_marked);

/* Signals all groups, or only some. The signal may be 0. Returns whether any group has a process. */
bool pgroups_signal(struct pgroups *g, int number);
void pgroups_signal_own(struct pgroups *g, int number);
void pgroups_signal_others(struct pgroups *g, int number);

/* Stops all members and gathers their groups, so that none can start or orphan a group before the next signal. */
void pgroups_freeze(struct pgroups *g);

/* Marks the other groups that are known now as owed a stop signal. */
void pgroups_owe_stop(struct pgroups *g);

/* Sends the signal, once, to each marked group whose parent is a shell that is blocked in wait, does not ignore the signal, and
 * has no child in a further group. A waiting shell does not act on SIGINT before its child has ended. Returns whether a marked group
 * has not had the signal yet. */
bool pgroups_stop_awaited(struct pgroups *g, int number);

/* Whether pgroups_stop_awaited would signal a group. */
bool pgroups_has_awaited(const struct pgroups *g, int number);

/* Signals the process. A wrapper ignores the signal, or blocks the signal while waiting for a child. For a wrapper, the function
 * recurses into each child in the command's own group that would survive the signal. */
void pgroups_signal_past_wrappers(const struct pgroups *g, pid_t pid, int number);

enum pgroups_member { PGROUPS_ANY_USER, PGROUPS_OTHER_USER };

/* Whether a member of the command's own group, selected by which, is stopped. False if /proc hides the member. */
bool pgroups_has_stopped(const struct pgroups *g, enum pgroups_member which);

#endif
