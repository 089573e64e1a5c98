/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cli.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/hosts.h"
#include "common/invisible.h"
#include "common/number.h"
#include "common/redact.h"
#include "common/xalloc.h"
#include "cli/advice.h"
#include "cli/command_table.h"
#include "cli/path_check.h"
#include "cli/print.h"
#include "client/libzookeeper/transport.h"

/* ---- events ---------------------------------------------------------------------------------- */

static void print_event(const char *state, const char *type, const char *path, int64_t zxid,
                        bool as_json)
{
    if (as_json) {
        print_json(json_pack("{s:{s:s, s:s, s:s?, s:I}}", "event", "state", state, "type", type,
                             "path", path, "zxid", (json_int_t)zxid));
    } else {
        printf("\nWATCHER::\n\nWatchedEvent state:%s type:%s path:%s zxid: %" PRId64 "\n", state,
               type, path ? path : "null", zxid);
    }
    fflush(stdout);
}

/* A script asked for watches, not for how its session fares. */
static void on_event(void *arg, const char *state, const char *type, const char *path, int64_t zxid)
{
    struct cli *cli = arg;
    if (!cli->prints_watches || (!path && !cli->has_terminal)) {
        return;
    }
    if (cli->before_event) {
        cli->before_event(cli->before_event_arg);
    }
    print_event(state, type, path, zxid, cli->has_json);
}

void cli_init(struct cli *cli)
{
    *cli = (struct cli){ .prints_watches = true };
    client_init(&cli->client, on_event, cli);
}

void cli_fini(struct cli *cli)
{
    client_fini(&cli->client);
    for (size_t i = 0; i < cli->line_count; i++) {
        free(cli->line[i]);
    }
    free(cli->line);
}

/* ---- what goes wrong ------------------------------------------------------------------------- */

/* A text that ends in a blank is followed by the path; NULL: "KeeperErrorCode = NAME for PATH", as the Java
 * client has it. */
static const struct {
    int rc;
    const char *name;
    const char *text;
} failures[] = {
    { ZNONODE, "NoNode", "Node does not exist: " },
    { ZNODEEXISTS, "NodeExists", "Node already exists: " },
    { ZNOTEMPTY, "Directory not empty", "Node not empty: " },
    { ZBADVERSION, "BadVersion", "version No is not valid : " },
    { ZNOAUTH, "NoAuth", "Insufficient permission : " },
    { ZINVALIDACL, "InvalidACL", "Acl is not valid : " },
    { ZBADARGUMENTS, "BadArguments", "Arguments are not valid : " },
    { ZNOCHILDRENFOREPHEMERALS, "NoChildrenForEphemerals", "Ephemerals cannot have children: " },
    { ZNOTREADONLY, "Not a read-only call", "Not a read-only call: " },
    { -125, "Quota has exceeded", "Quota has exceeded : " },
    { ZRECONFIGINPROGRESS, "ReconfigInProgress",
      "Another reconfiguration is in progress -- concurrent reconfigs not supported (yet)" },
    { ZNEWCONFIGNOQUORUM, "NewConfigNoQuorum",
      "No quorum of new config is connected and up-to-date with the leader of last committed "
      "config - "
      "try invoking reconfiguration after new servers are connected and synced" },
    { ZRECONFIGDISABLED, "Reconfig is disabled", NULL },
    { ZCONNECTIONLOSS, "ConnectionLoss", NULL },
    { ZOPERATIONTIMEOUT, "OperationTimeout", NULL },
    { ZSESSIONEXPIRED, "Session expired", NULL },
    { ZINVALIDSTATE, "Session expired", NULL },
    { ZCLOSING, "ConnectionLoss", NULL },
    { ZAUTHFAILED, "AuthFailed", NULL },
    { ZSESSIONCLOSEDREQUIRESASLAUTH, "Session closed because client failed to authenticate", NULL },
    { ZSESSIONMOVED, "Session moved", NULL },
    { ZNOWATCHER, "No such watcher", NULL },
    { ZEPHEMERALONLOCALSESSION, "Ephemeral node on local session", NULL },
    { ZUNIMPLEMENTED, "Unimplemented", NULL },
    { ZMARSHALLINGERROR, "MarshallingError", NULL },
    { ZSYSTEMERROR, "SystemError", NULL },
    { ZRUNTIMEINCONSISTENCY, "RuntimeInconsistency", NULL },
    { ZDATAINCONSISTENCY, "DataInconsistency", NULL },
};

