/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkserver last-zxid`, which prints the last zxid in a server's files. This shows which
 * of several servers has the newest data, even if none of them is serving. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/store/txnlog_reader.h"
#include "server/commands/data_source.h"
#include "server/commands/tools.h"

static const char program_doc[] =
    "Prints the zxid of the last txn in SOURCE. Of several servers the one with the highest zxid "
    "has the newest data.\v" DATA_SOURCE_FORMS;

/* NOLINTNEXTLINE(readability-non-const-parameter): as argp wants it */
static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    (void)arg;
    if (key != ARGP_KEY_INIT) {
        return ARGP_ERR_UNKNOWN;
    }
    state->child_inputs[0] = state->input;
    return 0;
}

/* Finds the last zxid in the log and the snapshots. A snapshot can be newer than the end of the
 * log, if a leader has sent the snapshot and no txn has been logged since. */
static int find_last(const struct replay_files *f, int64_t *zxid)
{
    struct version_list snapshots;
    if (f->backup) {
        *zxid = f->backup->zxid;
        return 0;
    }
    if (f->branch_dir) {
        return txnlog_find_last(&fsops_posix, f->branch_dir, 0, zxid);
    }
    int err = txnlog_find_last(&fsops_posix, f->log_dir, 0, zxid);
    if (err == 0) {
        err = version_list_read(&fsops_posix, f->snapshot_dir, VERSION_SNAPSHOT, &snapshots);
    }
    if (err == 0) {
        int64_t newest = snapshots.count > 0 ? snapshots.files[snapshots.count - 1].zxid : 0;
        *zxid = newest > *zxid ? newest : *zxid;
        version_list_fini(&snapshots);
    }
    return err;
}

static int print_last(const struct replay_files *f)
{
    int64_t zxid;
    int err = find_last(f, &zxid);
    if (err == 0) {
        printf("0x%" PRIx64 "\n", (uint64_t)zxid);
    } else {
        fprintf(stderr, "cannot read the log in %s: %s\n", f->log_dir,
                err == -EBADMSG || err == -ENODATA
                    ? "it is corrupt; the server logs the position at startup"
                    : strerror(-err));
    }
    return err == 0 ? 0 : 1;
}

int tool_last_zxid(int argc, char **argv)
{
    static const struct argp argp = { NULL,        parse_option,      "[SOURCE]",
                                      program_doc, tool_source_child, NULL,
                                      NULL };
    struct tool_target target = { 0 };
    struct data_source source;
    int status = 2;
    if (data_source_parse(&argp, argc, argv, &target, &target, &source)) {
        status = print_last(&source.files);
        data_source_fini(&source);
    }
    return status;
}
