/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_COMMIT_SM_H
#define FUSEFS_CORE_FILE_COMMIT_SM_H

/*
 * The state machine of a commit: commit_step(commit, event) returns the next action. A replacement is sent at once. A
 * read-modify-write, such as an append, is retried on a version conflict. Pure.
 *
 *      start --> WAIT --+--replace---------------------> SET (zk_write.h) --> END
 *                       |                                 ^   |
 *                       +--change--> WAIT_TURN --> READ --+   | version conflict
 *                                                   ^---------+
 */
#include <stdbool.h>

/* A change that loses this often in a row gives up; each loss is somebody else's success. */
enum { COMMIT_TRIES_MAX = 1000 };

enum commit_action {
    COMMIT_ACTION_END, /* with rc */
    /* for the end of what is stored for the same handle; then it is asked for again */
    COMMIT_ACTION_WAIT,
    COMMIT_ACTION_WAIT_TURN, /* for the end of another append to the file; then READ */
    COMMIT_ACTION_READ,      /* the data that are there */
    COMMIT_ACTION_SET,       /* make the new data, and write them */
};

struct commit_sm {

    bool has_turn;  /* as an append to the file, or waits for it, or needs none */
    bool only_adds; /* is in vain if the file has been truncated */
    int tries;
};

struct commit_event {
    enum commit_action answered; /* READ or SET; END: the commit starts */
    int rc;
    /* What is known when it comes: */
    bool is_busy;      /* something is being stored for the same handle */
    bool is_clean;     /* there is nothing to be stored */
    bool is_forbidden; /* the handle has lost a lock */
    bool is_change;
    bool is_appending; /* another append to the file has its turn */
    bool has_data;     /* those of the file are known */
    bool is_gone;      /* the file is deleted */
    bool is_rebased;   /* after a version conflict, the edit applies to the present version */
};

struct commit_actions {
    enum commit_action action;
    int rc; /* END: ZOK or what failed */
};

/* Takes in the event, and fills in what is to be done next. */
void commit_step(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out);

#endif
