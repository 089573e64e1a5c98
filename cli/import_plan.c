/* SPDX-License-Identifier: Apache-2.0 */
/* Plans an import: compares each znode of the source with the znode at the same path in the target,
 * and decides which writes are needed. */
#include <stdlib.h>

#include "cli/import.h"
#include "cli/print.h"
#include "cli/tree_walk.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"
#include "common/xalloc.h"

enum {
    CONFLICTS_SHOWN = 20,
    /* Testing an ACL on the server costs a round trip. After this many distinct ACLs, the planner
     * keeps testing only for new znodes that will get children. An invalid ACL on any other znode
     * is then detected only when the import writes it. */
    LEAF_PROBES_MAX = 1000,
};

/* An entry of the planner's stack, which holds the current znode (planner.top) and its
 * ancestors. */
struct ancestor {
    struct ancestor *parent;
    char *path;   /* the absolute path */
    size_t depth; /* 0 for the root of the import */
    /* The amount by which the import must raise this znode's sequence counter (the number of its
     * next sequential child) to match the counter of the source znode. */
    int64_t missing;
    enum import_mark mark; /* the mark that an interrupted import left in the znode's ACL */
    bool is_created;
    bool is_deleted;
    bool keeps_a_child; /* a child will remain, so this znode cannot be deleted */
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
    /* If holds_create is true, `held` contains the create operation for the current znode. The
     * planner delays this operation until it knows whether the znode has children. */
    bool holds_create;
    struct buf held;
    struct acl_probe probe;
    /* Tests ACLs on the server for probe_below. Its results are cached separately from those of
     * `probe`, because its trial creates may fail merely for lack of permission on the parent
     * znode. */
    struct acl_probe update_probe;
    struct acl_builder acl;
    struct acl_builder interim;
    struct acl_builder scratch;
    struct buf encoded;
};

/* ---- output ---------------------------------------------------------------------------------- */

static bool is_emitting(const struct planner *p)
{
    return !p->options->is_dry_run && p->conflicts == 0 && p->status == CLI_OK;
}

static void emit_to(struct planner *p, struct spool *spool, struct import_op op)
{
    if (!is_emitting(p)) {
        return;
    }
    buf_reset(&p->encoded);
    import_op_encode(&p->encoded, &op);
    int err = spool_write(spool, &p->encoded);
    p->status = err == 0 ? CLI_OK : import_refuse_spool(p->target->job, err);
    p->plan->operations += op.kind == IMPORT_COUNT ? 2 * (size_t)op.number : 1;
}

static void emit(struct planner *p, enum import_phase phase, struct import_op op)
{
    emit_to(p, &p->plan->phase[phase], op);
}

/* Adds an operation on the current znode to the last stage of the import, which sets the final
 * ACLs. The operations of that stage are grouped by the znode's depth in the tree. */
static void emit_final(struct planner *p, struct import_op op)
{
    struct import_plan *plan = p->plan;
    while (plan->depth_count <= p->top->depth) {
        plan->final_acls =
            xrealloc(plan->final_acls, (plan->depth_count + 1) * sizeof(*plan->final_acls));
        plan->final_acls[plan->depth_count++] = (struct spool){ .file = NULL };
    }
    emit_to(p, &plan->final_acls[p->top->depth], op);
}

/* In a dry run, prints a planned change to the current znode. count is the amount by which a
 * sequence counter would be raised, or 0. */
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

/* Reports a conflict at the current znode. Any conflict prevents the whole import from writing. */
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
#define NEEDS_LOGIN                                                                                \
    "the source's ACL would lock this session out before the import is complete; log in as any "   \
    "user, with -o auth_file=FILE or addauth"

/* ---- create ---------------------------------------------------------------------------------- */

/* Tests acl on the server with a trial create. A create needs an existing parent, so if ancestors
 * of the current znode do not exist yet, the trial uses the path of the topmost missing ancestor.
 * Returns ZOK, or the error that the create would fail with. */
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

/* Tests on the server whether acl would lock this session out of the current znode. Returns false
 * if the session could not read the znode, or could not create and delete its children. Reports a
 * conflict if the server rejects the ACL as invalid. Once LEAF_PROBES_MAX ACLs have been tested,
 * the function returns true without a test unless is_parent is true. */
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

/* Tests acl on the server with a trial create of a child of the current znode. The current znode
 * need not exist, because servers validate the ACL of a create before they look up the parent or
 * check permissions. */
