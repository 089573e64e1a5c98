/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_VERIFY_WALK_H
#define SERVER_COMMANDS_VERIFY_WALK_H

/*
 * Compares the trees of two servers, which may go on changing. One thread.
 *
 *      pending --read on both--> equal: counted, its children become pending
 *                          \---> suspects: read again, now on one server, now on the other, each
 *                                time behind a sync
 *
 * A suspect is equal as soon as two readings are. It differs if one server says the same before and
 * after the other has said something else: each reading is behind a sync that was asked for when
 * the one before it had been answered, so it shows all that the other server had shown, and a znode
 * whose Stat comes back has not changed in between. That must be found twice. What changes all the
 * time, and is neither, is unsettled in the end.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"
#include "server/commands/verify_session.h"

struct verify_total {
    uint64_t znodes;
    uint64_t digest; /* sum of verify_reading_digest */
};

/* A subtree with a line of its own in the report. */
struct verify_subtree {
    struct list all; /* struct verify_walk.subtrees */
    char *path;
    struct verify_total sides[2];
    uint64_t different; /* znodes of it that differ */
};

struct verify_walk {
    struct verify_session *sessions; /* two; the caller's */
    int depth;                       /* of the subtrees: 0 is the whole tree in one */
    void (*on_progress)(const struct verify_walk *w);
    struct list subtrees; /* struct verify_subtree, in the order they were met */
    struct list pending;  /* nodes */
    struct list suspects; /* nodes */
    size_t pending_count;
    size_t suspect_count;
    size_t reading_count; /* nodes with answers outstanding */
    uint64_t compared;    /* znodes with a verdict */
    uint64_t different;
    uint64_t unreadable; /* may not be read; what is below them is not compared */
    uint64_t unsettled;
    struct buf lines; /* one for each znode that differs or is unsettled, up to lines_max */
    size_t line_count;
    size_t lines_max;
    char *error; /* owned; NULL: none but the sessions' */
};

void verify_walk_init(struct verify_walk *w, struct verify_session sessions[2], int depth,
                      size_t lines_max);
/* Compares everything. False: a session has ended, or a server gave an answer that makes no sense;
 * error or the session's error says which. */
bool verify_walk_run(struct verify_walk *w);
void verify_walk_fini(struct verify_walk *w);

#endif
