/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_FOLLOW_SM_H
#define CTL_CORE_FOLLOW_SM_H

/*
 * The decisions of zkfsctl follow. Pure.
 *
 * Each state names one operation. The caller performs it, and passes its result to follow_step as an event. A pass reads the
 * source anew and ends with a report, so no inotify event needs to be understood:
 *
 *      record, join, read --> prepare --> [take a turn, read, check turns] --> install --> [end the turn]
 *                      |         |                              |                               |
 *                      +---------+------------------------------+-------------------------------+--> [erase] --> report
 *
 * The parts in brackets concern a group. Without one, TAKE_TURN yields ALONE, FIND_OUTDATED and SURVEY yield NONE, and the other
 * operations on a group yield OK.
 */
#include <stdbool.h>

#include "ctl/core/report.h"

/* An operation that waits for a lock or uses the mount can also yield ERROR. */
enum follow_state {
    FOLLOW_RECOVER = 1, /* rolls back an install that a crash has interrupted: OK */
    FOLLOW_RECORD,      /* writes turn into the host's last turn, unless it is REPORT_NONE: OK */
    FOLLOW_JOIN,        /* publishes report; a host that wait cannot see must not install: OK */
    FOLLOW_READ,        /* reads the source: NEW, SAME, UNREADABLE */
    FOLLOW_PREPARE,     /* renders, stages and checks: OK, SAME, UNVERIFIED, REJECTED, UNWRITABLE */
    FOLLOW_TAKE_TURN,   /* waits for the lock of a turn: OK, ALONE */
    FOLLOW_CONFIRM,     /* makes sure that the source came from a server, not a disk cache: OK */
    FOLLOW_READ_IN_TURN,    /* as READ */
    FOLLOW_PREPARE_IN_TURN, /* as PREPARE; the host keeps its turn, so a busy source starves none */
    FOLLOW_CHECK_TURNS, /* applies report_holds_version: OK, HELD, or REJECTED for its own turn */
    FOLLOW_REVIEW_HOLD, /* applies report_still_holds, without a lock: SAME, NONE */
    FOLLOW_ANNOUNCE,    /* publishes report, which says "running": OK */
    FOLLOW_BEGIN_TURN,  /* writes report into the turn: OK */
    FOLLOW_INSTALL,     /* with reload and rollback: OK, REJECTED, UNWRITABLE */
    FOLLOW_SURVEY,      /* applies report_runs_on_all_others: OK, NONE */
    FOLLOW_END_TURN,    /* as RECORD */
    FOLLOW_ABORT_TURN,  /* as RECORD, after UNWRITABLE */
    FOLLOW_INSPECT,     /* compares the installed file with what was installed: SAME, CHANGED */
    FOLLOW_INSPECT_CHANGED, /* as INSPECT, after it has yielded CHANGED */
    FOLLOW_FIND_OUTDATED,   /* locks a turn for which report_is_outdated holds: OK, NONE */
    FOLLOW_READ_TO_ERASE,   /* as READ; under that lock, so that a lagging host erases nothing */
    FOLLOW_ERASE,           /* makes that turn pending, and releases it: OK */
    FOLLOW_REPORT,          /* releases the turn and the candidate, and publishes report: OK */
    FOLLOW_REPORT_ERROR,    /* as REPORT, after an error; see follow_owes_outcome */
    FOLLOW_IDLE,            /* waits for a change: OK, HANGUP */
    FOLLOW_BACK_OFF,        /* as IDLE, but for a limited time */
    FOLLOW_DONE,
};

enum follow_event {
    FOLLOW_ON_OK,
    FOLLOW_ON_NONE,
    FOLLOW_ON_ALONE,
    FOLLOW_ON_SAME,
    FOLLOW_ON_NEW, /* the detail is the version; that of the next six is the cause */
    FOLLOW_ON_UNREADABLE,
    FOLLOW_ON_UNWRITABLE,
    FOLLOW_ON_REJECTED,
    FOLLOW_ON_UNVERIFIED, /* --once has installed the version, and no verification has passed */
    FOLLOW_ON_HELD,
    FOLLOW_ON_CHANGED,
    FOLLOW_ON_ERROR,
    FOLLOW_ON_HANGUP,
    FOLLOW_ON_STOP, /* in place of the operation, where follow_accepts it */
    FOLLOW_EVENT_COUNT,
};

/* What has become of the present version on this host. */
enum follow_outcome {
    FOLLOW_PENDING = 1,
    FOLLOW_RUNNING,
    FOLLOW_APPLIED,
    FOLLOW_CHANGED,    /* it was applied, and then the installed file was changed on the host */
    FOLLOW_REFUSED,    /* by the render or the check */
    FOLLOW_UNWRITABLE, /* by the local disk, which may recover */
    FOLLOW_FAILED,
    FOLLOW_HELD,
};

/* What an outcome means for the target, at a report. */
enum follow_verdict {
    FOLLOW_VERDICT_NONE,      /* the target has another version, and this one may follow */
    FOLLOW_VERDICT_INSTALLED, /* the pass inspects the target */
    FOLLOW_VERDICT_REJECTED,  /* the target has another version, which --once must keep */
};

struct follow {
    enum follow_state state;
    enum follow_outcome outcome;
    struct report report; /* the outcome as the group sees it */
    struct report turn;   /* what the host's last turn still lacks; REPORT_NONE: nothing */
};

void follow_init(struct follow *f, const char *host);

bool follow_accepts(const struct follow *f, enum follow_event event);

enum follow_verdict follow_verdict(const struct follow *f);

/* Returns whether the host has begun a turn and has not yet recorded its outcome. The host then
 * keeps the turn's lock through FOLLOW_REPORT_ERROR, and FOLLOW_RECORD repeats the write. */
bool follow_owes_outcome(const struct follow *f);

/* The state must accept the event. detail is NULL for an event that has none. */
void follow_step(struct follow *f, enum follow_event event, const char *detail);

#endif
