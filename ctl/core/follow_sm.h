/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_FOLLOW_SM_H
#define CTL_CORE_FOLLOW_SM_H

/*
 * The state machine of `zkfsctl follow`, which keeps a local file up to date with a source in
 * ZooKeeper. This module does no I/O.
 *
 * Each state names one operation. The caller performs the operation, and passes the result to
 * follow_step as an event. The follower never has to interpret an inotify event, because it reads
 * the source again after a wake-up. Unless an error or a stop intervenes, it takes these steps:
 *
 *   record, join, read -> prepare -> [take turn, read, check turns] -> install -> [end turn]
 *                   |        |                            |                           |
 *                   +--------+----------------------------+---------------------------+
 *                                                         |
 *                                                         +-> [erase] -> report
 *
 * The steps in brackets apply only to a group of hosts. A host of a group installs a version only
 * during its turn, that is, while it holds the lock on one of the group's turn files. Without a
 * group, TAKE_TURN results in ALONE, FIND_OUTDATED and SURVEY result in NONE, and the other group
 * operations result in OK.
 */
#include <stdbool.h>

#include "ctl/core/report.h"

/* The operations of a follower. The comment on each state lists its usual results, which are
 * FOLLOW_ON_ events. Many operations can also result in ERROR or STOP; the table in follow_sm.c
 * shows which. */
enum follow_state {
    FOLLOW_RECOVER = 1, /* Rolls back an install that a crash has interrupted. The result is OK. */
    /* Writes the outcome of the host's last install (follow.turn) to the group's turn file, which
     * the host locked in order to install. Does nothing if the outcome is already recorded. The
     * result is OK. */
    FOLLOW_RECORD,
    /* Publishes the host's status in the group, because a host must not install anything while
     * `zkfsctl wait` cannot see it. The result is OK. */
    FOLLOW_JOIN,
    FOLLOW_READ, /* Reads the source. The result is NEW, SAME or UNREADABLE. */
    /* Renders the new version, writes it to a working file and checks it. The result is OK, SAME,
     * UNVERIFIED, REJECTED or UNWRITABLE. */
    FOLLOW_PREPARE,
    /* Waits for this host's turn to install, which it gets by locking one of the group's turn
     * files. The result is OK, or ALONE if there is no group. */
    FOLLOW_TAKE_TURN,
    /* Checks that a server is reachable if an installed file is about to be replaced, because the
     * source could otherwise have come from the mount's disk cache. The result is OK. */
    FOLLOW_CONFIRM,
    /* Reads the source again, once the host holds the group's lock that lets it install. The
     * results are the same as for FOLLOW_READ. */
    FOLLOW_READ_IN_TURN,
    /* Works like FOLLOW_PREPARE, but the host keeps the group's lock that lets it install. A source
     * that changes often therefore cannot starve the host. */
    FOLLOW_PREPARE_IN_TURN,
    /* Checks whether the group's records of recent installs show that this version has failed
     * (report_holds_version). The result is OK, HELD if another host's record blocks the version,
     * or REJECTED if the failure was on this host. */
    FOLLOW_CHECK_TURNS,
    /* Checks, without taking a lock, whether another host's failure still blocks the version
     * (report_still_holds). The result is SAME if the reason is unchanged, and otherwise NONE. */
    FOLLOW_REVIEW_HOLD,
    FOLLOW_ANNOUNCE, /* Publishes the host's status as "running". The result is OK. */
    /* Writes the status "running" to the group's turn file, which the host has locked in order to
     * install. The result is OK. */
    FOLLOW_BEGIN_TURN,
    /* Installs the version and reloads the service, and rolls back after a failure. The result is
     * OK, REJECTED or UNWRITABLE. */
    FOLLOW_INSTALL,
    /* Checks with report_runs_on_all_others whether all other hosts already run the version that
     * has failed here. The result is OK if so, and otherwise NONE. */
    FOLLOW_SURVEY,
    /* Records the outcome of the install for the group's other hosts, as FOLLOW_RECORD does. */
    FOLLOW_END_TURN,
    /* Works like FOLLOW_END_TURN, after an install that could not write to the local disk. */
    FOLLOW_ABORT_TURN,
    /* Checks whether the installed file still has the contents that were installed. The result is
     * SAME or CHANGED. */
    FOLLOW_INSPECT,
    /* Works like FOLLOW_INSPECT, after an earlier inspection has found a local change. */
    FOLLOW_INSPECT_CHANGED,
    /* Finds and locks a turn file (the group's record of an install) that blocks a version which
     * the source no longer has; see report_is_outdated. The result is OK, or NONE if there is no
     * such file. */
    FOLLOW_FIND_OUTDATED,
    /* Reads the source again while the apparently outdated record of a failure is locked. This
     * keeps a lagging host from erasing the record of a newer version. The results are the same as
     * for FOLLOW_READ. */
    FOLLOW_READ_TO_ERASE,
    /* Resets the outdated record of a failure to "pending", and unlocks it. The result is OK. */
    FOLLOW_ERASE,
    /* Releases the group's lock that lets the host install, discards any version that was prepared
     * but not installed, and publishes the host's status. The result is OK. */
    FOLLOW_REPORT,
    /* Works like FOLLOW_REPORT after an error, but the host may keep the group's lock; see
     * follow_owes_outcome. */
    FOLLOW_REPORT_ERROR,
    FOLLOW_IDLE,     /* Waits for a change. The result is OK or HANGUP. */
    FOLLOW_BACK_OFF, /* Waits for a change as FOLLOW_IDLE does, but only for a limited time. */
    FOLLOW_DONE,
};

