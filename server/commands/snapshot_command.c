/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver snapshot: which of its parts is meant, and what they share. */
#include "server/commands/snapshot_command.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/commands/file_progress.h"
#include "server/commands/tools.h"

static const struct part {
    const char *name;
    int (*run)(int argc, char **argv);
} parts[] = {
    { "dump", snapshot_dump },
    { "summary", snapshot_summary },
    { "compare", snapshot_compare },
};

static const char usage[] =
    "Usage: zkserver snapshot [--config=DIR] [ZOO.CFG]\n"
    "  or:  zkserver snapshot dump [-d|-json] SNAPSHOT\n"
    "  or:  zkserver snapshot summary SNAPSHOT [ZNODE [DEPTH]]\n"
    "  or:  zkserver snapshot compare -l LEFT -r RIGHT -b BYTES -n NODES [-d] [-i]\n"
    "Writes a snapshot of the server of ZOO.CFG, running or stopped, and prints the file's path;\n"
    "or inspects snapshot files.\n"
    "\n"
    "dump, summary and compare have their own --help.\n";

int tool_snapshot(int argc, char **argv)
{
    for (size_t i = 0; argc > 1 && i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (strcmp(argv[1], parts[i].name) == 0) {
            char *name = xasprintf("%s %s", argv[0], argv[1]);
            argv[1] = name;
            int status = parts[i].run(argc - 1, argv + 1);
            free(name);
            return status;
        }
    }
    if (argc > 1 && strcmp(argv[1], "--help") == 0) {
        fputs(usage, stdout);
        return 0;
    }
    return snapshot_save(argc, argv);
}

bool snapshot_command_read(const char *path, bool with_data, struct snapshot_nodes *out)
{
    char *error = NULL;
    struct file_progress progress;
    file_progress_init(&progress);
    int err = snapshot_nodes_read(&progress.fs, path, with_data, out, &error);
    file_progress_fini(&progress);
    if (err != 0) {
        fprintf(stderr, "%s\n", error);
        free(error);
    }
    return err == 0;
}

int snapshot_command_end(void)
{
    if (fflush(stdout) == 0 && !ferror(stdout)) {
        return 0;
    }
    fprintf(stderr, "cannot write to standard output: %s\n", strerror(errno));
    return 1;
}
