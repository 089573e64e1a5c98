/* SPDX-License-Identifier: Apache-2.0 */
/* Commands about the session, its watches, and the ensemble. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/properties.h"
#include "cli/client_extra.h"
#include "cli/command_table.h"
#include "cli/data_file.h"
#include "cli/print.h"

enum cli_status command_addauth(struct cli *cli, const struct command_args *args)
{
    const char *scheme = args->operand[0];
    const char *auth = args->operand[1] ? args->operand[1] : "";
    /* Servers log a scheme that they do not know, so a misplaced password must not be sent. */
    bool needs_auth = strcmp(scheme, "ip") != 0 && strcmp(scheme, "x509") != 0;
    if (strchr(scheme, ':') || (needs_auth && !args->operand[1])) {
        fputs("expected addauth SCHEME AUTH, such as addauth digest USER:PASSWORD\n", stderr);
        return CLI_MISUSED;
    }
    struct answer *a = client_add_auth(&cli->client, scheme, auth);
    enum cli_status status = cli_wait(cli, a, scheme);
    if (status == CLI_OK) {
        client_keep_auth(&cli->client, scheme, auth);
        answer_free(a);
    }
    return status;
}

enum cli_status command_close(struct cli *cli, const struct command_args *args)
{
    (void)args;
    client_close(&cli->client);
    return CLI_OK;
}

enum cli_status command_connect(struct cli *cli, const struct command_args *args)
{
    return cli_connect(cli, args->operand[0] ? args->operand[0] : cli->client.hosts);
}

enum cli_status command_sync(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct answer *a = client_sync(&cli->client, path);
    enum cli_status status = cli_wait(cli, a, path);
    if (status == CLI_OK) {
        answer_free(a);
        puts("Sync is OK");
    }
    return status;
}

/* ---- whoami ---------------------------------------------------------------------------------- */

static void print_identity(void *arg, const char *scheme, const char *user)
{
    (void)arg;
    printf("%s: ", scheme);
    print_id(user);
    putchar('\n');
}

static void add_identity(void *arg, const char *scheme, const char *user)
{
    json_array_append_new(arg, json_pack("{s:s, s:s}", "scheme", scheme, "user", user));
}

enum cli_status command_whoami(struct cli *cli, const struct command_args *args)
{
    (void)args;
    json_t *list = cli->has_json ? json_array() : NULL;
    if (!list) {
        puts("Auth scheme: User");
    }
    int rc = client_who_am_i(&cli->client, list ? add_identity : print_identity, list);
    if (rc != ZOK) {
        json_decref(list);
        return cli_refuse(cli, rc, NULL);
    }
    if (list) {
        print_json(json_pack("{s:o}", "identities", list));
    }
    return CLI_OK;
}

/* ---- watches --------------------------------------------------------------------------------- */

enum cli_status command_add_watch(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    const char *mode = command_args_value(args, "m");
    bool is_recursive = !mode || strcasecmp(mode, "PERSISTENT_RECURSIVE") == 0;
    if (args->operand_count != 1 || (!is_recursive && strcasecmp(mode, "PERSISTENT") != 0)) {
        return cli_show_usage("addWatch");
    }
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    int rc =
        client_add_watch(&cli->client, path, is_recursive ? WATCH_RECURSIVE : WATCH_PERSISTENT);
    return rc == ZOK ? CLI_OK : cli_refuse(cli, rc, path);
}

enum cli_status command_removewatches(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    unsigned kinds = command_args_has(args, "c")   ? WATCH_CHILDREN
                     : command_args_has(args, "d") ? WATCH_DATA
                     : command_args_has(args, "p") ? WATCH_PERSISTENT
                     : command_args_has(args, "r") ? WATCH_RECURSIVE
                                                   : ~0U;
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    int rc = client_remove_watches(&cli->client, path, kinds, command_args_has(args, "l"));
    return rc == ZOK ? CLI_OK : cli_refuse(cli, rc, path);
}

/* ---- the ensemble's configuration ------------------------------------------------------------ */

/* Calls fn for each entry of a configuration. */
static void each_entry(const char *text, size_t len,
                       void (*fn)(struct buf *out, const char *key, const char *value),
                       struct buf *out)
{
    struct properties_reader reader;
    const char *fault;
    properties_init(&reader, text, len);
    while (properties_next(&reader, &fault) > 0) {
        fn(out, properties_key(&reader), properties_value(&reader));
    }
    properties_fini(&reader);
}

/* host:2888:3888:participant;CLIENT[;TLS], where CLIENT may be the port alone, or nothing */
static void add_client_address(struct buf *out, const char *key, const char *value)
{
    const char *client = strchr(value, ';');
    int len = client ? (int)strcspn(client + 1, ";") : 0;
    if (strncmp(key, "server.", 7) == 0 && len > 0) {
        buf_printf(out, "%s%s%.*s", buf_readable(out) > 0 ? "," : "",
                   memchr(client + 1, ':', (size_t)len) ? "" : "0.0.0.0:", len, client + 1);
    }
}

static void add_version(struct buf *out, const char *key, const char *value)
{
    if (strcmp(key, "version") == 0) {
        buf_append_str(out, value);
    }
}

