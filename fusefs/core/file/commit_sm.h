/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_COMMIT_SM_H
#define FUSEFS_CORE_FILE_COMMIT_SM_H

/*
 * The state machine of a commit, which is the operation that stores a value in a znode. commit_step
 * takes an event and returns the next action. A commit that replaces the whole value is sent
 * immediately. A read-modify-write, such as an append, reads the value first and is retried after a
 * version conflict. This module does no I/O.
 *
 *      start --> WAIT --+--replace---------------------> SET (zk_write.h) --> END
 *                       |                                 ^   |
 *                       +--change--> WAIT_TURN --> READ --+   | version conflict
 *                                                   ^---------+
 */
#include <stdbool.h>

/* A read-modify-write gives up after this many consecutive conflicts. Each conflict means that
 * another writer has succeeded. */
enum { COMMIT_TRIES_MAX = 1000 };

enum commit_action {
    COMMIT_ACTION_END, /* finish the save with the result in rc */
    /* Wait until the handle's current save to ZooKeeper has ended, and then start this save
     * again. */
    COMMIT_ACTION_WAIT,
    /* Wait until another append to the file has ended, and then read the znode's value. */
    COMMIT_ACTION_WAIT_TURN,
    COMMIT_ACTION_READ, /* read the znode's current value */
    COMMIT_ACTION_SET,  /* compute the new value, and send it with setData */
};

struct commit_sm {

    /* True if this save need not join the queue of appends to the file, which run one at a time.
     * The save is then already running, is already in that queue, or is exempt from queueing. */
    bool has_turn;
    /* This save only stores appended lines, so it has nothing to do if the file has been
     * truncated. */
    bool only_adds;
    int tries;
};

struct commit_event {
    /* The action that has completed (COMMIT_ACTION_READ or COMMIT_ACTION_SET), or COMMIT_ACTION_END
     * if the save is only starting. */
    enum commit_action answered;
    int rc;
    /* The remaining fields describe the handle and the file at the time of the event. */
    bool is_busy;      /* another save of the same handle is in flight */
    bool is_clean;     /* there are no changes to store */
    bool is_forbidden; /* the handle's lock is or may be lost, or the handle has failed with EIO */
    bool is_change;
    bool is_appending; /* another append to the file is in progress */
    bool has_data;     /* the znode's value is cached */
    bool is_gone;      /* the file has been deleted */
    /* After a version conflict, the handle's changes have been adapted to the znode's current
     * value, so they can be sent again. */
    bool is_rebased;
};

struct commit_actions {
    enum commit_action action;
    int rc; /* for COMMIT_ACTION_END: ZOK or the error */
};

/* Advances the state machine of a save to ZooKeeper by one event, and stores the next action in
 * *out. */
void commit_step(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out);

#endif
