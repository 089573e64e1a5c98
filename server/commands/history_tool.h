/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_HISTORY_TOOL_H
#define SERVER_COMMANDS_HISTORY_TOOL_H

/* What `zkserver history` and `zkserver export` share: the arguments PATH [ZOO.CFG], the replay, and output. */
#include "server/commands/file_progress.h"
#include "server/commands/tool_config.h"
#include "server/store/replay.h"

struct history_tool {
    struct tool_target target;
    const char *path; /* valid */
    int64_t now_ms;
    int64_t oldest_ms; /* the time of the first txn in the history; 0: it has none */
    struct file_progress progress;
    struct replay replay;
    struct buf out; /* for standard output */
    int out_errno;  /* of the first write that failed */
};

/* The default case of the tool's argp parser, whose child is tool_target_child. */
error_t history_tool_parse(struct history_tool *t, int key, char *arg, struct argp_state *state);
/* Exits with a usage error if arg is not a point. */
struct point history_tool_parse_point(const struct history_tool *t, const char *arg,
                                      struct argp_state *state);

/* Opens the data directory, prints how far back it reaches, and sets *oldest to the snapshot at that point. False after it has
 * printed an error. Call history_tool_end in any case. */
bool history_tool_begin(struct history_tool *t, const struct config *cfg, size_t *oldest);
/* Writes t->out once it is large. False if output has failed. */
bool history_tool_drain(struct history_tool *t);
/* Prints a line on standard error, after all output so far. */
void history_tool_note(struct history_tool *t, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Writes the rest of t->out, and returns the exit status. */
int history_tool_end(struct history_tool *t, bool ok);

#endif
