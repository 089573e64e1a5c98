/* SPDX-License-Identifier: Apache-2.0 */
/*
 * START HERE: zkserver's command line (zkserver(8)). Finds and reads the configuration, then
 * either handles a server from outside (control.h) or is one: server.h does the work, this file
 * owns the process around it, that is, signals, limits and the word that it is ready.
 */
#include <argp.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/install_path.h"
#include "common/log.h"
#include "common/number.h"
#include "common/redact.h"
#include "common/version.h"
#include "common/xalloc.h"
#include "server/commands/arguments.h"
#include "server/config/config.h"
#include "server/config/lost_dir.h"
#include "server/commands/control.h"
#include "server/commands/instance.h"
#include "server/commands/ready.h"
#include "server/runtime/server.h"
#include "server/commands/tools.h"
#include "server/commands/verify.h"

/* Exit statuses; zkserver(8) lists them. */
enum { EXIT_OK = 0, EXIT_FAILED = 1, EXIT_BAD_CONFIG = 2 };

/* An orderly stop that takes longer is cut short. Nothing that was acknowledged depends on it. */
enum { STOP_SECONDS_MAX = 10 };

enum option_key { OPTION_CONFIG = 256, OPTION_LOG_LEVEL, OPTION_PRINT_CONFIG, OPTION_READY_FD };

struct options {
    const char *args[2];    /* COMMAND and ZOO.CFG, or ZOO.CFG alone for --print-config */
    const char *config_dir; /* NULL: the default */
    const char *log_level;  /* NULL: info */
    bool print_config;
    int ready_fd; /* -1: none */
};

static int tool_version(int argc, char **argv);

/* All sub-commands. One either takes a server's configuration and handles that server (neither
 * function: it becomes the server itself), or it is a tool with a command line of its own. */
static const struct command {
    const char *name;
    int (*handle)(const struct control *c);
    int (*tool)(int argc, char **argv);
    const char *help;
} commands[] = {
    { "start", control_start, NULL, "start in the background and wait until it listens" },
    { "start-foreground", NULL, NULL, "run the server in the foreground; log to standard error" },
    { "stop", control_stop, NULL, "stop the background server" },
    { "restart", control_restart, NULL, "stop, then start" },
    { "yield", control_yield, NULL, "transfer leadership to a follower" },
    { "status", control_status, NULL, "print the server's mode" },
    { "print-cmd", control_print_command, NULL, "print the command that start runs" },
    { "version", NULL, tool_version, "print the version" },
    { "check", NULL, tool_check, "report unsafe settings, with their remedies" },
    { "check-config", NULL, tool_check_config, "validate a configuration" },
    { "initialize", NULL, tool_initialize, "create the data directories of a new server" },
    { "force-members", NULL, tool_force_members, "replace the member list without a quorum" },
    { "last-zxid", NULL, tool_last_zxid, "print the last zxid in a server's data" },
    { "loglevel", NULL, tool_loglevel, "change the log level of a running server" },
    { "close-session", NULL, tool_close_session, "close one client session" },
    { "snapshot", NULL, tool_snapshot, "write a snapshot now; inspect snapshot files" },
    { "restore", NULL, tool_restore, "replace a server's data with a snapshot" },
    { "history", NULL, tool_history, "list the changes of a znode or subtree" },
    { "export", NULL, tool_export, "write a subtree as it was at a time or zxid" },
    { "cleanup", NULL, tool_cleanup, "remove old snapshots and logs" },
    { "txnlog", NULL, tool_txnlog, "dump, repair or truncate a transaction log file" },
    { "verify", NULL, verify_main, "compare the trees of two servers" },
};
enum { COMMAND_COUNT = sizeof(commands) / sizeof(commands[0]) };

static const struct command *find_command(const char *name)
{
    for (int i = 0; name && i < COMMAND_COUNT; i++) {
        if (strcmp(name, commands[i].name) == 0) {
            return &commands[i];
        }
    }
    return NULL;
}

static const struct argp_option option_table[] = {
    { "config", OPTION_CONFIG, "DIR", 0,
      "configuration directory (default: $ZOOCFGDIR, or the first of ./conf, /etc/zkserver and "
      "/etc/zookeeper/conf that has a zoo.cfg)",
      0 },
    { "log-level", OPTION_LOG_LEVEL, "LEVEL", 0, "error, warn, info (default), debug or trace", 0 },
    { "print-config", OPTION_PRINT_CONFIG, NULL, 0,
      "print the whole effective configuration and exit", 0 },
    { "ready-fd", OPTION_READY_FD, "N", 0,
      "write `ready port=PORT' and a newline to descriptor N once the client port is open", 0 },
    { 0 },
};

static const char program_doc[] =
    "A ZooKeeper server. ZOO.CFG is a path, or the name of a file in the configuration directory "
    "(default: zoo.cfg).\v";

