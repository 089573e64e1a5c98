/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTICE_HEAD_START_H
#define FUSEFS_CORE_NOTICE_HEAD_START_H

/*
 * Sends the event helper to a file whose watch has fired while the change is still being read. Its way there takes about as long
 * as that read. Nobody hears of an open(2) before it is granted, so the helper's is held until the next notice shows whether it
 * has come for the right event.
 *
 *            the watch fires         the teller's step             the next notice is of new bytes in that file
 *      NONE ----------------> DUE --------------------> WAITING -----------------------------------------------> GRANTED
 *                                                          |
 *                                                          +--> refused: it is any other notice, or none has come in time
 *
 * A helper that is refused has raised nothing, and the change is told like any other. There is a head start only while the teller
 * has nothing else to do.
 */
#include <stdbool.h>
#include <stdint.h>

#include <fuse_lowlevel.h>

#include "fusefs/core/request.h"

struct core;
struct inode;
struct notice;

enum head_start_state { HEAD_START_NONE, HEAD_START_DUE, HEAD_START_WAITING, HEAD_START_GRANTED };

struct head_start {
    enum head_start_state state;
    struct inode *inode;        /* referenced; NULL: HEAD_START_NONE */
    struct notice *notice;      /* HEAD_START_GRANTED: whose event it raises */
    struct request open;        /* the helper's, while it is held */
    struct fuse_file_info file; /* the answer to that */
    int64_t until_ms;           /* monotonic; when it is refused */
    bool is_timed;              /* a timer runs */
    bool drops_pages;           /* the open is granted, and the kernel may still be at it */
};

/* Takes in that the file's data watch has fired, and that it is being read. */
void head_start_offer(struct core *core, struct inode *inode);

/* Sends the helper off, if that is due and still of use. In the teller's step. */
void head_start_run(struct core *core);

/* Grants or refuses the open that is held, if it is time for either. At the end of each step. */
void head_start_decide(struct core *core);

/* Drops a head start that is due, since there is no teller any more. */
void head_start_stop(struct core *core);

/* ---- the helper's operations ------------------------------------------------------------------------------------------- */

/* Whether the helper is ahead of its notice, and may raise nothing. */
bool head_start_is_waiting(const struct core *core);

/* Holds the open of a helper that is. It is granted with file. */
void head_start_hold(struct request *r, uint64_t ino, const struct fuse_file_info *file);

/* Takes in that the helper has its file open, and is about to raise MODIFY. */
void head_start_note_opened(struct core *core);

#endif
