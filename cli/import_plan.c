/* SPDX-License-Identifier: Apache-2.0 */
/* Decides the writes of an import from the pairs of source and target records. */
#include <stdlib.h>

#include "cli/import.h"
#include "cli/print.h"
#include "cli/tree_walk.h"
#include "common/proto/opcode.h"
#include "common/xalloc.h"

enum {
    CONFLICTS_SHOWN = 20,
    /* A probe costs a round trip. Beyond this many, an invalid ACL of a leaf is found when it is written. */
    LEAF_PROBES_MAX = 1000,
};

/* A znode whose descendants are being planned. */
struct ancestor {
    struct ancestor *parent;
    char *path;      /* absolute */
    int64_t missing; /* by how much its sequence counter will be too low */
    bool is_created;
    bool is_deleted;
    bool keeps_a_child; /* so it cannot be deleted */
    int32_t version;
};

struct planner {
    struct import_plan *plan;
    struct subtree *source;
    struct subtree *target;
    const struct import_options *options;
    enum cli_status status;
    size_t conflicts;
    struct ancestor *top;
    /* The create of top, held back until it is known whether top has children. */
    bool holds_create;
    struct buf held;
    struct acl_probe probe;
    struct acl_probe update_probe; /* separate, because its creates may lack permission */
    struct acl_builder acl;
    struct acl_builder scratch;
    struct buf encoded;
};

/* ---- output ---------------------------------------------------------------------------------- */

static void emit(struct planner *p, enum import_phase phase, struct import_op op)
{
    if (p->options->is_dry_run || p->conflicts > 0 || p->status != CLI_OK) {
        return;
    }
    buf_reset(&p->encoded);
    import_op_encode(&p->encoded, &op);
    int err = spool_write(&p->plan->phase[phase], &p->encoded);
    p->status = err == 0 ? CLI_OK : import_refuse_spool(p->target->job, err);
    p->plan->operations += op.kind == IMPORT_COUNT ? 2 * (size_t)op.number : 1;
}

/* In a dry run, prints a change of top. count is the increment of a sequence counter, or 0. */
static void announce(struct planner *p, const char *action, int64_t count)
{
    if (!p->options->is_dry_run) {
        return;
    }
    progress_end(&p->target->job->progress);
    if (p->target->job->cli->has_json) {
        print_json(json_pack("{s:s, s:s, s:o*}", "action", action, "path", p->top->path,
                             "increment", count > 0 ? json_integer(count) : NULL));
    } else if (count > 0) {
        printf("%s %s +%lld\n", action, p->top->path, (long long)count);
    } else {
        printf("%s %s\n", action, p->top->path);
    }
}

/* Names top as a reason to write nothing. */
static void conflict(struct planner *p, const char *text)
{
    if (p->conflicts++ < CONFLICTS_SHOWN) {
        progress_end(&p->target->job->progress);
        fprintf(stderr, "zkcli: %s: %s\n", p->top->path, text);
    }
}

#define MASKED_SOURCE                                                                              \
    "the source's ACL is masked (digest:USER:x); read it with the admin permission, or pass -acl"
#define INVALID_ACL "the server rejects the ACL; enable its scheme there, or pass -acl"

/* ---- create ---------------------------------------------------------------------------------- */

/* Probes at the highest ancestor that does not exist yet. Returns ZOK or the error. */
static int probe(struct planner *p, struct vec acl, bool *may_fill)
{
    const struct ancestor *a = p->top;
    while (a->parent && a->parent->is_created) {
        a = a->parent;
    }
    int rc = acl_probe_run(&p->probe, a->path, acl, may_fill);
    if (rc != ZOK && rc != ZINVALIDACL) {
        p->status = subtree_job_refuse(p->target->job, rc, a->path);
    }
    return rc;
}

/* Whether the session could fill top if it had this ACL. Refuses an ACL that the server finds invalid. */
static bool check_acl(struct planner *p, struct vec acl, bool is_parent)
{
    bool may_fill = true;
    acl_builder_reset(&p->scratch);
    acl_builder_add_all(&p->scratch, acl, false);
    struct vec access = p->scratch.count > 0 ? acl_builder_vec(&p->scratch) : acl;
    bool is_open =
        access.count == 1 && export_acl_grants_world(access, PERM_READ | PERM_CREATE | PERM_DELETE);
    if (is_open || (!is_parent && p->probe.results.count >= LEAF_PROBES_MAX)) {
        return true;
    }
    int rc = probe(p, access, &may_fill);
    if (rc == ZINVALIDACL) {
        conflict(p, INVALID_ACL);
    }
    return rc != ZOK || may_fill;
}

