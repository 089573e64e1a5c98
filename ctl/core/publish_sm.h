/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_PUBLISH_SM_H
#define CTL_CORE_PUBLISH_SM_H

/*
 * The decisions of zkfsctl publish. Pure. The state names an operation; the caller performs it, and passes its result to
 * publish_step. Each change of the file or the history is one round, under the history's lock:
 *
 *                +-> CREATE -> PREPARE -> COMMIT
 *                |
 *      JOIN -> LOAD -> PREPARE -> STORE -> COMMIT -> DONE
 *                |                          ^   |
 *                +--------------------------+   +-> [RETRY] -> WAIT -> LOAD
 *                                               +-> WAIT_RESTORED -> DONE
 *
 * The goal says what a round is for. A round decides from what LOAD has read, so after a conflict or an outage it starts again,
 * through PAUSE. The same rules continue the work of a killed publisher; docs/dev/history.md lists them.
 * Without a history the log is empty at each LOAD, and the caller saves nothing.
 */
#include <stdbool.h>
#include <stdint.h>

#include "ctl/core/history_log.h"
#include "ctl/core/file_value.h"

enum { PUBLISH_RECENT_COPIES = 3, PUBLISH_NEW_COPIES_MAX = 2, PUBLISH_TIME_BYTES = 32 };

enum publish_state {
    PUBLISH_JOIN,          /* lock the group */
    PUBLISH_LOAD,          /* lock the history, and fill the round */
    PUBLISH_CREATE,        /* create the file with the value, exclusively */
    PUBLISH_PREPARE,       /* save the new copies, and then the log */
    PUBLISH_STORE,         /* replace round.current by publish_target, by compare-and-set */
    PUBLISH_COMMIT,        /* save like PUBLISH_PREPARE, and unlock the history */
    PUBLISH_PAUSE,         /* unlock the history, and back off */
    PUBLISH_RETRY,         /* let the hosts try the version again */
    PUBLISH_WAIT,          /* wait until the hosts have decided on publish_target */
    PUBLISH_WAIT_RESTORED, /* the same, after a restore */
    PUBLISH_DONE,
};

enum publish_event {
    PUBLISH_ON_OK,
    PUBLISH_ON_CONFLICT,      /* another writer has changed the file */
    PUBLISH_ON_OUTAGE,        /* the operation may have been applied, and may succeed later */
    PUBLISH_ON_ERROR,         /* the operation was refused */
    PUBLISH_ON_HISTORY_ERROR, /* the same, of an operation on the history */
    PUBLISH_ON_REJECTED,      /* a host is refused, failed or held */
    PUBLISH_ON_NO_VERDICT,    /* the group has no follower, or a report is unreadable */
    PUBLISH_ON_STOP,          /* a timeout or a signal */
};

enum publish_goal {
    PUBLISH_TO_STORE,
    PUBLISH_TO_RECORD_STORE,
    PUBLISH_TO_RESTORE,
    PUBLISH_TO_RECORD_RESTORE,
    PUBLISH_TO_RECORD_RESULT,
};

/* What is known of the new value. */
enum publish_effect {
    PUBLISH_NOT_STORED,
    PUBLISH_MAYBE_STORED,
    PUBLISH_STORED,
    PUBLISH_UNCHANGED, /* the file had these bytes already */
    PUBLISH_MAYBE_RESTORED,
    PUBLISH_RESTORED,
};

enum publish_result {
    PUBLISH_SUCCEEDED,
    PUBLISH_REJECTED,
    PUBLISH_UNCONFIRMED,
    PUBLISH_STALE,
    PUBLISH_REPLACED,
    PUBLISH_STOPPED,
    PUBLISH_FAILED,
};

enum publish_history {
    PUBLISH_NO_HISTORY,
    PUBLISH_KEEPS_HISTORY,
    PUBLISH_LOST_HISTORY, /* it has failed after the store, which must not prevent a restore */
};

struct publish_copy {
    int64_t number;
    struct file_value value; /* missing also if it is unreadable */
};

/* The caller fills all but the new copies in PUBLISH_LOAD, which begins with an empty round. */
struct publish_round {
    char time[PUBLISH_TIME_BYTES];
    struct file_value current;
    struct history_log log;
    struct publish_copy recent[PUBLISH_RECENT_COPIES]; /* by the age of history_log_find_recent */
    struct publish_copy new_copies[PUBLISH_NEW_COPIES_MAX];
    int new_count;
};

/* The caller sets the members before state, and zeroes the rest. */
struct publish {
    struct file_value value;
    struct file_value base; /* missing: any value may be replaced */
    const char *author, *message;
    size_t keep; /* how many values the history is to keep; 0: as many as before */
    bool has_group, retries;
    enum publish_history history;

    enum publish_state state;
    enum publish_goal goal;
    enum publish_effect effect;
    enum publish_result result;   /* valid in PUBLISH_DONE */
    int64_t entry;                /* the number of the new value; 0: none */
    struct publish_copy previous; /* what a restore stores */
    struct publish_round round;
};

void publish_fini(struct publish *p);
void publish_step(struct publish *p, enum publish_event event);
/* Returns the value that the file is to have now. */
const struct file_value *publish_target(const struct publish *p);
/* Whether PUBLISH_STORE follows PUBLISH_PREPARE. It does not after PUBLISH_CREATE. */
bool publish_needs_store(const struct publish *p);

#endif