static bool means_no_server(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT || rc == ZSESSIONEXPIRED ||
           rc == ZINVALIDSTATE || rc == ZCLOSING || rc == CLIENT_INTERRUPTED ||
           rc == CLIENT_TOO_LATE;
}

static void print_failure(int rc, const char *path)
{
    for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++) {
        const char *text = failures[i].text;
        if (failures[i].rc == rc && text) {
            fprintf(stderr, "%s%s\n", text, text[strlen(text) - 1] == ' ' ? path : "");
            return;
        }
        if (failures[i].rc == rc) {
            fprintf(stderr, "KeeperErrorCode = %s%s%s\n", failures[i].name, *path ? " for " : "",
                    path);
            return;
        }
    }
    fprintf(stderr, "KeeperErrorCode = %d for %s%s\n", rc, path,
            rc == ZTHROTTLEDOP ? " (throttled by an overloaded server)" : "");
}

enum cli_status cli_refuse(struct cli *cli, int rc, const char *path)
{
    cli->failure = rc;
    if (rc == CLIENT_INTERRUPTED) {
        fputs("Interrupted: what was asked for may still happen\n", stderr);
    } else {
        print_failure(rc, path ? path : "");
    }
    return means_no_server(rc) ? CLI_NO_SERVER : CLI_FAILED;
}

enum cli_status cli_show_usage(const char *command)
{
    fprintf(stderr, "%s %s\n", command, command_find(command)->usage);
    return CLI_MISUSED;
}

bool cli_check_path(const char *path)
{
    char *fault = path_check(path);
    if (fault) {
        fprintf(stderr, "%s\n", fault);
    }
    free(fault);
    return fault == NULL;
}

bool cli_read_number(const char *text, const char *what, int64_t min, int64_t max, int64_t *number)
{
    if (!number_parse(text, 10, min, max, number)) {
        fprintf(stderr, "%s must be a number from %" PRId64 " to %" PRId64 "\n", what, min, max);
        return false;
    }
    return true;
}

static void print_connect_failure(const struct client *client)
{
    char *fault =
        client->address_count > 0 && client->chroot[0] ? path_check(client->chroot) : NULL;
    if (fault) {
        fprintf(stderr, "%s: invalid chroot: %s\n", client->hosts, fault);
    } else {
        fprintf(stderr, "%s: there is no host of that name; it is -server HOST:PORT\n",
                client->hosts);
    }
    free(fault);
}

enum cli_status cli_connect(struct cli *cli, const char *hosts)
{
    char *parsed = NULL;
    char *error = NULL;
    if (hosts_parse(hosts, &parsed, &error) != 0) {
        fprintf(stderr, "%s\n", error);
        free(error);
        return CLI_MISUSED;
    }
    free(parsed);
    const char *warning = hosts_warning(hosts);
    if (warning) {
        fprintf(stderr, "zkcli: warning: %s: %s\n", hosts, warning);
    }
    if (!client_connect(&cli->client, hosts)) {
        print_connect_failure(&cli->client);
        return CLI_NO_SERVER;
    }
    return CLI_OK;
}

enum cli_status cli_wait(struct cli *cli, struct answer *a, const char *path)
{
    int rc = client_wait(&cli->client, a, 0);
    if (rc == ZOK) {
        return CLI_OK;
    }
    answer_free(a);
    return cli_refuse(cli, rc, path);
}

/* ---- commands -------------------------------------------------------------------------------- */

void cli_advise(const struct cli *cli, const char *command, bool is_reached)
{
    if (cli->failure == ZOK || cli->stdin_is_commands) {
        return;
    }
    char error[TRANSPORT_ERROR_BYTES];
    transport_get_error(error);
    if (!is_reached && error[0]) {
        fprintf(stderr, "zkcli: %s\n", error);
        return;
    }
    if (cli->client.is_refused) {
        fputs("zkcli: the servers refuse an identity of auth_file; a line is digest:USER:PASSWORD "
              "or sasl:USER:PASSWORD\n",
              stderr);
        return;
    }
    if (!is_reached) {
        fprintf(
            stderr,
            "zkcli: no server answers at %s; is one running there, and is this its client port?\n",
            cli->client.hosts);
        return;
    }
    const char *advice = advice_find(cli->failure, command);
    if (advice) {
        fprintf(stderr, "zkcli: %s\n", advice);
    }
    if (cli->failure == ZNONODE && cli->client.chroot[0]) {
        fprintf(stderr, "zkcli: paths are relative to the chroot %s, which must exist\n",
                cli->client.chroot);
    }
}