static int probe_below(struct planner *p, struct vec acl, bool *may_fill)
{
    char *child = tree_path_join(p->top->path, IMPORT_CHILD);
    int rc = acl_probe_run(&p->update_probe, child, acl, may_fill);
    free(child);
    if (rc != ZOK && rc != ZINVALIDACL && rc != ZNOAUTH && rc != ZNONODE && rc != ZNODEEXISTS &&
        rc != ZK_QUOTA_EXCEEDED) {
        p->status = subtree_job_refuse(p->target->job, rc, p->top->path);
    }
    return rc;
}

static bool has_login(struct planner *p)
{
    bool may_fill;
    acl_builder_reset(&p->scratch);
    acl_builder_add(&p->scratch, (struct acl){ PERM_ALL, slice_of_str("auth"), SLICE_EMPTY });
    return probe_below(p, acl_builder_vec(&p->scratch), &may_fill) != ZINVALIDACL;
}

static void release_create(struct planner *p, bool is_parent)
{
    if (!p->holds_create) {
        return;
    }
    p->holds_create = false;
    if (!is_emitting(p)) {
        return;
    }
    struct wire w;
    wire_init(&w, p->held.data, p->held.len);
    struct import_op op = import_op_decode(&w);
    bool is_locked_out = !check_acl(p, op.acl, is_parent) && is_parent;
    bool may_need_write = import_op_is_split(&p->target->job->cli->client, &op) &&
                          !export_acl_grants_world(op.acl, PERM_WRITE);
    if ((is_locked_out || may_need_write) && has_login(p)) {
        emit_final(p, (struct import_op){ IMPORT_SET_ACL, op.path, .acl = op.acl });
        acl_builder_reset(&p->interim);
        acl_builder_add_all(&p->interim, op.acl, false);
        acl_builder_add_all(&p->interim, op.acl, true);
        acl_builder_add_temporary(&p->interim, IMPORT_MARK_CREATED);
        op.acl = acl_builder_vec(&p->interim);
    } else if (is_locked_out) {
        conflict(p, NEEDS_LOGIN);
    }
    emit(p, IMPORT_CONTENT, op);
}

static struct vec combine(struct planner *p, struct vec access, struct vec metadata)
{
    acl_builder_reset(&p->acl);
    acl_builder_add_all(&p->acl, access, false);
    acl_builder_add_all(&p->acl, metadata, true);
    return acl_builder_vec(&p->acl);
}

/* Returns the ACL that the imported znode should get, which is normally the source's ACL. If the
 * user passed `-acl`, the permissions come from that option, and only the POSIX metadata comes from
 * the source. */
static struct vec wanted_acl(struct planner *p, const struct export_znode *source)
{
    if (p->options->acl.count == 0) {
        return source->acl;
    }
    return combine(p, p->options->acl, source->acl);
}

