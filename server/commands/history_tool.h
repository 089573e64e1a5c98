/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_HISTORY_TOOL_H
#define SERVER_COMMANDS_HISTORY_TOOL_H

/* What `zkserver history` and `zkserver export` share: the arguments PATH [SOURCE], the replay, and output. */
#include "server/commands/data_source.h"
#include "server/commands/file_progress.h"
#include "server/tree/txn_ops.h"

struct history_tool {
    struct tool_target target;
    struct data_source source;
    const char *path; /* valid */
    size_t oldest;    /* index of the snapshot at which the history begins */
    bool is_after_loss; /* history_tool_walk: changes of the subtree may be missing just before this stretch */
    int64_t removal_gap_zxid; /* history_tool_walk: the last txn before the latest gap that hides deletions in the subtree; else -1 */
    int64_t now_ms;
    int64_t oldest_ms; /* the time of the first txn in the history; 0: it has none */
    struct file_progress progress;
    struct replay replay;
    struct buf out; /* for standard output */
    int out_errno;  /* of the first write that failed */
};

/* The default case of the tool's argp parser, whose child is tool_source_child. */
error_t history_tool_parse(struct history_tool *t, int key, char *arg, struct argp_state *state);
/* Exits with a usage error if arg is not a point. */
struct point history_tool_parse_point(const struct history_tool *t, const char *arg,
                                      struct argp_state *state);

/* Opens the source and prints how far back it reaches. False after it has printed an error. Call history_tool_end in
 * any case. */
bool history_tool_begin(struct history_tool *t);

/* Whether the point is before the start of the history. */
bool history_tool_is_early(const struct history_tool *t, struct point p);
/* False, after a note that names the option, if the point is in the future or after the last zxid. */
bool history_tool_check_not_late(struct history_tool *t, const char *option, struct point p);

/* Replays from the loaded snapshot as far as it wants to. Returns 0 or an error of replay.h. */
typedef int history_stretch_fn(void *arg);
/* Applies the txn that was read, op by op through fn, which must apply each op. Returns as replay_check; after an error
 * the position is before the txn. */
int history_tool_apply(struct history_tool *t, const struct txn *txn, txn_op_fn *fn, void *arg);
/* At the end of the log: 0, or the error if a snapshot shows that txns are missing. */
int history_tool_check_end(struct history_tool *t);
/* Loads the last snapshot before `since` and calls fn; after a gap, again from the next snapshot. False, after a note, if
 * changes of the subtree may be missing. */
bool history_tool_walk(struct history_tool *t, struct point since, history_stretch_fn *fn, void *arg);

/* Writes t->out once it is large. False if output has failed. */
bool history_tool_drain(struct history_tool *t);
/* Prints a line on standard error, after all output so far. */
void history_tool_note(struct history_tool *t, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Writes the rest of t->out, and returns the exit status. */
int history_tool_end(struct history_tool *t, bool ok);

#endif