static bool is_authenticated(struct planner *p)
{
    bool may_fill;
    acl_builder_reset(&p->scratch);
    acl_builder_add(&p->scratch, (struct acl){ PERM_ALL, slice_of_str("auth"), SLICE_EMPTY });
    return probe(p, acl_builder_vec(&p->scratch), &may_fill) == ZOK;
}

static void release_create(struct planner *p, bool is_parent)
{
    if (!p->holds_create) {
        return;
    }
    p->holds_create = false;
    if (p->options->is_dry_run || p->conflicts > 0 || p->status != CLI_OK) {
        return;
    }
    struct wire w;
    wire_init(&w, p->held.data, p->held.len);
    struct import_op op = import_op_decode(&w);
    if (!check_acl(p, op.acl, is_parent) && is_parent) {
        bool has_login = is_authenticated(p);
        if (!has_login && op.data.len > 0 && !export_acl_grants_world(op.acl, PERM_READ)) {
            conflict(p, "its ACL does not let this session create its children; log in as any "
                        "user, with -o auth_file=FILE or addauth");
        }
        emit(p, IMPORT_FINAL_ACLS, (struct import_op){ IMPORT_SET_ACL, op.path, .acl = op.acl });
        export_acl_build_temporary(&p->scratch, op.acl, has_login);
        op.acl = acl_builder_vec(&p->scratch);
    }
    emit(p, IMPORT_CONTENT, op);
}

/* The source's ACL, or that of -acl with the source's metadata. */
static struct vec wanted_acl(struct planner *p, const struct export_znode *source)
{
    if (p->options->acl.count == 0) {
        return source->acl;
    }
    acl_builder_reset(&p->acl);
    acl_builder_add_all(&p->acl, p->options->acl, false);
    acl_builder_add_all(&p->acl, source->acl, true);
    return acl_builder_vec(&p->acl);
}

static void plan_create(struct planner *p, const struct export_znode *source)
{
    struct import_op op = { IMPORT_CREATE, slice_of_str(p->top->path), source->data,
                            wanted_acl(p, source), 0 };
    if (!export_acl_is_exact(op.acl)) {
        conflict(p, MASKED_SOURCE);
    }
    buf_reset(&p->held);
    import_op_encode(&p->held, &op);
    p->holds_create = true;
    p->top->is_created = true;
    p->top->missing = source->sequence;
    if (p->top->parent) {
        p->top->parent->missing--;
    }
    p->plan->created++;
    announce(p, "create", 0);
}

/* ---- update ---------------------------------------------------------------------------------- */

/* Else the last setACL would fail, and leave top with the narrowed ACL. Servers validate the ACL of a create before they
 * check the permission. */
static void check_new_acl(struct planner *p, struct vec acl)
{
    if (p->options->is_dry_run || p->update_probe.results.count >= LEAF_PROBES_MAX) {
        return;
    }
    bool may_fill;
    char *child = tree_path_join(p->top->path, IMPORT_CHILD);
    int rc = acl_probe_run(&p->update_probe, child, acl, &may_fill);
    free(child);
    if (rc == ZINVALIDACL) {
        conflict(p, INVALID_ACL);
    } else if (rc == CLIENT_INTERRUPTED) {
        p->status = subtree_job_refuse(p->target->job, rc, p->top->path);
    }
}

/* Neither the old nor the new data are ever readable under the other's ACL. */
static void plan_acl(struct planner *p, const struct export_record *target, struct vec acl)
{
    struct import_op op = { IMPORT_SET_ACL, slice_of_str(p->top->path),
                            .number = target->aversion };
    export_acl_build_intersection(&p->scratch, target->znode.acl, acl);
    op.acl = acl_builder_vec(&p->scratch);
    if (!export_acl_is_temporary(target->znode.acl) &&
        !export_acl_is_equal(op.acl, target->znode.acl)) {
        emit(p, IMPORT_NARROW, op);
        op.number++;
    }
    op.acl = acl;
    emit(p, IMPORT_FINAL_ACLS, op);
    announce(p, "setAcl", 0);
}

