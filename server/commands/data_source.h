/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_DATA_SOURCE_H
#define SERVER_COMMANDS_DATA_SOURCE_H

/*
 * Finds the files for a tool that only reads them. Its argument SOURCE is one of:
 *
 *      a zoo.cfg       only dataDir is required, and keys that are not about the files are not looked at
 *      a directory     a dataDir, or any that holds snapshots: version-2, version-2.replaced-*, version-2.before-*
 *      a snapshot      under any name, such as a backup
 */
#include "server/commands/tool_config.h"
#include "server/store/replay.h"

#define DATA_SOURCE_FORMS                                                                          \
    "SOURCE is a zoo.cfg, a data directory, a directory such as version-2.replaced-ZXID, or a "    \
    "snapshot file; it may be Apache's, and the server may be running."

struct data_source {
    struct replay_files files; /* its strings are owned */
    struct version_file backup;
    char *audit_log; /* where the server that `zkserver start` runs would log; NULL without audit.enable */
};

/* Parses a tool's command line into options, and finds the source that target, which is in there, names. False: it has
 * said why not, and the exit status is 2. *out then owns nothing. */
bool data_source_parse(const struct argp *argp, int argc, char **argv, void *options,
                       const struct tool_target *target, struct data_source *out);
void data_source_fini(struct data_source *s);

#endif
