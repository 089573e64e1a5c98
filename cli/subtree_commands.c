/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the zkcli commands export, import, diff and cp. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/client_extra.h"
#include "cli/command_table.h"
#include "cli/import.h"
#include "cli/output_file.h"
#include "cli/print.h"
#include "common/proto/acl_reader.h"
#include "common/shell_quote.h"
#include "common/xalloc.h"

/* Sends a sync request, so that later reads see every write that has completed through another
 * server. A read-only server rejects the sync, which is not treated as an error. */
static enum cli_status sync_reads(struct cli *cli, const char *path)
{
    struct answer *a = client_sync(&cli->client, path);
    int rc = client_wait(&cli->client, a, 0);
    answer_free(a);
    return rc == ZOK || rc == ZNOTREADONLY ? CLI_OK : cli_refuse(cli, rc, path);
}

static void print_quota(void *arg, const char *path, const struct quota_limits *limits)
{
    (void)arg;
    const int64_t values[] = { limits->count, limits->bytes, limits->count_hard,
                               limits->bytes_hard };
    struct buf options = BUF_EMPTY;
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        if (values[i] >= 0) {
            buf_printf(&options, " -%c %" PRId64, "nbNB"[i], values[i]);
        }
    }
    if (options.len > 0) {
        char *word = shell_quote(path);
        fprintf(stderr, "zkcli: %s: its quota is not copied; to set it again: setquota%.*s %s\n",
                path, (int)options.len, (const char *)options.data, word);
        free(word);
    }
    buf_fini(&options);
}

/* Prints a notice for each quota in the subtree. Quotas are not copied with a subtree, because the
 * servers store them elsewhere in the tree, by absolute path. */
static void print_quotas(struct cli *cli, const char *path)
{
    int rc = client_list_quotas(&cli->client, path, print_quota, NULL);
    if (rc != ZOK) {
        fprintf(stderr, "zkcli: quotas are not copied, and %s cannot be read to list them: %s\n",
                QUOTA_ROOT, zerror(rc));
    }
}

/* ---- export ---------------------------------------------------------------------------------- */

static void put_record(struct buf *out, const struct subtree *s)
{
    const struct export_znode *znode = &s->record->znode;
    if (s->record->is_unreadable) {
        export_put_unreadable(out, znode->path);
        subtree_warn(s, znode->path, "left out with its subtree: no permission to read it");
    } else if (!export_put_znode(out, znode)) {
        subtree_warn(
            s, znode->path,
            "the ACL is not kept: it is masked without the admin permission, or not UTF-8");
    }
}

/* Writes the subtree to file in the export format. Stops at the first write error, which the caller
 * must detect with ferror. */
static enum cli_status write_export(struct subtree *s, FILE *file)
{
    struct buf out = BUF_EMPTY;
    enum cli_status status = CLI_OK;
    export_put_header(&out);
    for (size_t count = 1; !ferror(file) && (status = subtree_next(s)) == CLI_OK; count++) {
        if (s->record) {
            put_record(&out, s);
        } else {
            export_put_end(&out);
        }
        fwrite(out.data, 1, out.len, file);
        buf_reset(&out);
        if (!s->record) {
            break;
        }
        progress_show(&s->job->progress, "%zu znodes exported", count);
    }
    buf_fini(&out);
    progress_end(&s->job->progress);
    return status;
}

enum cli_status command_export(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    const char *name = command_args_value(args, "file");
    struct output_file out;
    if (args->operand_count != 1) {
        return cli_show_usage("export");
    }
    if (!cli_check_path(path) || !output_file_open(&out, name ? name : "-")) {
        return CLI_MISUSED;
    }
    struct subtree_job job;
    subtree_job_begin(&job, cli);
    struct subtree *s = subtree_open_live(&job, path, false);
    enum cli_status status = sync_reads(cli, path);
    job.progress.is_on &= !isatty(fileno(out.file));
    status = status == CLI_OK ? write_export(s, out.file) : status;
    if (!output_file_close(&out, status == CLI_OK) && status == CLI_OK) {
        status = CLI_FAILED;
    }
    s->close(s);
    if (status == CLI_OK) {
        print_quotas(cli, path);
    }
    return subtree_job_end(&job, status);
}

/* ---- diff ------------------------------------------------------------------------------------ */