static void plan_update(struct planner *p, const struct export_znode *source,
                        const struct export_record *target)
{
    bool is_unfinished = export_acl_is_temporary(target->znode.acl);
    struct vec acl =
        p->options->acl.count > 0 && !is_unfinished ? target->znode.acl : wanted_acl(p, source);
    bool sets_data = !slice_eq(source->data, target->znode.data);
    bool sets_acl = !export_acl_is_equal(acl, target->znode.acl);
    bool sets_metadata = sets_acl && !export_acl_has_equal_metadata(acl, target->znode.acl);
    p->top->missing = (int64_t)source->sequence - target->znode.sequence;
    if (!p->options->overwrites && (sets_data || (sets_acl && !is_unfinished))) {
        conflict(p, sets_data ? "exists with different data; -overwrite replaces it"
                              : "exists with a different ACL; -overwrite replaces it");
        return;
    }
    if (sets_acl && !export_acl_is_exact(acl)) {
        conflict(p, MASKED_SOURCE);
    } else if (sets_acl) {
        check_new_acl(p, acl);
        plan_acl(p, target, acl);
    } else if (p->options->acl.count == 0 &&
               !(export_acl_is_exact(acl) && export_acl_is_exact(target->znode.acl))) {
        subtree_warn(p->target, source->path, SUBTREE_MASKED_NOT_COMPARED);
    }
    struct import_op set = { IMPORT_SET, slice_of_str(p->top->path), source->data,
                             .number = target->version };
    if (sets_data || sets_metadata) {
        emit(p, IMPORT_CONTENT, set);
    }
    if (sets_metadata) {
        set.kind = IMPORT_TOUCH;
        set.number = (int32_t)((uint32_t)set.number + 1);
        emit(p, IMPORT_FINAL_ACLS, set);
    }
    if (sets_data) {
        announce(p, "set", 0);
    }
    p->plan->updated += sets_data || sets_acl;
}

/* ---- the walk -------------------------------------------------------------------------------- */

/* Plans what follows the descendants of top. */
static void pop(struct planner *p)
{
    struct ancestor *a = p->top;
    struct slice path = slice_of_str(a->path);
    bool raises_counter = a->missing > 0 && !p->options->skips_counters;
    release_create(p, raises_counter);
    if (raises_counter) {
        emit(p, IMPORT_COUNTERS,
             (struct import_op){ IMPORT_COUNT, path, .number = (int32_t)a->missing });
        announce(p, "sequence", a->missing);
    }
    if (a->is_deleted && a->keeps_a_child) {
        subtree_warn(p->target, export_relative_path(slice_of_str(p->target->root), path),
                     "not deleted: it has an ephemeral or unreadable descendant");
    } else if (a->is_deleted) {
        emit(p, IMPORT_CONTENT, (struct import_op){ IMPORT_DELETE, path, .number = a->version });
        announce(p, "delete", 0);
        p->plan->deleted++;
    }
    if (a->parent && (!a->is_deleted || a->keeps_a_child)) {
        a->parent->keeps_a_child = true;
    }
    p->top = a->parent;
    free(a->path);
    free(a);
}

static void push(struct planner *p, struct slice relative)
{
    struct ancestor *a = xcalloc(1, sizeof(*a));
    a->path = subtree_path(p->target, relative);
    while (p->top && !export_is_below(slice_of_str(a->path), slice_of_str(p->top->path))) {
        pop(p);
    }
    release_create(p, true);
    a->parent = p->top;
    p->top = a;
}

static enum cli_status plan_pair(void *arg, struct slice path, const struct export_record *source,
                                 const struct export_record *target)
{
    struct planner *p = arg;
    push(p, path);
    if (source && source->is_unreadable) {
        subtree_warn(p->source, path, "skipped with its subtree: unreadable in the source");
    } else if (!target) {
        plan_create(p, &source->znode);
    } else if (target->is_unreadable && (source || p->options->deletes)) {
        subtree_warn(p->target, path, "skipped with its subtree: no permission to read it");
    } else if (!source) {
        p->top->is_deleted = p->options->deletes && !target->is_ephemeral;
        p->top->version = target->version;
    } else if (target->is_ephemeral) {
        subtree_warn(p->target, path, "skipped with its subtree: an ephemeral znode has this path");
    } else {
        plan_update(p, &source->znode, target);
    }
    return p->status;
}

enum cli_status import_plan(struct import_plan *plan, struct subtree *source,
                            struct subtree *target, const struct import_options *options)
{
    struct planner p = { .plan = plan, .source = source, .target = target, .options = options };
    acl_probe_init(&p.probe, &target->job->cli->client);
    acl_probe_init(&p.update_probe, &target->job->cli->client);
    target->keeps_ephemerals = true;
    p.status = subtree_join(source, target, plan_pair, &p);
    while (p.top) {
        if (p.status != CLI_OK) { /* the rest of its children are unknown */
            p.top->missing = 0;
            p.top->is_deleted = false;
        }
        pop(&p);
    }
    if (p.conflicts > CONFLICTS_SHOWN) {
        progress_end(&target->job->progress);
        fprintf(stderr, "zkcli: and %zu more\n", p.conflicts - CONFLICTS_SHOWN);
    }
    acl_probe_fini(&p.probe);
    acl_probe_fini(&p.update_probe);
    buf_fini(&p.held);
    buf_fini(&p.acl.raw);
    buf_fini(&p.scratch.raw);
    buf_fini(&p.encoded);
    return p.status == CLI_OK && p.conflicts > 0 ? CLI_FAILED : p.status;
}
