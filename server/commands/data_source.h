/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_DATA_SOURCE_H
#define SERVER_COMMANDS_DATA_SOURCE_H

/*
 * Finds the snapshots and logs for a zkserver command that only reads them. The command's argument
 * SOURCE is one of the following:
 *
 *      a zoo.cfg      Only dataDir is required. Keys that do not concern the files are ignored.
 *      a directory    This is a dataDir, or any directory that holds snapshots, such as
 *                     version-2, version-2.replaced-* or version-2.before-*.
 *      a snapshot     The file may have any name, as a backup may.
 */
#include "server/commands/tool_config.h"
#include "server/store/replay.h"

#define DATA_SOURCE_FORMS                                                                          \
    "SOURCE is a zoo.cfg, a data directory, a directory such as version-2.replaced-ZXID, or a "    \
    "snapshot file; it may be Apache's, and the server may be running."

struct data_source {
    struct replay_files files; /* data_source_fini frees the strings in this struct */
    struct version_file backup;
    /* The path of the server's log file, which holds the audit lines if the server was started by
     * `zkserver start`. NULL unless SOURCE is a zoo.cfg that turns on audit.enable. */
    char *audit_log;
};

/* Parses a command's arguments into `options`, and finds the snapshots and logs that the argument
 * SOURCE names. `target` must point to a field of `options`. A usage error ends the process with
 * status 2. On any other failure, prints an error and returns false. The caller should then exit
 * with status 2, and must not free *out. */
bool data_source_parse(const struct argp *argp, int argc, char **argv, void *options,
                       const struct tool_target *target, struct data_source *out);
void data_source_fini(struct data_source *s);

#endif