/* A program that is no ZooKeeper server may take the connection and wait for more. */
static void tell_of_silence(void *arg)
{
    const struct cli *cli = arg;
    if (!cli->stdin_is_commands) {
        fprintf(stderr, "zkcli: no answer from %s yet; is this its client port?\n",
                cli->client.hosts);
    }
}

/* The words are not shown: they may be part of a password. */
static void warn_of_extra_words(const struct command *command, const struct command_args *args)
{
    bool has_data = command->run == command_set || command->run == command_create;
    size_t max = command->operands_max - (has_data && command_args_has(args, "file"));
    /* addWatch refuses them itself. */
    if (args->operand_count > max && command->run != command_add_watch) {
        size_t extra = args->operand_count - max;
        fprintf(stderr,
                "zkcli: %s: ignoring %zu extra word%s; quote an argument that contains spaces\n",
                command->name, extra, extra == 1 ? "" : "s");
    }
}

/* An old server closes the connection after a request that it does not know. It may answer one more request first.
 * One of these reads is lost in place of the next command. */
static void absorb_disconnect(struct cli *cli)
{
    int rc = ZOK;
    for (int i = 0; i < 2 && (rc == ZOK || rc == ZNONODE || rc == ZNOAUTH); i++) {
        struct answer *a = client_exists(&cli->client, "/", false);
        rc = client_wait(&cli->client, a, 0);
        answer_free(a);
    }
}

static enum cli_status run_command(struct cli *cli, const struct command *command,
                                   const struct command_args *args)
{
    if (args->operand_count < command->operands_min) {
        return cli_show_usage(command->name);
    }
    warn_of_extra_words(command, args);
    if (!command->is_local && !client_is_open(&cli->client)) {
        fputs("Not connected\n", stderr);
        return CLI_NO_SERVER;
    }
    if (cli->failure == ZUNIMPLEMENTED && client_is_open(&cli->client)) {
        absorb_disconnect(cli);
    }
    bool is_reached = command->is_local || client_reach(&cli->client, tell_of_silence);
    cli->failure = ZOK;
    const char *path = args->operand_count > 0 ? args->operand[0] : NULL;
    enum cli_status status =
        cli->client.is_refused && !command->is_local
            ? cli_refuse(cli, ZAUTHFAILED, path)
            : command->run(cli, args); /* says what fails, also if there is no server */
    cli_advise(cli, command->name, is_reached);
    return status;
}

enum cli_status cli_run_words(struct cli *cli, char *const *word, size_t count)
{
    const struct command *command = command_find(word[0]);
    if (!command) {
        char *shown = redact_unknown(word[0], false); /* The input may be an auth file. */
        fprintf(stderr, "Command not found: %s (help lists them)\n", shown);
        free(shown);
        return CLI_MISUSED;
    }
    struct command_args args;
    char *fault = command_args_parse(word + 1, count - 1, command->options, &args);
    if (fault) {
        fprintf(stderr, "%s\n", fault);
        free(fault);
        return CLI_MISUSED;
    }
    enum cli_status status = run_command(cli, command, &args);
    command_args_free(&args);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        fputs("zkcli: cannot write to standard output\n", stderr);
        clearerr(stdout);
        return CLI_FAILED;
    }
    return status;
}

void cli_rename_line(struct cli *cli, const char *line)
{
    char *copy = xstrdup(line); /* may be the same one */
    free(cli->line[cli->line_count - 1]);
    cli->line[cli->line_count - 1] = copy;
}

/* In a script a command or a path with such a character is two words, or another znode than one reads. */
static void tell_of_invisible(const struct words *words)
{
    for (size_t i = 0; i < words->count; i++) {
        const char *doubt =
            i == 0 || words->word[i][0] == '/' ? invisible_find(words->word[i]) : NULL;
        if (doubt) {
            fprintf(stderr, "%s: %s\n", words->word[i], doubt);
        }
    }
}

enum cli_status cli_run_line(struct cli *cli, const char *line)
{
    struct words words;
    if (!words_split(line, &words)) {
        fputs("A quote is not closed\n", stderr);
        return CLI_MISUSED;
    }
    enum cli_status status = CLI_OK;
    if (cli->stdin_is_commands) {
        tell_of_invisible(&words);
    }
    if (words.count > 0) {
        cli->line = xrealloc(cli->line, (cli->line_count + 1) * sizeof(char *));
        cli->line[cli->line_count++] = xstrdup(line);
        status = cli_run_words(cli, words.word, words.count);
    }
    words_free(&words);
    return status;
}