enum follow_event {
    FOLLOW_ON_OK,
    FOLLOW_ON_NONE,
    FOLLOW_ON_ALONE,
    FOLLOW_ON_SAME,
    /* The source has a new version, which is passed to follow_step as `detail`. For the next six
     * events, `detail` is the cause. */
    FOLLOW_ON_NEW,
    FOLLOW_ON_UNREADABLE,
    FOLLOW_ON_UNWRITABLE,
    FOLLOW_ON_REJECTED,
    /* The version is already installed, for example by --once, but has not been verified. */
    FOLLOW_ON_UNVERIFIED,
    FOLLOW_ON_HELD,
    FOLLOW_ON_CHANGED,
    FOLLOW_ON_ERROR,
    FOLLOW_ON_HANGUP,
    /* The follower is to stop. The caller sends this event instead of performing the state's
     * operation, if follow_accepts allows it. */
    FOLLOW_ON_STOP,
    FOLLOW_EVENT_COUNT,
};

/* What has happened on this host to the source's current version. */
enum follow_outcome {
    FOLLOW_PENDING = 1,
    FOLLOW_RUNNING,
    FOLLOW_APPLIED,
    FOLLOW_CHANGED, /* the version was applied, but the installed file was then changed locally */
    FOLLOW_REFUSED, /* the --render or --check script has rejected the version */
    FOLLOW_UNWRITABLE, /* a write to the local disk has failed, and may succeed later */
    FOLLOW_FAILED,
    FOLLOW_HELD,
};

/* What an outcome says about the installed file when the follower reports its status. */
enum follow_verdict {
    FOLLOW_VERDICT_NONE, /* The source's version is not installed, but it may be installed later. */
    /* The source's version was installed, and the follower checks the file for local changes. */
    FOLLOW_VERDICT_INSTALLED,
    /* The follower has rejected the source's version, so --once keeps the installed file. */
    FOLLOW_VERDICT_REJECTED,
};

struct follow {
    enum follow_state state;
    enum follow_outcome outcome;
    struct report report; /* the status that this host publishes to its group */
    /* The status that the host has yet to write to its turn file, which records its install for the
     * group. The state is REPORT_NONE if there is nothing to write. */
    struct report turn;
};

void follow_init(struct follow *f, const char *host);

bool follow_accepts(const struct follow *f, enum follow_event event);

enum follow_verdict follow_verdict(const struct follow *f);

/* Returns true if the host has begun its turn to install, and has not yet written the outcome to
 * the turn file. FOLLOW_REPORT_ERROR then does not unlock that file, and FOLLOW_RECORD retries the
 * write. */
bool follow_owes_outcome(const struct follow *f);

/* Advances the state machine by one event, which the current state must accept (follow_accepts).
 * detail is the event's version or cause, or NULL if the event has neither. */
void follow_step(struct follow *f, enum follow_event event, const char *detail);

#endif
