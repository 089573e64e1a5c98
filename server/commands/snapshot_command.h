/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_SNAPSHOT_COMMAND_H
#define SERVER_COMMANDS_SNAPSHOT_COMMAND_H

/* The parts of `zkserver snapshot`, each a command of its own in the file that is named after it, and called
 * as those of tools.h. */
#include "server/commands/snapshot_nodes.h"

/* Has a running server write one; this is what `zkserver snapshot' alone does. */
int snapshot_save(int argc, char **argv);
/* SnapshotFormatter */
int snapshot_dump(int argc, char **argv);
/* SnapshotRecursiveSummary */
int snapshot_summary(int argc, char **argv);
/* SnapshotComparer */
int snapshot_compare(int argc, char **argv);

/* Reads a snapshot for one of them, with progress. False: it has said why not. */
bool snapshot_command_read(const char *path, bool with_data, struct snapshot_nodes *out);
/* Brings what was printed out. Returns the exit status: 0, or 1 if that failed. */
int snapshot_command_end(void);

struct config;

/* Has a snapshot of the current state written, by the running server or from the files of a stopped one. Returns its
 * path, which the caller frees, or NULL after a message. */
char *snapshot_take(const struct config *cfg);

#endif
