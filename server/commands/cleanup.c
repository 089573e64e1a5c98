/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver cleanup: removes old snapshots and logs, as zkCleanup.sh does. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/number.h"
#include "common/xalloc.h"
#include "server/commands/control_socket.h"
#include "server/commands/process.h"
#include "server/store/purge.h"
#include "server/store/rebuild.h"
#include "server/store/replaced.h"
#include "server/commands/java_text.h"
#include "server/commands/file_progress.h"
#include "server/commands/snapshot_command.h"
#include "server/commands/snapshot_offline.h"
#include "server/commands/tool_config.h"
#include "server/commands/tools.h"

struct options {
    struct tool_target target;
    int64_t count;   /* 0: not given */
    char *spare_dir; /* NULL: not given */
};

static const struct argp_option option_table[] = {
    { "count", 'n', "N", 0, "number of snapshots to keep, at least 3", 0 },
    { "spare-dir", 's', "DIR", 0,
      "a directory on another disk that holds a stopped server's new snapshot until there is room "
      "for it",
      0 },
    { 0 },
};

static const char program_doc[] =
    "Removes the snapshots and logs of the server of ZOO.CFG that are not needed for its N newest "
    "snapshots or for autopurge.retainTime. If the disk is still almost full, keeps fewer, and "
    "replaces the log by a new snapshot. The server may be running; zkserver also purges "
    "automatically (autopurge.*).";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->target;
        return 0;
    case 'n':
        if (!number_parse(arg, 10, PURGE_RETAIN_MIN, INT64_MAX, &options->count)) {
            argp_error(state, "-n %s: count should be greater than or equal to %d", arg,
                       PURGE_RETAIN_MIN);
        }
        return 0;
    case 's':
        options->spare_dir = arg;
        return 0;
    case ARGP_KEY_END:
        if (options->count == 0) {
            argp_error(state, "-n is needed: -n 3 keeps three snapshots");
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* Says what goes. */
static int remove_file(void *ctx, const char *path)
{
    struct stat st;
    struct buf line = BUF_EMPTY;
    (void)ctx;
    if (stat(path, &st) == 0) {
        buf_append_str(&line, "Removing file: ");
        java_put_medium_date(&line, (int64_t)st.st_mtime * 1000);
        buf_printf(&line, "\t%s\n", path);
        java_print(&line);
    }
    buf_fini(&line);
    return fsops_posix.unlink(NULL, path);
}

struct cleanup {
    const struct config *cfg;
    const struct fsops *fs;
    char *snapshot_dir;
    char *log_dir;
    const char *spare_dir;
};

static bool check(const struct cleanup *c, int err)
{
    if (err != 0) {
        fprintf(stderr, "cannot purge %s: %s\n", c->snapshot_dir, strerror(-err));
    }
    return err == 0;
}

static bool is_low(const struct cleanup *c)
{
    return purge_is_space_low(c->fs, c->snapshot_dir, c->log_dir);
}

static bool would_compacting_help(const struct cleanup *c)
{
    return purge_would_help(c->fs, c->snapshot_dir, c->log_dir, INT64_MAX);
}

static bool purge_oldest(const struct cleanup *c)
{
    struct purge_result removed;
    return check(c, purge_for_space(c->fs, c->snapshot_dir, c->log_dir, &removed));
}

static bool is_running(const struct config *cfg)
{
    int fd = control_socket_send(cfg->data_dir, "status");
    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0 || process_find(cfg) > 0 || process_answers(cfg);
}

/* A running server appends to its newest log, so that one stays. */
static bool compact_running(const struct cleanup *c)
{
    char *path = snapshot_take(c->cfg);
    bool ok = path && purge_oldest(c);
    free(path);
    return ok;
}

static bool compact_stopped(const struct cleanup *c)
{
    struct data_dirs dirs;
    int64_t zxid;
    if (!data_dirs_claim(c->cfg, &dirs)) {
        return false;
    }
    char *path = snapshot_offline(c->cfg, &dirs, c->spare_dir, &zxid);
    bool ok = path && purge_oldest(c);
    /* The new snapshot includes every log. */
    if (ok && would_compacting_help(c)) {
        struct purge_result removed = { 0 };
        ok = check(c, purge_before(c->fs, c->snapshot_dir, c->log_dir, zxid, &removed)) &&
             check(c, rebuild_from_snapshot(c->fs, c->snapshot_dir, c->log_dir, zxid));
    }
    free(path);
    data_dirs_release(&dirs);
    return ok;
}

static void advise_on_space(const char *problem)
{
    fprintf(stderr,
            "%s: enlarge the disk, or remove unrelated files. The directories version-2.before-* "
            "and version-2.replaced-* may hold the only copy of some writes, so move them to "
            "another disk, and delete them only if you do not need those writes\n",
            problem);
}

static bool free_space(const struct cleanup *c)
{
    fflush(stdout);
    if (!would_compacting_help(c)) {
        advise_on_space("low disk space, but removing the history would not help");
        return true;
    }
    fprintf(stderr, "low disk space: keeping only the snapshots and logs that fit\n");
    bool ok = purge_oldest(c);
    if (ok && would_compacting_help(c)) {
        ok = is_running(c->cfg) ? compact_running(c) : compact_stopped(c);
    }
    if (is_low(c)) {
        fflush(stdout);
        advise_on_space("disk space is still low");
    }
    return ok;
}

int tool_cleanup(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option,      "-n N [ZOO.CFG]",
                                      program_doc,  tool_target_child, NULL,
                                      NULL };
    struct options options = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &options, &options.target);
    if (!cfg) {
        return 2;
    }
    struct purge_result removed;
    struct file_progress progress;
    file_progress_init(&progress);
    progress.fs.unlink = remove_file;
    const struct cleanup c = { cfg, &progress.fs, xasprintf("%s/version-2", cfg->data_dir),
                               xasprintf("%s/version-2", cfg->log_dir), options.spare_dir };
    int64_t since_ms = purge_since_ms(clock_wall_ms(), cfg->purge_retain_ms);
    bool ok = check(&c, purge_run_since(c.fs, c.snapshot_dir, c.log_dir, (size_t)options.count,
                                        since_ms, &removed)) &&
              check(&c, replaced_purge(c.fs, c.snapshot_dir, c.log_dir)) &&
              (!is_low(&c) || free_space(&c));
    file_progress_fini(&progress);
    free(c.snapshot_dir);
    free(c.log_dir);
    config_free(cfg);
    return ok ? 0 : 1;
}