static struct subtree *open_export(struct subtree_job *job, const char *name, const char *root)
{
    if (strcmp(name, "-") == 0 && (job->cli->stdin_is_commands || isatty(STDIN_FILENO))) {
        fprintf(stderr, "zkcli: standard input %s; name the export with -file\n",
                job->cli->stdin_is_commands ? "has the commands" : "is a terminal");
        return NULL;
    }
    return subtree_open_file(job, name, root);
}

enum cli_status command_diff(struct cli *cli, const struct command_args *args)
{
    const char *name = command_args_value(args, "file");
    if (args->operand_count != (name ? 1 : 2)) {
        return cli_show_usage("diff");
    }
    const char *path = args->operand[args->operand_count - 1];
    if (!cli_check_path(args->operand[0]) || !cli_check_path(path)) {
        return CLI_MISUSED;
    }
    struct subtree_job job;
    subtree_job_begin(&job, cli);
    struct subtree *old =
        name ? open_export(&job, name, path) : subtree_open_live(&job, args->operand[0], false);
    if (!old) {
        return CLI_MISUSED;
    }
    struct subtree *new = subtree_open_live(&job, path, false);
    enum cli_status status = sync_reads(cli, path);
    status = status == CLI_OK ? subtree_diff(old, new) : status;
    old->close(old);
    new->close(new);
    return subtree_job_end(&job, status);
}

/* ---- import and cp --------------------------------------------------------------------------- */

static bool read_acl(const char *text, struct acl_builder *acl)
{
    struct acl_builder given = { .raw = BUF_EMPTY };
    struct acl_reader r;
    int status;
    acl_reader_init(&r, text, strlen(text));
    while ((status = acl_reader_next_given(&r)) > 0) {
        acl_builder_add(&given, (struct acl){ r.perms,
                                              { (const uint8_t *)r.entry, (int32_t)r.scheme_len },
                                              { (const uint8_t *)r.id, (int32_t)r.id_len } });
    }
    acl_builder_add_all(acl, acl_builder_vec(&given), false);
    if (status < 0) {
        fprintf(stderr, "-acl: %s\n", acl_fault_text(r.fault));
    } else if (acl->count < given.count) {
        fputs("-acl: a metadata entry has no effect here: modes and links come from the source\n",
              stderr);
    }
    buf_fini(&given.raw);
    return status == 0 && acl->count > 0;
}

static bool read_options(const struct command_args *args, struct import_options *options,
                         struct acl_builder *acl)
{
    const char *acl_text = command_args_value(args, "acl");
    const char *batch = command_args_value(args, "b");
    int64_t batch_max = INT32_MAX;
    if ((batch && !cli_read_number(batch, "-b", 1, 100000, &batch_max)) ||
        (acl_text && !read_acl(acl_text, acl))) {
        return false;
    }
    enum import_existing existing = IMPORT_REFUSE;
    if (command_args_has(args, "missing") && command_args_has(args, "overwrite")) {
        fputs("-missing cannot be combined with -overwrite\n", stderr);
        return false;
    }
    if (command_args_has(args, "missing")) {
        existing = IMPORT_KEEP;
    } else if (command_args_has(args, "overwrite")) {
        existing = IMPORT_OVERWRITE;
    }
    *options = (struct import_options){ .existing = existing,
                                        .deletes = command_args_has(args, "delete"),
                                        .is_dry_run = command_args_has(args, "dryrun"),
                                        .skips_counters = command_args_has(args, "nocounters"),
                                        .acl = acl_builder_vec(acl),
                                        .batch_max = (int32_t)batch_max };
    return true;
}

/* Checks that the parent of the import's target exists. Checking this in advance lets a dry run
 * report a missing parent too. */
static enum cli_status check_parent(struct cli *cli, const char *path)
{
    const char *slash = strrchr(path, '/');
    char *parent = xstrndup(path, slash == path ? 1 : (size_t)(slash - path));
    struct answer *a = client_exists(&cli->client, parent, false);
    int rc = client_wait(&cli->client, a, 0);
    enum cli_status status = rc == ZOK || rc == ZNOAUTH ? CLI_OK : cli_refuse(cli, rc, parent);
    if (rc == ZNONODE) {
        fputs("zkcli: create the parent first, with `create -p`\n", stderr);
    }
    answer_free(a);
    free(parent);
    return status;
}

static void print_count(size_t count, const char *text)
{
    if (count > 0) {
        fprintf(stderr, "zkcli: %zu znode%s %s\n", count, count == 1 ? "" : "s", text);
    }
}

