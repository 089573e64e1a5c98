/* SPDX-License-Identifier: Apache-2.0 */
/* Commands that read the tree. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/acl_reader.h"
#include "common/proto/metadata.h"
#include "cli/client_extra.h"
#include "cli/command_table.h"
#include "cli/data_file.h"
#include "cli/print.h"
#include "cli/tree_paths.h"

/* `get path watch` of ZooKeeper 3.4. */
static bool wants_watch(const char *name, const char *usage, const struct command_args *args)
{
    if (args->operand_count > 1) {
        fprintf(stderr, "'%s path [watch]' has been deprecated. Please use '%s %s path' instead.\n",
                name, name, usage);
        return true;
    }
    return command_args_has(args, "w");
}

static void print_value(const struct command_args *args, const struct answer *a)
{
    if (command_args_has(args, "b")) {
        print_base64(a->data, a->data_len);
    } else if (command_args_has(args, "x")) {
        print_hex(a->data, a->data_len);
    } else {
        print_data(a->data, a->data_len);
    }
    if (command_args_has(args, "s")) {
        print_stat(&a->stat);
    }
}

enum cli_status command_get(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    const char *file = command_args_value(args, "file");
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct answer *a = client_get(&cli->client, path, wants_watch("get", "[-s] [-w]", args));
    enum cli_status status = cli_wait(cli, a, path);
    if (status != CLI_OK) {
        return status;
    }
    if (file) {
        status = data_file_write(file, a->data, a->data_len) ? CLI_OK : CLI_FAILED;
    } else if (cli->has_json) {
        json_t *result = json_pack("{s:s}", "path", path);
        print_data_json(result, a->data, a->data_len);
        json_object_set_new(result, "stat", print_stat_json(&a->stat));
        print_json(result);
    } else {
        print_value(args, a);
    }
    answer_free(a);
    return status;
}

enum cli_status command_stat(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct answer *a = client_exists(&cli->client, path, wants_watch("stat", "[-w]", args));
    enum cli_status status = cli_wait(cli, a, path);
    if (status != CLI_OK) {
        return status;
    }
    if (cli->has_json) {
        print_json(json_pack("{s:s, s:o}", "path", path, "stat", print_stat_json(&a->stat)));
    } else {
        print_stat(&a->stat);
    }
    answer_free(a);
    return CLI_OK;
}

/* ---- ls -------------------------------------------------------------------------------------- */

static void add_name(void *arg, const char *name)
{
    json_array_append_new(arg, json_string(name));
}

static void print_name(void *arg, const char *name)
{
    (void)arg;
    puts(name);
}