/* The list of the commands, behind the options. */
static char *complete_help(int key, const char *text, void *input)
{
    (void)input;
    if (key != ARGP_KEY_HELP_POST_DOC) {
        return (char *)text;
    }
    struct buf help = BUF_EMPTY;
    buf_append_str(&help, "Commands:\n");
    for (int i = 0; i < COMMAND_COUNT; i++) {
        buf_printf(&help, "  %-17s %s\n", commands[i].name, commands[i].help);
    }
    char *docs = install_path_of_docs("zkserver");
    buf_printf(&help,
               "\nversion and the commands listed after it have their own --help.\n"
               "`man zkserver` has examples, `man zoo.cfg` the configuration. The "
               "documentation is in %s.",
               docs);
    free(docs);
    return buf_take_str(&help);
}

/* Reads a descriptor number; -1 for anything else. */
static int parse_fd(const char *text)
{
    int64_t fd;
    return number_parse(text, 10, 0, INT_MAX, &fd) ? (int)fd : -1;
}

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case OPTION_CONFIG:
        options->config_dir = arg;
        return 0;
    case OPTION_LOG_LEVEL:
        options->log_level = arg;
        if (log_level_parse(arg) < 0) {
            argp_error(state, "unknown log level %s", arg);
        }
        return 0;
    case OPTION_PRINT_CONFIG:
        options->print_config = true;
        return 0;
    case OPTION_READY_FD:
        options->ready_fd = parse_fd(arg);
        if (options->ready_fd < 0) {
            argp_error(state, "%s is not a descriptor", arg);
        }
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num > 1) {
            argp_error(state, "too many arguments");
        }
        options->args[state->arg_num] = arg;
        return 0;
    case ARGP_KEY_END:
        if (!options->args[0] && !options->print_config) {
            argp_usage(state);
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static void print_version(FILE *stream, struct argp_state *state)
{
    (void)state;
    fprintf(stream, "zkserver %s %s\n", ZKFS_VERSION, ZKFS_VERSION_DATE);
}

static int tool_version(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--help") == 0) {
        printf("Usage: %s\nPrints the version.\n", argv[0]);
    } else {
        print_version(stdout, NULL);
    }
    return EXIT_OK;
}

/* The configuration, after its errors went to the log, and its warnings if they are wanted or may explain an error.
 * NULL: it cannot be used. */
static struct config *load_config(const char *path, bool with_warnings)
{
    struct config_report report = { 0 };
    struct config *cfg = config_load(path, &report);
    for (size_t i = 0; (with_warnings || !cfg) && i < report.warning_count; i++) {
        log_warn("config", "%s", report.warnings[i]);
    }
    if ((with_warnings || !cfg) && report.timeout_warning) {
        log_warn("config", "%s", report.timeout_warning);
    }
    if (!cfg) {
        for (size_t i = 0; i < report.error_count; i++) {
            log_error("config", "%s", report.errors[i]);
        }
    }
    config_report_fini(&report);
    return cfg;
}

/* ---- being the server ------------------------------------------------------------------------ */

static struct server *served; /* for the signal handler; set before it is installed */

static void on_stop_signal(int number)
{
    (void)number;
    alarm(STOP_SECONDS_MAX);
    server_stop(served);
}

static void on_yield_signal(int number)
{
    (void)number;
    server_yield(served);
}

static void on_snapshot_signal(int number)
{
    (void)number;
    server_snapshot(served);
}

/* SIGRTMIN is LOG_ERROR, the next one LOG_WARN ... */
static void on_level_signal(int number)
{
    log_set_level((enum log_level)(number - SIGRTMIN));
}

static void handle(int number, void (*handler)(int))
{
    struct sigaction action = { .sa_handler = handler, .sa_flags = SA_RESTART };
    sigemptyset(&action.sa_mask);
    sigaction(number, &action, NULL);
}

static void handle_signals(void)
{
    handle(SIGTERM, on_stop_signal);
    handle(SIGINT, on_stop_signal);
    /* The terminal has gone, unless nohup(1) has us ignore that. */
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN) {
        handle(SIGHUP, on_stop_signal);
    }
    handle(SIGUSR1, on_yield_signal);
    handle(SIGUSR2, on_snapshot_signal);
    for (int level = LOG_ERROR; level <= LOG_TRACE; level++) {
        handle(SIGRTMIN + level, on_level_signal);
    }
}

/* Each client needs a descriptor, and the usual soft limit is 1024. */
static void raise_fd_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

/* With datadir.autocreate=false a missing directory means that a disk is not mounted. */
static bool has_dir(const char *dir)
{
    char *path = xasprintf("%s/version-2", dir);
    struct stat st;
    bool ok = stat(path, &st) == 0 && S_ISDIR(st.st_mode);
    if (!ok) {
        log_error("main", "%s is missing, and datadir.autocreate is false", path);
    }
    free(path);
    return ok;
}

/* A name server that has been away is asked again within a second, not after the usual five
 * (resolv.conf(5)): a whole ensemble may wait for its names. Whoever has said otherwise, has it. */
