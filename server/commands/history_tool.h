/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_HISTORY_TOOL_H
#define SERVER_COMMANDS_HISTORY_TOOL_H

/* The code that `zkserver history` and `zkserver export` have in common. It parses the arguments
 * PATH [SOURCE], replays the transaction log, and buffers the output. */
#include "server/commands/data_source.h"
#include "server/commands/file_progress.h"
#include "server/tree/txn_ops.h"

struct history_tool {
    struct tool_target target;
    struct data_source source;
    const char *path; /* the argument PATH, which has been checked to be a valid znode path */
    size_t oldest;    /* the index of the snapshot at which the available history begins */
    /* Set by history_tool_walk. True if the log may lack changes of the subtree that happened just
     * before the txns that are now being replayed. */
    bool is_after_loss;
    /* Set by history_tool_walk. If a gap in the log may hide deletions in the subtree, this is the
     * last zxid before the latest such gap. Otherwise it is -1. */
    int64_t removal_gap_zxid;
    int64_t now_ms;
    int64_t oldest_ms; /* the time of the first txn in the history, or 0 if it has no txns */
    struct file_progress progress;
    struct replay replay;
    struct buf out; /* buffered text for standard output */
    int out_errno;  /* the errno of the first failed write to standard output, or 0 */
};

/* Handles the argp keys that both commands share, including the argument PATH. A command's argp
 * parser calls this function for every key that it does not handle itself, and must have
 * tool_source_child as its child parser. */
error_t history_tool_parse(struct history_tool *t, int key, char *arg, struct argp_state *state);
/* Parses arg as a point in the history (a zxid, an age or a time). Exits with a usage error if arg
 * is invalid. */
struct point history_tool_parse_point(const struct history_tool *t, const char *arg,
                                      struct argp_state *state);

/* Opens the snapshots and logs, and prints how far back their history reaches. On failure, prints
 * an error and returns false. The caller must call history_tool_end even after a failure. */
bool history_tool_begin(struct history_tool *t);

/* Returns true if the point p is before the start of the available history. */
bool history_tool_is_early(const struct history_tool *t, struct point p);
/* Checks that the point p is neither in the future nor after the last zxid in the log. If the check
 * fails, prints a message that names the option, and returns false. */
bool history_tool_check_not_late(struct history_tool *t, const char *option, struct point p);

/* A callback of history_tool_walk. The callback replays the log from the loaded snapshot, and may
 * stop before the end of the log. Returns 0 or one of the errors listed in replay.h. */
typedef int history_stretch_fn(void *arg);
/* Calls fn for each operation of the txn that was just read. fn must apply the operation to the
 * tree. Returns the result of replay_check. After an error, the read position is moved back to just
 * before the txn. */
int history_tool_apply(struct history_tool *t, const struct txn *txn, txn_op_fn *fn, void *arg);
/* Checks the replay once it has reached the end of the log. Returns -ENODATA if a later snapshot or
 * a digest mismatch shows that txns are missing, and otherwise 0. */
int history_tool_check_end(struct history_tool *t);
/* Loads the last snapshot at or before `since`, and calls fn to replay the log from there. If
 * `since` is POINT_NONE or precedes the history, the replay starts where the history begins. After
 * each gap in the log, loads the next snapshot and calls fn again. If changes of the subtree may be
 * missing, prints a message and returns false. */
bool history_tool_walk(struct history_tool *t, struct point since, history_stretch_fn *fn,
                       void *arg);

/* Writes t->out to standard output if the buffer has grown large. Returns false if any write to
 * standard output has failed. */
bool history_tool_drain(struct history_tool *t);
/* Flushes the buffered output, and then prints a line on standard error. */
void history_tool_note(struct history_tool *t, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Writes the rest of t->out to standard output, frees the contents of t, and returns the command's
 * exit status. */
int history_tool_end(struct history_tool *t, bool ok);

#endif
