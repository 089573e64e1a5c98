/* SPDX-License-Identifier: Apache-2.0 */
/* zkcli: options, then one command or a shell. */
#include <langinfo.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/install_path.h"
#include "common/redact.h"
#include "common/spelling.h"
#include "common/version.h"
#include "common/xalloc.h"
#include "client/auth_file.h"
#include "cli/cli.h"
#include "cli/command_table.h"
#include "cli/interrupt.h"
#include "cli/security_options.h"
#include "cli/shell.h"

static const char usage[] =
    "usage: zkcli [-server HOST:PORT[,HOST:PORT...][/CHROOT]] [-timeout MS] [-r]\n"
    "             [-waitforconnection] [--json] [-e] [-o tls[,tls_ca=FILE...]]\n"
    "             [-client-configuration FILE] [COMMAND [ARGUMENT...]]\n"
    "Without a command, commands are read from standard input; -e exits\n"
    "at the first one that fails. `zkcli help` lists them.\n";

static void print_help(void)
{
    char *docs = install_path_of_docs("zkcli");
    printf("%s`man zkcli` has examples. The documentation is in %s.\n", usage, docs);
    free(docs);
}

struct options {
    const char *hosts;
    int timeout_ms;
    bool accepts_read_only;
    bool waits_for_connection;
    bool has_json;
    bool ends_at_failure;
    struct security security; /* owned */
};

static void report_unknown(const char *word, const char *name)
{
    static const char *const names[] = { "server", "timeout", "client-configuration",
                                         "waitforconnection", "json" };
    struct spelling s = { .typed = name };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        spelling_offer(&s, names[i]);
    }
    char *shown = redact_unknown(word, s.best);
    fprintf(stderr, "zkcli: unknown option %s", shown);
    free(shown);
    if (auth_file_is_meant(word)) {
        fputs("; " AUTH_FILE_ADVICE, stderr);
    } else if (s.best) {
        fprintf(stderr, "; did you mean -%s?", s.best);
    }
    fprintf(stderr, "\n%s", usage);
}

/* Returns where the command begins, or -1: what is wrong has been said. */
static int read_options(int argc, char **argv, struct options *o)
{
    int i = 1;
    for (; i < argc && argv[i][0] == '-'; i++) {
        const char *name = argv[i] + (argv[i][1] == '-' ? 2 : 1);
        bool takes_value = strcmp(name, "server") == 0 || strcmp(name, "timeout") == 0 ||
                           strcmp(name, "o") == 0 || strcmp(name, "client-configuration") == 0;
        if (takes_value && !argv[i + 1]) {
            fprintf(stderr, "Error: no argument found for option %s\n", argv[i]);
            return -1;
        }
        if (strcmp(name, "server") == 0) {
            o->hosts = argv[++i];
        } else if (strcmp(name, "timeout") == 0) {
            int64_t timeout_ms;
            if (!cli_read_number(argv[++i], "-timeout", 1, INT32_MAX, &timeout_ms)) {
                return -1;
            }
            o->timeout_ms = (int)timeout_ms;
        } else if (strcmp(name, "o") == 0) {
            if (!security_options_parse(&o->security, argv[++i])) {
                return -1;
            }
        } else if (strcmp(name, "client-configuration") == 0) {
            if (!security_options_load(&o->security, argv[++i])) {
                return -1;
            }
        } else if (strcmp(name, "r") == 0) {
            o->accepts_read_only = true;
        } else if (strcmp(name, "waitforconnection") == 0) {
            o->waits_for_connection = true;
        } else if (strcmp(name, "json") == 0) {
            o->has_json = true;
        } else if (strcmp(name, "e") == 0) {
            o->ends_at_failure = true;
        } else {
            report_unknown(argv[i], name);
            return -1;
        }
    }
    return i;
}

/* False: standard error says what is wrong with the files, or with what was said of them. */
static bool check_security(struct security *security)
{
    char *error = NULL;
    bool ok = security_read_jaas(security, &error) == 0 && security_check(security, &error) == 0 &&
              security_begin(security, &error) == 0;
    if (!ok) {
        fprintf(stderr, "zkcli: %s\n", error);
    }
    free(error);
    return ok;
}

/* zkCli.sh logs in by such a file. The variable's value is not shown: it may contain passwords. */
static void warn_of_ignored_jaas(const struct security *security)
{
    static const char *const variables[] = { "JVMFLAGS", "CLIENT_JVMFLAGS" };
    if (security->ignores_jaas || security->has_kerberos || security->auths.count > 0) {
        return;
    }
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        const char *flags = getenv(variables[i]);
        if (flags && strstr(flags, "-Djava.security.auth.login.config=")) {
            fprintf(stderr,
                    "zkcli: warning: ignoring the JAAS file in %s; to log in, pass -o jaas=FILE\n",
                    variables[i]);
        }
    }
}

/* Names and data are UTF-8, whatever the locale says of other files. */
static void set_locale(void)
{
    tzset();
    if (!setlocale(LC_CTYPE, "") || strcmp(nl_langinfo(CODESET), "UTF-8") != 0) {
        setlocale(LC_CTYPE, "C.UTF-8");
    }
}

static enum cli_status run(struct cli *cli, const struct options *o, char **command, int count)
{
    /* A session would change the zxids and the connection counts that `members` shows. */
    const struct command *only = count > 0 ? command_find(command[0]) : NULL;
    if (only && only->run == command_members) {
        cli->client.hosts = xstrdup(o->hosts);
        return cli_run_words(cli, command, (size_t)count);
    }
    enum cli_status status = cli_connect(cli, o->hosts);
    if (status != CLI_OK) {
        return status;
    }
    if (o->waits_for_connection && !client_wait_connected(&cli->client, o->timeout_ms)) {
        status = cli_refuse(cli, ZCONNECTIONLOSS, NULL);
        cli_advise(cli, "", false);
        return status;
    }
    if (count > 0) {
        return cli_run_words(cli, command, (size_t)count);
    }
    return cli->has_terminal ? shell_run_terminal(cli) : shell_run_pipe(cli, o->ends_at_failure);
}

/* What needs no server. */
static bool print_about(const char *option)
{
    if (strcmp(option, "--help") == 0 || strcmp(option, "-h") == 0) {
        print_help();
        return true;
    }
    if (strcmp(option, "--version") == 0) {
        printf("zkcli %s\n", ZKFS_VERSION);
        return true;
    }
    return false;
}

int main(int argc, char **argv)
{
    struct options o = { .hosts = "localhost:2181", .timeout_ms = 30000 };
    if (argc == 2 && print_about(argv[1])) {
        return CLI_OK;
    }
    int first = read_options(argc, argv, &o);
    if (first < 0 || !check_security(&o.security)) {
        security_fini(&o.security);
        return CLI_MISUSED;
    }
    warn_of_ignored_jaas(&o.security);
    set_locale();
    bool has_terminal = first == argc && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
    if (has_terminal) {
        printf("Connecting to %s\nWelcome to ZooKeeper!\n", o.hosts);
        interrupt_enable(); /* before libzookeeper has threads */
    }
    struct cli cli;
    cli_init(&cli);
    cli.has_json = o.has_json;
    cli.has_terminal = has_terminal;
    cli.client.timeout_ms = o.timeout_ms;
    cli.client.accepts_read_only = o.accepts_read_only;
    cli.client.security = o.security; /* and owns it */
    enum cli_status status = run(&cli, &o, argv + first, argc - first);
    cli_fini(&cli);
    return status;
}