static void be_impatient_with_name_servers(void)
{
    setenv("RES_OPTIONS", "timeout:1 attempts:2", 0);
}

/* For libkrb5, which has no other way to hear of it. */
static void name_krb5_config(const struct config *cfg)
{
    if (cfg->krb5_config) {
        setenv("KRB5_CONFIG", cfg->krb5_config, 1);
    }
}

/* Before the directory is made. */
static void look_for_lost_data(const struct config *cfg)
{
    char *found = lost_dir_find(cfg->data_dir);
    if (found) {
        log_warn(
            "main",
            "dataDir=%s does not exist, and %s has data: this server starts with an empty database",
            cfg->data_dir, found);
    }
    free(found);
}

static int serve(const struct config *cfg, int ready_fd)
{
    be_impatient_with_name_servers();
    name_krb5_config(cfg);
    raise_fd_limit();
    if (!cfg->datadir_autocreate && (!has_dir(cfg->data_dir) || !has_dir(cfg->log_dir))) {
        return EXIT_FAILED;
    }
    look_for_lost_data(cfg);
    /* Until it exists, a signal ends the process at once, which loses nothing. */
    if (server_new(cfg, &served) < 0) {
        return EXIT_FAILED;
    }
    handle_signals();
    ready_announce(ready_fd, server_client_port(served));
    int status = server_serve(served);
    ready_announce_stop();
    server_free(served);
    return status < 0 ? EXIT_FAILED : EXIT_OK;
}

/* ---- commands -------------------------------------------------------------------------------- */

static int print_config(const struct config *cfg)
{
    struct buf out = BUF_EMPTY;
    config_print(cfg, &out);
    bool ok = fwrite(buf_head(&out), 1, buf_readable(&out), stdout) == buf_readable(&out) &&
              fflush(stdout) == 0;
    buf_fini(&out);
    return ok ? EXIT_OK : EXIT_FAILED;
}

static int handle_server(const struct command *command, const struct config *cfg, const char *path,
                         const char *log_level)
{
    char program[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", program, sizeof(program) - 1);
    program[len > 0 ? len : 0] = '\0';
    const struct control c = { program, path, cfg, log_level };
    return command->handle(&c);
}

/* command: one that takes a configuration; NULL: only --print-config. */
static int run(const struct options *options, const struct command *command, const char *path)
{
    bool is_server = !command || !command->handle;
    if (!is_server) {
        fprintf(stderr, "Using config: %s\n", path);
    } else if (!options->print_config) {
        signal(SIGPIPE, SIG_IGN); /* before the first line of the log, whose reader may be gone */
    }
    bool begins =
        is_server || command->handle == control_start || command->handle == control_restart;
    struct config *cfg = load_config(path, begins);
    if (!cfg) {
        return EXIT_BAD_CONFIG;
    }
    int status;
    if (options->print_config) {
        status = print_config(cfg);
    } else if (!is_server) {
        status = handle_server(command, cfg, path, options->log_level);
    } else {
        log_info("main", "zkserver %s, configuration %s", ZKFS_VERSION, path);
        status = serve(cfg, options->ready_fd);
    }
    config_free(cfg);
    return status;
}

/* Its --help calls a tool `zkserver NAME'. */
static int run_tool(const struct command *command, int argc, char **argv)
{
    char *name = xasprintf("zkserver %s", command->name);
    argv[0] = name;
    int status = command->tool(argc, argv);
    free(name);
    return status;
}

int main(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option, "COMMAND [ZOO.CFG]",
                                      program_doc,  NULL,         complete_help,
                                      NULL };
    struct options options = { .ready_fd = -1 };
    argp_program_version_hook = print_version;
    log_find_journal();
    const struct command *command = find_command(argv[1]);
    if (command && command->tool) {
        return run_tool(command, argc - 1, argv + 1);
    }
    argp_err_exit_status = EXIT_BAD_CONFIG;
    if (arguments_parse(&argp, argc, argv, 0, &options) != 0) {
        return EXIT_BAD_CONFIG;
    }
    if (options.log_level) {
        log_set_level((enum log_level)log_level_parse(options.log_level));
    }
    const char *name = options.args[0];
    const char *config_arg = options.args[1];
    command = find_command(name);
    if (name && !command) {
        if (!options.print_config || config_arg) {
            char *shown = redact_unknown(name, false);
            fprintf(stderr, "zkserver: unknown command %s; see zkserver --help\n", shown);
            free(shown);
            return EXIT_BAD_CONFIG;
        }
        config_arg = name;
    }
    if (command && command->tool) {
        fprintf(stderr, "zkserver: %s must be the first word; see zkserver %s --help\n", name,
                name);
        return EXIT_BAD_CONFIG;
    }
    char *path = instance_config_path(config_arg, options.config_dir);
    int status = run(&options, command, path);
    free(path);
    return status;
}
