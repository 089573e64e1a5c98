/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver last-zxid: which of several servers knows most, also if none of them serves. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/store/txnlog_reader.h"
#include "server/commands/tool_config.h"
#include "server/commands/tools.h"

static const char program_doc[] =
    "Prints the zxid of the last txn that the server of ZOO.CFG has on its disk. Of several "
    "servers the one with the highest zxid has the newest data. The server may be running.";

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

/* A snapshot that a leader has sent may have no log behind it yet. */
static int find_last(const char *snapshot_dir, const char *log_dir, int64_t *zxid)
{
    struct version_list snapshots;
    int err = txnlog_find_last(&fsops_posix, log_dir, 0, zxid);
    if (err == 0) {
        err = version_list_read(&fsops_posix, snapshot_dir, VERSION_SNAPSHOT, &snapshots);
    }
    if (err == 0) {
        int64_t newest = snapshots.count > 0 ? snapshots.files[snapshots.count - 1].zxid : 0;
        *zxid = newest > *zxid ? newest : *zxid;
        version_list_fini(&snapshots);
    }
    return err;
}

int tool_last_zxid(int argc, char **argv)
{
    static const struct argp argp = { NULL,        parse_option,      "[ZOO.CFG]",
                                      program_doc, tool_target_child, NULL,
                                      NULL };
    struct tool_target target = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &target, &target);
    if (!cfg) {
        return 2;
    }
    char *snapshot_dir = xasprintf("%s/version-2", cfg->data_dir);
    char *log_dir = xasprintf("%s/version-2", cfg->log_dir);
    int64_t zxid;
    int err = find_last(snapshot_dir, log_dir, &zxid);
    if (err == 0) {
        printf("0x%" PRIx64 "\n", (uint64_t)zxid);
    } else {
        fprintf(stderr, "cannot read the log in %s: %s\n", log_dir,
                err == -EBADMSG || err == -ENODATA
                    ? "it is corrupt; the server logs the position at startup"
                    : strerror(-err));
    }
    free(log_dir);
    free(snapshot_dir);
    config_free(cfg);
    return err == 0 ? 0 : 1;
}