/* The version, and a connect string. */
static void print_for_clients(const char *text, size_t len)
{
    struct buf version = BUF_EMPTY;
    struct buf addresses = BUF_EMPTY;
    each_entry(text, len, add_version, &version);
    each_entry(text, len, add_client_address, &addresses);
    char *first = buf_take_str(&version);
    char *second = buf_take_str(&addresses);
    printf("%s %s\n", first, second);
    free(first);
    free(second);
}

static void print_config(struct cli *cli, const struct answer *a, const struct command_args *args)
{
    if (cli->has_json) {
        json_t *result = json_object();
        print_data_json(result, a->data, a->data_len);
        json_object_set_new(result, "stat", print_stat_json(&a->stat));
        print_json(result);
        return;
    }
    if (command_args_has(args, "c")) {
        print_for_clients(a->data, a->data_len > 0 ? (size_t)a->data_len : 0);
    } else {
        print_data(a->data, a->data_len);
    }
    if (command_args_has(args, "s")) {
        print_stat(&a->stat);
    }
}

enum cli_status command_config(struct cli *cli, const struct command_args *args)
{
    struct answer *a = client_config(&cli->client, command_args_has(args, "w"));
    enum cli_status status = cli_wait(cli, a, "/zookeeper/config");
    if (status == CLI_OK) {
        print_config(cli, a, args);
        answer_free(a);
    }
    return status;
}

/* ---- reconfig -------------------------------------------------------------------------------- */

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Appends an entry that says something of the members; false: it does not. The file's own version is not the next one. */
static bool add_member(struct buf *out, const char *key, const char *value)
{
    if (strcmp(key, "version") == 0) {
        return true;
    }
    bool is_known =
        begins_with(key, "server.") || begins_with(key, "group.") || begins_with(key, "weight.");
    if (is_known) {
        buf_printf(out, "%s%s=%s", buf_readable(out) > 0 ? "," : "", key, value);
    }
    return is_known;
}

/* Appends the members that the text of a file names; false: standard error says why not. Whoever is left out leaves the
 * ensemble, so a line that is not understood is an error. */
static bool add_members(const char *file, const char *text, size_t len, struct buf *out)
{
    struct properties_reader r;
    const char *fault = NULL;
    bool is_known = true;
    int more = 0;
    properties_init(&r, text, len);
    while (is_known && (more = properties_next(&r, &fault)) > 0) {
        is_known = add_member(out, properties_key(&r), properties_value(&r));
    }
    if (!is_known) {
        fprintf(stderr, "%s: line %d: %s: expected server.N, group.G, weight.N or version\n", file,
                r.line, properties_key(&r));
    } else if (more < 0) {
        fprintf(stderr, "%s: line %d: %s\n", file, r.line, fault);
    } else if (buf_readable(out) == 0) {
        fprintf(stderr, "%s: has no lines server.N=...\n", file);
    }
    properties_fini(&r);
    return is_known && more == 0 && buf_readable(out) > 0;
}

/* The members in a file like zoo.cfg.dynamic. The caller frees; NULL: standard error says why. */
static char *read_members(const char *file)
{
    char *text;
    int len;
    if (!data_file_read(file, &text, &len)) {
        return NULL;
    }
    struct buf members = BUF_EMPTY;
    bool ok = add_members(file, text, (size_t)len, &members);
    free(text);
    if (!ok) {
        buf_fini(&members);
        return NULL;
    }
    return buf_take_str(&members);
}

static bool read_config_version(const struct command_args *args, int64_t *version)
{
    const char *text = command_args_value(args, "v");
    char *end = NULL;
    *version = text ? (int64_t)strtoull(text, &end, 16) : -1;
    if (text && (end == text || *end)) {
        fputs("-v must be followed by a long (configuration version)\n", stderr);
        return false;
    }
    return true;
}

static bool check_modes(const struct command_args *args)
{
    bool all = command_args_has(args, "file") || command_args_has(args, "members");
    bool some = command_args_has(args, "add") || command_args_has(args, "remove");
    if (!all && !some) {
        cli_show_usage("reconfig");
    } else if (all && some) {
        fputs("Can't use -file or -members together with -add or -remove (mixing incremental and "
              "non-incremental modes is not allowed)\n",
              stderr);
    } else if (command_args_has(args, "file") && command_args_has(args, "members")) {
        fputs("Can't use -file and -members together (conflicting non-incremental modes)\n",
              stderr);
    } else {
        return true;
    }
    return false;
}

static void print_new_config(struct cli *cli, const struct answer *a,
                             const struct command_args *args)
{
    if (cli->has_json) {
        print_config(cli, a, args);
        return;
    }
    puts("Committed new configuration:");
    print_data(a->data, a->data_len);
    if (command_args_has(args, "s")) {
        print_stat(&a->stat);
    }
}

enum cli_status command_reconfig(struct cli *cli, const struct command_args *args)
{
    int64_t version;
    const char *file = command_args_value(args, "file");
    if (!check_modes(args) || !read_config_version(args, &version)) {
        return CLI_MISUSED;
    }
    char *from_file = file ? read_members(file) : NULL;
    if (file && !from_file) {
        return CLI_MISUSED;
    }
    const char *members = file ? from_file : command_args_value(args, "members");
    struct answer *a = client_reconfig(&cli->client, command_args_value(args, "add"),
                                       command_args_value(args, "remove"), members, version);
    enum cli_status status = cli_wait(cli, a, NULL);
    if (status == CLI_OK) {
        print_new_config(cli, a, args);
        answer_free(a);
    }
    free(from_file);
    return status;
}