static void plan_create(struct planner *p, const struct export_znode *source)
{
    struct import_op op = { IMPORT_CREATE, slice_of_str(p->top->path), source->data,
                            wanted_acl(p, source), 0 };
    if (!export_acl_is_exact(op.acl)) {
        conflict(p, MASKED_SOURCE);
    }
    if (!*p->target->job->cli->client.chroot && strcmp(p->top->path, EXPORT_SYSTEM_PATH) == 0) {
        conflict(p, "belongs to the server; import below another path");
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

/* Reports a conflict if the server rejects the new ACL as invalid. Without this check the final
 * setACL would fail, and leave the znode with the restricted ACL that it has during the import. The
 * check is skipped once LEAF_PROBES_MAX ACLs have been tested. */
static void check_new_acl(struct planner *p, struct vec acl)
{
    bool may_fill;
    if (p->update_probe.results.count < LEAF_PROBES_MAX &&
        probe_below(p, acl, &may_fill) == ZINVALIDACL) {
        conflict(p, INVALID_ACL);
    }
}

/* Returns true if acl grants all permissions to everyone, or has a single entry that gives this
 * session all permissions. Returns false if the trial request that tests this on the server
 * fails. */
static bool has_full_access(struct planner *p, struct vec acl)
{
    if (export_acl_grants_world(acl, PERM_ALL)) {
        return true;
    }
    bool may_fill = false;
    acl_builder_reset(&p->scratch);
    acl_builder_add_owners(&p->scratch, acl);
    return p->scratch.count > 0 && probe_below(p, acl_builder_vec(&p->scratch), &may_fill) == ZOK &&
           may_fill;
}

/*
 * Returns the temporary ACL that protects the current znode while the import changes its data and
 * children. This ACL grants only what both the old and the new ACL grant. If that is less than the
 * old ACL grants, an extra entry gives all permissions to the identities with which this session
 * has authenticated.
 *
 * An unauthenticated session cannot have such an entry. If the restricted ACL would not give that
 * session full access, the old permissions stay in place, and any change to the data is reported as
 * a conflict.
 */
static struct vec interim_acl(struct planner *p, struct vec old, struct vec new, bool sets_data)
{
    struct acl_builder *b = &p->interim;
    acl_builder_reset(b);
    bool is_narrower = acl_builder_add_common_access(b, old, new);
    if (is_narrower && has_login(p)) {
        acl_builder_add_temporary(b, IMPORT_MARK_UPDATED);
    } else if (!is_narrower || !has_full_access(p, acl_builder_vec(b))) {
        if (is_narrower && sets_data) {
            conflict(p, NEEDS_LOGIN);
        }
        acl_builder_reset(b);
        acl_builder_add_all(b, old, false);
    }
    acl_builder_add_common_metadata(b, old, new);
    return acl_builder_vec(b);
}

/* Plans the change of the current znode's ACL in two stages. The import first restricts the ACL,
 * and sets the new ACL only after the data has changed. The new ACL therefore never exposes the old
 * data, and the old ACL never exposes the new data. */
static void plan_acl(struct planner *p, const struct export_record *target, struct vec acl,
                     bool sets_data)
{
    announce(p, "setAcl", 0);
    if (p->options->is_dry_run) {
        return;
    }
    check_new_acl(p, acl);
    struct import_op op = { IMPORT_SET_ACL, slice_of_str(p->top->path), .acl = target->znode.acl,
                            .number = target->aversion };
    if (sets_data || p->top->mark == IMPORT_MARK_NONE) {
        op.acl = interim_acl(p, target->znode.acl, acl, sets_data);
    }
    if (!export_acl_is_equal(op.acl, target->znode.acl)) {
        emit(p, IMPORT_NARROW, op);
        op.number++;
    }
    op.acl = acl;
    emit_final(p, op);
}

static bool has_metadata(struct vec acl)
{
    return export_acl_find_metadata(acl).state != METADATA_NONE;
}

/*
 * Returns the ACL that an existing znode should get.
 *
 * If the user passed `-acl`, the znode keeps its current permissions. The exception is a znode that
 * an interrupted import left with a temporary ACL.
 *
 * A znode that keeps its permissions takes its POSIX metadata from the source. If the source has
 * none, a regular file or directory keeps its own metadata, but a special file, such as a symbolic
 * link, loses it.
 */
static struct vec wanted_acl_of_existing(struct planner *p, const struct export_znode *source,
                                         struct vec old)
{
    if (p->options->acl.count == 0 || p->top->mark != IMPORT_MARK_NONE) {
        return wanted_acl(p, source);
    }
    if (!has_metadata(source->acl) && export_acl_find_metadata(old).type == METADATA_PLAIN) {
        return old;
    }
    return combine(p, old, source->acl);
}

/* Returns true if an interrupted import appears to have created the current znode without setting
 * its value. This can happen when the value is too large for a create request, and must be sent in
 * a separate setData. */
static bool lacks_split_value(struct planner *p, const struct export_znode *source,
                              const struct export_record *target)
{
    struct import_op create = { IMPORT_CREATE, slice_of_str(p->top->path), source->data,
                                target->znode.acl, 0 };
    return slice_is_null(target->znode.data) && target->version == 0 &&
           import_op_is_split(&p->target->job->cli->client, &create);
}

/* Describes what an import writes to a znode that already exists. */
struct update {
    struct vec acl;
    bool sets_data;
    bool sets_acl;
};

/* Restricts the update of an existing znode when the user did not pass -overwrite. The import may
 * then only finish the writes that an interrupted import began. */
static void limit_update(struct planner *p, struct update *u, const struct export_znode *source,
                         const struct export_record *target)
{
    bool data_differs = u->sets_data && !lacks_split_value(p, source, target);
    bool acl_differs = u->sets_acl && p->top->mark == IMPORT_MARK_NONE;
    if (!data_differs && !acl_differs) {
        return;
    }
    u->sets_data = false;
    u->sets_acl = false;
    if (p->options->existing == IMPORT_REFUSE) {
        conflict(p, data_differs
                        ? "exists with different data; -overwrite replaces it, -missing keeps it"
                        : "exists with a different ACL; -overwrite replaces it, -missing keeps it");
        return;
    }
    p->plan->kept++;
    if (p->top->mark != IMPORT_MARK_NONE) {
        /* The znode keeps its own data, which differs from the source's data. Replace the temporary
         * ACL only if the final ACL gives no additional access to that data. */
        u->sets_acl = export_acl_is_subset(u->acl, target->znode.acl);
        if (!u->sets_acl) {
            subtree_warn(p->target, source->path,
                         "keeps a temporary ACL: finish the interrupted import with -overwrite");
        }
    }
}

static void plan_update(struct planner *p, const struct export_znode *source,
                        const struct export_record *target)
{
    struct vec old = target->znode.acl;
    struct update u = { .acl = wanted_acl_of_existing(p, source, old) };
    u.sets_data = !slice_eq(source->data, target->znode.data);
    u.sets_acl = !export_acl_is_equal(u.acl, old);
    p->top->missing = (int64_t)source->sequence - target->znode.sequence;
    if (!u.sets_acl && p->options->acl.count == 0 && p->options->existing != IMPORT_KEEP &&
        !(export_acl_is_exact(u.acl) && export_acl_is_exact(old))) {
        subtree_warn(p->target, source->path, SUBTREE_MASKED_NOT_COMPARED);
    }
    if (p->options->existing != IMPORT_OVERWRITE) {
        limit_update(p, &u, source, target);
    }
    if (u.sets_data && export_acl_adds_anonymous_reader(u.acl, source->acl, p->options->acl)) {
        conflict(p, "a client without a login could read the new data, because -acl keeps the "
                    "permissions of an existing znode; change them with setAcl first");
    }
    if (u.sets_acl && !export_acl_is_exact(u.acl)) {
        conflict(p, MASKED_SOURCE);
    } else if (u.sets_acl) {
        plan_acl(p, target, u.acl, u.sets_data);
    }
    bool sets_metadata = u.sets_acl && !export_acl_has_equal_metadata(u.acl, old);
    struct import_op set = { IMPORT_SET, slice_of_str(p->top->path), source->data,
                             .number = target->version };
    if (u.sets_data || sets_metadata) {
        emit(p, IMPORT_CONTENT, set);
    }
    if (sets_metadata) {
        set.kind = IMPORT_TOUCH;
        set.number = (int32_t)((uint32_t)set.number + 1);
        emit_final(p, set);
        p->plan->modes_removed += !has_metadata(u.acl);
    }
    if (u.sets_data) {
        announce(p, "set", 0);
    }
    p->plan->updated += u.sets_data || u.sets_acl;
}

/* ---- the walk -------------------------------------------------------------------------------- */

/* Removes the current znode from the planner's stack, after all its descendants have been planned.
 * Also plans the operations that had to wait for the descendants: raising the znode's sequence
 * counter, or deleting the znode. */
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
    a->depth = a->parent ? a->parent->depth + 1 : 0;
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
    } else if (target->is_unreadable && source && p->top->parent &&
               p->top->parent->mark == IMPORT_MARK_CREATED) {
        /* An interrupted import has already set the final ACLs of this znode and its subtree. */
        p->plan->finished++;
    } else if (target->is_unreadable && (source || p->options->deletes)) {
        subtree_warn(p->target, path, "skipped with its subtree: no permission to read it");
    } else if (!source) {
        p->top->is_deleted = p->options->deletes && !target->is_ephemeral;
        p->top->version = target->version;
    } else if (target->is_ephemeral) {
        subtree_warn(p->target, path, "skipped with its subtree: an ephemeral znode has this path");
    } else {
        p->top->mark = export_acl_find_mark(target->znode.acl);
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
        /* After an error, the znode's remaining children are unknown, so neither raise its sequence
         * counter nor delete it. */
        if (p.status != CLI_OK) {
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
    buf_fini(&p.interim.raw);
    buf_fini(&p.scratch.raw);
    buf_fini(&p.encoded);
    return p.status == CLI_OK && p.conflicts > 0 ? CLI_FAILED : p.status;
}

void import_plan_fini(struct import_plan *plan)
{
    for (int phase = 0; phase < IMPORT_PHASES; phase++) {
        spool_fini(&plan->phase[phase]);
    }
    for (size_t depth = 0; depth < plan->depth_count; depth++) {
        spool_fini(&plan->final_acls[depth]);
    }
    free(plan->final_acls);
}
