/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/subtree.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/interrupt.h"
#include "common/xalloc.h"

enum { RECORDS_PER_TURN = 1024 };

void subtree_job_begin(struct subtree_job *job, struct cli *cli)
{
    *job = (struct subtree_job){ .cli = cli };
    progress_begin(&job->progress);
}

enum cli_status subtree_job_end(struct subtree_job *job, enum cli_status status)
{
    progress_end(&job->progress);
    if (job->ephemerals > 0) {
        fprintf(stderr, "zkcli: left out %zu ephemeral znode%s\n", job->ephemerals,
                job->ephemerals == 1 ? "" : "s");
    }
    return status == CLI_OK && job->is_incomplete ? CLI_FAILED : status;
}

enum cli_status subtree_job_refuse(struct subtree_job *job, int rc, const char *path)
{
    progress_end(&job->progress);
    return cli_refuse(job->cli, rc, path);
}

enum cli_status subtree_next(struct subtree *s)
{
    enum cli_status status;
    while ((status = s->read(s)) == CLI_OK && s->record && s->record->is_ephemeral &&
           !s->keeps_ephemerals) {
        s->job->ephemerals++;
    }
    return status;
}

char *subtree_path(const struct subtree *s, struct slice path)
{
    return path.len == 1
               ? xstrdup(s->root)
               : xasprintf("%s%.*s", s->root[1] ? s->root : "", path.len, (const char *)path.data);
}

void subtree_warn(const struct subtree *s, struct slice path, const char *text)
{
    char *absolute = subtree_path(s, path);
    progress_end(&s->job->progress);
    fprintf(stderr, "zkcli: %s: %s\n", absolute, text);
    free(absolute);
    s->job->is_incomplete = true;
}

/* ---- join ------------------------------------------------------------------------------------ */

static bool hides_children(const struct export_record *r)
{
    return r && (r->is_unreadable || r->is_ephemeral);
}

/* Advances past the current record. If is_pruned is true, also skips the record's descendants. */
static enum cli_status advance(struct subtree *s, bool is_pruned)
{
    if (!is_pruned) {
        return subtree_next(s);
    }
    struct slice dir = s->record->znode.path;
    uint8_t *copy = xmemdup(dir.data, slice_size(dir));
    enum cli_status status;
    dir.data = copy;
    do {
        status = subtree_next(s);
    } while (status == CLI_OK && s->record && export_is_below(s->record->znode.path, dir));
    free(copy);
    return status;
}

static enum cli_status join_one(struct subtree *a, struct subtree *b, subtree_join_fn fn, void *arg)
{
    int order = !a->record   ? 1
                : !b->record ? -1
                             : export_compare_paths(a->record->znode.path, b->record->znode.path);
    const struct export_record *left = order <= 0 ? a->record : NULL;
    const struct export_record *right = order >= 0 ? b->record : NULL;
    bool is_pruned = hides_children(left) || hides_children(right);
    enum cli_status status = fn(arg, (order <= 0 ? a : b)->record->znode.path, left, right);
    if (status == CLI_OK && left) {
        status = advance(a, is_pruned);
    }
    return status == CLI_OK && right ? advance(b, is_pruned) : status;
}

enum cli_status subtree_join(struct subtree *a, struct subtree *b, subtree_join_fn fn, void *arg)
{
    struct subtree_job *job = a->job;
    enum cli_status status = subtree_next(a);
    status = status == CLI_OK ? subtree_next(b) : status;
    for (size_t count = 1; status == CLI_OK && (a->record || b->record); count++) {
        status = join_one(a, b, fn, arg);
        progress_show(&job->progress, "%zu znodes compared", count);
        if (status == CLI_OK && count % RECORDS_PER_TURN == 0) {
            /* SIGINT (^C) is blocked except while the client polls, so poll once without
             * waiting. */
            client_turn(&job->cli->client, -1, 0);
            status = interrupt_take() ? subtree_job_refuse(job, CLIENT_INTERRUPTED, NULL) : CLI_OK;
        }
    }
    return status;
}
