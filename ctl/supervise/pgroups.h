/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_PGROUPS_H
#define CTL_SUPERVISE_PGROUPS_H

/*
 * Tracks the process groups of one command. The set contains the command's own group, and every
 * group in which a process has its parent in the set. For example, su, timeout and `setsid -w` put
 * their child into a new group. A detached daemon has no parent in the command, so its group is not
 * included.
 *
 * The other groups can be found only in /proc, and only while the parent lives, so call
 * pgroups_gather before sending a signal. Without /proc, the set has only the command's own group.
 * The kernel reuses the id of an empty group. A caller that keeps the set must therefore call
 * pgroups_signal at short intervals, which drops the empty groups.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"

struct pgroups {
    pid_t own;         /* the command's own process group, or 0 once it is empty */
    struct buf others; /* array of struct pgroup */
    /* The id of a process or group that the caller lacks permission to signal, or 0. Each
     * pgroups_gather recomputes it. */
    pid_t denied;
};

void pgroups_init(struct pgroups *g, pid_t own);
void pgroups_fini(struct pgroups *g);

/* Scans /proc and adds the command's current process groups to the set. Returns true if it found a
 * new group. */
bool pgroups_gather(struct pgroups *g);

/* Adds the process groups of orphans that the caller has adopted as a subreaper, if they started at
 * or after since_ms. Daemons are left out, because they are in another session. */
void pgroups_gather_orphans(struct pgroups *g, int64_t since_ms);

/* Drops each process group, other than the command's own, that was last seen with a parent in the
 * command before before_ms. If keeps_marked is true, the groups that pgroups_owe_stop has flagged
 * are kept. */
void pgroups_forget(struct pgroups *g, int64_t before_ms, bool keeps_marked);

/* pgroups_signal sends the signal, which may be 0, to all groups in the set, and returns true if
 * any group still has a process. The two variants signal only the command's own group, or only the
 * others. */
bool pgroups_signal(struct pgroups *g, int number);
void pgroups_signal_own(struct pgroups *g, int number);
void pgroups_signal_others(struct pgroups *g, int number);

/* Sends SIGSTOP to the command's processes and updates the set, so that they cannot create or
 * orphan a group before the next signal. A process that the caller may not signal keeps running. */
void pgroups_freeze(struct pgroups *g);

/* Flags every known group, except the command's own, as still having to receive the termination
 * signal. */
void pgroups_owe_stop(struct pgroups *g);

/* Sends the signal to groups that a shell is waiting for, because a waiting shell does not act on
 * SIGINT until its child has exited. Only groups flagged by pgroups_owe_stop are signalled, each at
 * most once. The shell must be blocked in wait, must not ignore the signal, and must have no child
 * in a third group. Returns true if a flagged group has not received the signal yet. */
bool pgroups_stop_awaited(struct pgroups *g, int number);

/* Returns true if pgroups_stop_awaited would signal a group. */
bool pgroups_has_awaited(const struct pgroups *g, int number);

/* Sends the signal to the process. If the process is a wrapper, the function also recurses into
 * each child that is in the command's own group and would survive the signal. A process counts as a
 * wrapper if it ignores the signal, or blocks it while waiting for a child. A process that is in
 * sigwait never counts as a wrapper. */
void pgroups_signal_past_wrappers(const struct pgroups *g, pid_t pid, int number);

enum pgroups_member { PGROUPS_ANY_USER, PGROUPS_OTHER_USER };

/* Returns true if a process in the command's own group is stopped. With PGROUPS_OTHER_USER, only
 * processes of other users count. A process that /proc hides is not detected. */
bool pgroups_has_stopped(const struct pgroups *g, enum pgroups_member which);

#endif
