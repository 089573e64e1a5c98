/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver initialize: an empty data directory, as zkServer-initialize.sh makes it. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/number.h"
#include "common/owner.h"
#include "common/xalloc.h"
#include "server/store/number_file.h"
#include "server/store/served.h"
#include "server/commands/data_dirs.h"
#include "server/commands/new_file.h"
#include "server/commands/tool_config.h"
#include "server/commands/tools.h"

struct options {
    struct tool_target target;
    int64_t myid; /* 0: not given */
    bool is_forced;
    bool joins;
};

static const struct argp_option option_table[] = {
    { "myid", 'm', "N", 0, "server id in the ensemble, 1 or more", 0 },
    { "force", 'f', NULL, 0, "initialize even if there is data; the old data is moved aside", 0 },
    { "join", 'j', NULL, 0,
      "join an ensemble that has data: this server does not vote until it has synchronized", 0 },
    { "configfile", 'F', "ZOO.CFG", 0, "another way to name the configuration", 0 },
    { 0 },
};

static const char program_doc[] =
    "Creates the data directories of ZOO.CFG for a new database. A server also creates them at "
    "startup, unless datadir.autocreate=false.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->target;
        return 0;
    case 'm':
        if (!number_parse(arg, 10, 1, INT64_MAX, &options->myid)) {
            argp_error(state, "--myid=%s: must be a number from 1 on", arg);
        }
        return 0;
    case 'f':
        options->is_forced = true;
        return 0;
    case 'j':
        options->joins = true;
        return 0;
    case 'F':
        options->target.config_name = arg;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static bool has_marker(const struct config *cfg, const char *name)
{
    char *path = fs_join(cfg->log_dir, name);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
}

/* The first directory that has data or was initialized already; NULL: there is none. */
static const char *find_data(const struct config *cfg, const struct data_dirs *dirs)
{
    bool is_initialized = has_marker(cfg, "initialize") || has_marker(cfg, "join");
    for (size_t i = 0; i < dirs->count; i++) {
        if (!dirs->dirs[i].is_blank || (dirs->dirs[i].is_volume && is_initialized)) {
            return dirs->dirs[i].path;
        }
    }
    return NULL;
}

static const char force_advice[] =
    "--force puts the data aside. Use it only if you do not need these data, or together with "
    "--join if a majority of the voters are serving with intact data";

/* Whether what is there is what was asked for: then there is nothing to do, as for a script that runs again. */
static bool is_done(const struct config *cfg, const struct options *options, const char *found)
{
    int64_t myid = 0;
    int err = options->myid > 0 ? number_file_read(&fsops_posix, cfg->data_dir, "myid", &myid) : 0;
    if (err == -ENOENT) {
        fprintf(stderr,
                "ZooKeeper data directory already exists at %s, and %s has no myid. To keep the "
                "data, write that file yourself; %s\n",
                found, cfg->data_dir, force_advice);
        return false;
    }
    if (err != 0) {
        fprintf(stderr, "cannot read %s/myid: %s\n", cfg->data_dir,
                err == -EBADMSG ? "not a number" : strerror(-err));
        return false;
    }
    if (myid != options->myid) {
        fprintf(stderr, "ZooKeeper data directory already exists at %s, with another myid; %s\n",
                found, force_advice);
        return false;
    }
    if (options->joins) {
        fprintf(stderr,
                "ZooKeeper data directory already exists at %s, but only an empty server can join; "
                "%s\n",
                found, force_advice);
        return false;
    }
    printf("ZooKeeper data directory already exists at %s: nothing to do\n", found);
    return true;
}

/* myid may be a link into the configuration directory, as Debian has it: then that file is written. */
static int write_myid(const char *data_dir, int64_t myid)
{
    char *path = xasprintf("%s/myid", data_dir);
    char *real = realpath(path, NULL);
    const char *target = real ? real : path;
    char *dir = path_dir(target);
    int err = number_file_write(&fsops_posix, dir, strrchr(target, '/') + 1, myid);
    err = err != 0 ? err : owner_copy(target, data_dir);
    free(dir);
    free(real);
    free(path);
    return err;
}

/* `initialize' is the permission to begin empty, `join' forbids it (store/recovery.h). */
static int write_marker(const char *log_dir, const char *name)
{
    char *path = fs_join(log_dir, name);
    struct new_file marker;
    int err = new_file_open(&fsops_posix, path, &marker);
    err = err != 0 ? err : new_file_commit(&marker);
    free(path);
    return err == -EEXIST ? 0 : err;
}

/* The marker of an earlier run without --join would override the marker `join`. */
static int write_join_marker(const char *log_dir)
{
    char *path = fs_join(log_dir, "initialize");
    int err = write_marker(log_dir, "join");
    if (err == 0 && unlink(path) == 0) {
        err = fsops_posix.fsync_dir(fsops_posix.ctx, log_dir);
    } else if (err == 0 && errno != ENOENT) {
        err = -errno;
    }
    free(path);
    return err;
}

/* A script may run the command before every start, so only --force makes a member new again. */
static void tell_of_past(const struct config *cfg, const struct options *options)
{
    if (!options->is_forced && !options->joins && served_exists(&fsops_posix, cfg->data_dir) == 1) {
        printf("This member has had a leader, so without its data it waits for the other voters. "
               "Only to start afresh with an empty tree, run this command with --force\n");
    }
}

static bool initialize(const struct config *cfg, const struct options *options)
{
    struct data_dirs dirs;
    if (!data_dirs_claim(cfg, &dirs)) {
        return false;
    }
    tell_of_past(cfg, options);
    const char *found = find_data(cfg, &dirs);
    if (found && !options->is_forced) {
        bool is_right = is_done(cfg, options, found);
        data_dirs_release(&dirs);
        return is_right;
    }
    if (options->is_forced) {
        printf("Force enabled, data/txnlog directories will be re-initialized\n");
    }
    bool ok = data_dirs_prepare(&dirs) && data_dirs_replace(&dirs);
    int err = 0;
    if (ok && options->myid > 0) {
        printf("Using myid of %" PRId64 "\n", options->myid);
        err = write_myid(cfg->data_dir, options->myid);
    } else if (ok) {
        printf("No myid provided, be sure to specify it in %s/myid if using non-standalone\n",
               cfg->data_dir);
    }
    if (ok && err == 0 && options->is_forced && !options->joins) {
        err = served_forget(&fsops_posix, cfg->data_dir);
    }
    if (ok && err == 0) {
        err = options->joins ? write_join_marker(cfg->log_dir)
                             : write_marker(cfg->log_dir, "initialize");
    }
    if (err != 0) {
        fprintf(stderr, "cannot initialize %s: %s\n", cfg->data_dir, strerror(-err));
    }
    data_dirs_release(&dirs);
    return ok && err == 0;
}

int tool_initialize(int argc, char **argv)
{
    static const struct argp argp = { option_table,      parse_option, "[ZOO.CFG]", program_doc,
                                      tool_target_child, NULL,         NULL };
    struct options options = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &options, &options.target);
    if (!cfg) {
        return 2;
    }
    bool ok = initialize(cfg, &options);
    config_free(cfg);
    return ok ? 0 : 1;
}