static void print_summary(const struct cli *cli, const struct import_plan *plan, bool is_dry_run)
{
    print_count(plan->kept, "kept with other data or another ACL than the source's; see `diff`");
    print_count(plan->finished,
                "not compared: unreadable since the interrupted import set the ACL");
    print_count(plan->modes_removed, "reset to the default mode and owner, as in the source");
    if (cli->has_json) {
        print_json(json_pack("{s:I, s:I, s:I}", "created", (json_int_t)plan->created, "updated",
                             (json_int_t)plan->updated, "deleted", (json_int_t)plan->deleted));
    } else {
        printf("%s%zu created, %zu updated, %zu deleted\n", is_dry_run ? "Dry run: " : "",
               plan->created, plan->updated, plan->deleted);
    }
}

static enum cli_status import(struct subtree *source, const char *path,
                              const struct import_options *options, bool is_from_export)
{
    struct subtree_job *job = source->job;
    struct import_plan plan = { .operations = 0 };
    struct subtree *target = subtree_open_live(job, path, true);
    enum cli_status status = sync_reads(job->cli, path);
    status = status == CLI_OK ? check_parent(job->cli, path) : status;
    status = status == CLI_OK ? import_plan(&plan, source, target, options) : status;
    target->close(target);
    progress_end(&job->progress);
    if (status != CLI_OK) {
        fputs("zkcli: nothing was written\n", stderr);
    } else if ((status = import_apply(&plan, job, options->batch_max)) == CLI_OK) {
        if (is_from_export && plan.created > 0 && !options->is_dry_run) {
            fputs("zkcli: created znodes restart at version 0; Kafka and Solr rely on versions\n",
                  stderr);
        }
        print_summary(job->cli, &plan, options->is_dry_run);
    }
    import_plan_fini(&plan);
    return status;
}

/* Imports the subtree `source` to `path`, using the options in args, and then closes the source.
 * live_root is the path of the source on the servers, or NULL if the source is an export file. */
static enum cli_status import_with_args(struct subtree *source, const char *path,
                                        const struct command_args *args, const char *live_root)
{
    struct subtree_job *job = source->job;
    struct import_options options;
    struct acl_builder acl = { .raw = BUF_EMPTY };
    enum cli_status status = read_options(args, &options, &acl)
                                 ? import(source, path, &options, !live_root)
                                 : CLI_MISUSED;
    buf_fini(&acl.raw);
    source->close(source);
    if (status == CLI_OK && live_root) {
        print_quotas(job->cli, live_root);
    }
    return subtree_job_end(job, status);
}

enum cli_status command_import(struct cli *cli, const struct command_args *args)
{
    const char *path = args->operand[0];
    const char *name = command_args_value(args, "file");
    if (args->operand_count != 1) {
        return cli_show_usage("import");
    }
    struct subtree_job job;
    subtree_job_begin(&job, cli);
    struct subtree *source =
        cli_check_path(path) ? open_export(&job, name ? name : "-", path) : NULL;
    return source ? import_with_args(source, path, args, NULL) : CLI_MISUSED;
}

static enum cli_status check_leaf(struct cli *cli, const char *path)
{
    struct answer *a = client_exists(&cli->client, path, false);
    enum cli_status status = cli_wait(cli, a, path);
    if (status != CLI_OK) {
        return status;
    }
    if (a->stat.numChildren > 0) {
        fprintf(stderr, "zkcli: %s has children; cp -r copies them too\n", path);
        status = CLI_FAILED;
    }
    answer_free(a);
    return status;
}

enum cli_status command_cp(struct cli *cli, const struct command_args *args)
{
    const char *from = args->operand[0];
    const char *to = args->operand[1];
    if (args->operand_count != 2) {
        return cli_show_usage("cp");
    }
    if (!cli_check_path(from) || !cli_check_path(to)) {
        return CLI_MISUSED;
    }
    if (strcmp(from, to) == 0 || export_is_below(slice_of_str(from), slice_of_str(to)) ||
        export_is_below(slice_of_str(to), slice_of_str(from))) {
        fprintf(stderr, "zkcli: cannot copy %s to %s: one contains the other\n", from, to);
        return CLI_MISUSED;
    }
    enum cli_status status = command_args_has(args, "r") ? CLI_OK : check_leaf(cli, from);
    if (status != CLI_OK) {
        return status;
    }
    struct subtree_job job;
    subtree_job_begin(&job, cli);
    return import_with_args(subtree_open_live(&job, from, false), to, args, from);
}