/* Lines are printed as they come: a tree may be large. */
static enum cli_status list_tree(struct cli *cli, const char *path, bool watch)
{
    json_t *names = cli->has_json ? json_array() : NULL;
    char *failed = NULL;
    int rc =
        tree_paths_visit(&cli->client, path, watch, names ? add_name : print_name, names, &failed);
    if (rc != ZOK) {
        json_decref(names);
        enum cli_status status = cli_refuse(cli, rc, failed);
        free(failed);
        return status;
    }
    if (names) {
        print_json(json_pack("{s:s, s:o}", "path", path, "paths", names));
    }
    return CLI_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void print_list(const struct String_vector *names)
{
    putchar('[');
    for (int32_t i = 0; i < names->count; i++) {
        printf("%s%s", i > 0 ? ", " : "", names->data[i]);
    }
    puts("]");
}

static void print_children(struct cli *cli, const char *path, struct answer *a, bool with_stat)
{
    if (a->names.count > 0) {
        qsort(a->names.data, (size_t)a->names.count, sizeof(char *), by_name);
    }
    if (cli->has_json) {
        json_t *names = json_array();
        for (int32_t i = 0; i < a->names.count; i++) {
            add_name(names, a->names.data[i]);
        }
        print_json(json_pack("{s:s, s:o, s:o}", "path", path, "children", names, "stat",
                             print_stat_json(&a->stat)));
        return;
    }
    print_list(&a->names);
    if (with_stat) {
        print_stat(&a->stat);
    }
}

static enum cli_status list_children(struct cli *cli, const char *path, bool watch, bool with_stat)
{
    struct answer *a = client_children(&cli->client, path, watch);
    enum cli_status status = cli_wait(cli, a, path);
    if (status == CLI_OK) {
        print_children(cli, path, a, with_stat);
        answer_free(a);
    }
    return status;
}

enum cli_status command_ls(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    bool watch = wants_watch("ls", "[-w]", args);
    if (command_args_has(args, "R")) {
        return list_tree(cli, path, watch);
    }
    return list_children(cli, path, watch, command_args_has(args, "s"));
}

enum cli_status command_ls2(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    return cli_check_path(path) ? list_children(cli, path, args->operand_count > 1, true)
                                : CLI_MISUSED;
}

/* ---- ACL ------------------------------------------------------------------------------------- */

/* False for other entries than a mount's metadata. */
static bool describe_metadata(const struct ACL *entry, char out[METADATA_TEXT_SIZE])
{
    if (!metadata_is_entry(entry->id.scheme, entry->id.id)) {
        return false;
    }
    struct metadata m = metadata_parse(entry->id.id, entry->perms);
    metadata_describe(&m, out);
    return true;
}

/* On standard error, since scripts parse standard output as zkCli's. */
static void print_metadata(const struct ACL_vector *acl)
{
    char text[METADATA_TEXT_SIZE];
    for (int32_t i = 0; i < acl->count; i++) {
        if (describe_metadata(&acl->data[i], text)) {
            fflush(stdout);
            fprintf(stderr, "zkcli: POSIX metadata: %s\n", text);
        }
    }
}

static void print_acl_json(const char *path, const struct answer *a)
{
    json_t *list = json_array();
    char perms[ACL_PERMS_BYTES];
    for (int32_t i = 0; i < a->acl.count; i++) {
        const struct ACL *entry = &a->acl.data[i];
        char text[METADATA_TEXT_SIZE];
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s*}", "scheme", entry->id.scheme,
                                              "id", entry->id.id, "perms",
                                              acl_perms_format(entry->perms, perms), "metadata",
                                              describe_metadata(entry, text) ? text : NULL));
    }
    print_json(
        json_pack("{s:s, s:o, s:o}", "path", path, "acl", list, "stat", print_stat_json(&a->stat)));
}

enum cli_status command_get_acl(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct answer *a = client_get_acl(&cli->client, path);
    enum cli_status status = cli_wait(cli, a, path);
    if (status != CLI_OK) {
        return status;
    }
    if (cli->has_json) {
        print_acl_json(path, a);
    } else {
        char perms[ACL_PERMS_BYTES];
        for (int32_t i = 0; i < a->acl.count; i++) {
            const struct ACL *entry = &a->acl.data[i];
            putchar('\'');
            print_id(entry->id.scheme);
            fputs(",'", stdout);
            print_id(entry->id.id);
            printf("\n: %s\n", acl_perms_format(entry->perms, perms));
        }
        if (command_args_has(args, "s")) {
            print_stat(&a->stat);
        }
        print_metadata(&a->acl);
    }
    answer_free(a);
    return CLI_OK;
}

/* ---- what libzookeeper cannot ask ------------------------------------------------------------ */

enum cli_status command_get_all_children_number(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    int32_t count = 0;
    if (!cli_check_path(path)) {
        return CLI_MISUSED;
    }
    int rc = client_count_descendants(&cli->client, path, &count);
    if (rc != ZOK) {
        return cli_refuse(cli, rc, path);
    }
    if (cli->has_json) {
        print_json(json_pack("{s:s, s:i}", "path", path, "count", count));
    } else {
        printf("%d\n", count);
    }
    return CLI_OK;
}

enum cli_status command_get_ephemerals(struct cli *cli, const struct command_args *args)
{
    const char *prefix = args->operand[0] ? args->operand[0] : "/";
    if (!cli_check_path(prefix)) {
        return CLI_MISUSED;
    }
    json_t *names = json_array();
    int rc = client_ephemerals(&cli->client, prefix, add_name, names);
    if (rc != ZOK) {
        json_decref(names);
        return cli_refuse(cli, rc, prefix);
    }
    if (cli->has_json) {
        print_json(json_pack("{s:o}", "ephemerals", names));
        return CLI_OK;
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        printf("%s%s", i > 0 ? ", " : "[", json_string_value(json_array_get(names, i)));
    }
    puts(json_array_size(names) > 0 ? "]" : "[]");
    json_decref(names);
    return CLI_OK;
}
