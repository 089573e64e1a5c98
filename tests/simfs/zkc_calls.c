/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/zkc_parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "client/base/acl_metadata.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/options/options.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

/* ---- how they end ------------------------------------------------------------------------------ */

int64_t call_session_us(const struct zkc *z)
{
    return (int64_t)z->options->session_timeout_ms * 1000;
}

void call_forget_answer(struct call *c)
{
    for (int i = 0; i < c->name_count; i++) {
        free(c->names[i]);
    }
    c->name_count = 0;
    free(c->value);
    c->value = NULL;
    c->value_len = -1;
}

void call_unref(struct call *c)
{
    if (--c->refs > 0) {
        return;
    }
    for (int i = 0; i < c->count; i++) {
        free(c->steps[i].path);
        free(c->steps[i].data);
    }
    call_forget_answer(c);
    free(c->steps);
    free(c->results);
    free(c->stats);
    free(c);
}

bool call_is_read(const struct call *c)
{
    return c->op <= GET_ACL || c->op == UNWATCH;
}

static void note_answer(const struct call *c, int rc)
{
    static const char *const names[] = {
        [GET] = "get",
        [EXISTS] = "exists",
        [CHILDREN] = "children",
        [GET_ACL] = "getACL",
        [SET] = "set",
        [SET_ACL] = "setACL",
        [CREATE] = "create",
        [DELETE] = "delete",
        [MULTI] = "multi",
        [UNWATCH] = "unwatch",
        [WATCH_A_TREE] = "watch the tree",
        [UNWATCH_A_TREE] = "unwatch the tree",
        [THIN] = "remove watches in",
    };
    timeline_note("told      machine %d: %s %s: %d, at %llx", process_current()->machine->index,
                  names[c->op], c->count > 0 ? c->steps[0].path : "", rc,
                  (unsigned long long)c->zxid);
}

void call_answer(struct call *c, int rc)
{
    struct String_vector names = { c->name_count, c->names };
    bool is_own = rc == c->rc;
    char scheme[] = METADATA_SCHEME;
    char id[METADATA_TEXT_SIZE];
    struct ACL entries[] = { { c->perms, ZOO_ANYONE_ID_UNSAFE }, { 0, { scheme, id } } };
    struct ACL_vector acl = { 1, entries };
    if (c->metadata.state == METADATA_VALID) {
        metadata_format(&c->metadata, id);
        acl.count++;
    }
    struct zkc_result result = { .rc = rc, .value_len = -1 };
    if (is_own) {
        result.stat = c->has_stat ? &c->stat : NULL;
        result.value = c->value;
        result.value_len = c->value_len;
        result.names = &names;
        result.has_no_children = rc == ZOK && (c->is_covered || c->follows_watches) &&
                                 c->op != CHILDREN && c->stat.numChildren == 0;
        result.is_covered = c->is_covered;
        result.acl = &acl;
        result.name = c->steps[0].path;
        result.results = c->results;
    }
    note_answer(c, rc);
    list_remove(&c->link);
    c->is_answered = true;
    c->done(c->arg, &result);
    call_unref(c);
}

/* ---- how they begin ---------------------------------------------------------------------------- */

/* Unless it has its answer by now; gives back a reference. */
static void end_with(struct call *c, int rc)
{
    if (!c->is_answered) {
        call_answer(c, rc);
    }
    call_unref(c);
}

static void give_up(void *arg)
{
    struct call *c = arg;
    list_for_each (l, &c->z->sent) {
        if (l == &c->link && call_is_read(c)) {
            snprintf(c->z->abandoned_path, sizeof(c->z->abandoned_path), "%s", c->steps[0].path);
        }
    }
    end_with(c, ZOPERATIONTIMEOUT);
}

static void on_deadline(void *arg)
{
    struct call *c = arg;
    if (c->is_answered || c->z->is_stopping) {
        call_unref(c);
    } else {
        runner_do(&c->z->keeper, give_up, c);
    }
}

void call_park(struct zkc *z, struct call *c)
{
    list_push_back(&z->parked, &c->link);
    if (!(c->flags & ZKC_PATIENT)) {
        int64_t left_us = c->deadline_us - timeline_now_us();
        c->refs++;
        timeline_after(left_us > 0 ? left_us : 0, on_deadline, c);
    }
}

static struct call *new_call(struct zkc *z, enum op op, unsigned flags, int count, uint64_t errand,
                             zkc_done_fn done, void *arg)
{
    struct call *c = xcalloc(1, sizeof(*c));
    c->refs = 1;
    c->z = z;
    c->op = op;
    c->flags = flags;
    c->count = count;
    c->steps = xcalloc((size_t)count, sizeof(*c->steps));
    c->errand = errand;
    c->done = done;
    c->arg = arg;
    c->value_len = -1;
    c->deadline_us = timeline_now_us() + call_session_us(z);
    list_init(&c->link);
    return c;
}

static void set_step(struct step *s, enum zkc_step_type type, const char *path, const void *data,
                     int len, int version, int mode)
{
    *s = (struct step){
        .type = type, .path = xstrdup(path), .len = len, .version = version, .mode = mode
    };
    s->data = len < 0 ? NULL : xcalloc(1, (size_t)len + 1);
    if (len > 0) {
        memcpy(s->data, data, (size_t)len);
    }
}

/* As in zkc, a call does not overtake parked ones. send_parked can be preempted, and sends this call too. */
static void submit(struct call *c)
{
    struct zkc *z = c->z;
    if (z->is_stopping) {
        call_answer(c, ZCLOSING);
    } else if (z->is_connected && watch_restore_is_done(&z->restore) && list_is_empty(&z->parked)) {
        line_send(z, c);
    } else if (z->is_offline && !(c->flags & ZKC_PATIENT)) {
        call_answer(c, ZKC_OFFLINE);
    } else {
        call_park(z, c);
    }
}

static void ask(struct zkc *z, enum op op, const char *path, unsigned flags, zkc_done_fn done,
                void *arg)
{
    struct call *c = new_call(z, op, flags, 1, 0, done, arg);
    set_step(&c->steps[0], ZKC_STEP_CHECK, path, NULL, -1, -1, 0);
    submit(c);
}

void zkc_get(struct zkc *z, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    ask(z, GET, path, flags, done, arg);
}

void zkc_exists(struct zkc *z, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    ask(z, EXISTS, path, flags, done, arg);
}

void zkc_children(struct zkc *z, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    ask(z, CHILDREN, path, flags, done, arg);
}

void zkc_get_acl(struct zkc *z, const char *path, unsigned flags, zkc_done_fn done, void *arg)
{
    ask(z, GET_ACL, path, flags, done, arg);
}

void zkc_unwatch(struct zkc *z, const char *path, bool data, bool children, zkc_done_fn done,
                 void *arg)
{
    struct call *c = new_call(z, UNWATCH, 0, 1, 0, done, arg);
    set_step(&c->steps[0], ZKC_STEP_CHECK, path, NULL, -1, -1, 0);
    c->kinds = (data ? WATCH_DATA : 0) | (children ? WATCH_KIDS : 0);
    submit(c);
}

void call_trees(struct zkc *z, enum op op, const char *path, const char *const *names, int count,
                zkc_done_fn done, void *arg)
{
    struct call *c = new_call(z, op, ZKC_PATIENT, count, 0, done, arg);
    for (int i = 0; i < count; i++) {
        char full[ENSEMBLE_PATH_BYTES];
        snprintf(full, sizeof(full), "%s/%s", path, names[i]);
        set_step(&c->steps[i], ZKC_STEP_CHECK, names[i] == path ? path : full, NULL, -1, -1, 0);
    }
    bool is_vain = op == THIN && !trees_cover(z, path) && !MUTANT(TREE);
    if ((z->is_connected && !is_vain) || z->is_stopping) {
        submit(c);
    } else {
        call_answer(c, ZBADARGUMENTS); /* it is for the connection that there was */
    }
}

static void change(struct zkc *z, enum op op, struct step step, const struct ACL_vector *acl,
                   uint64_t errand, zkc_done_fn done, void *arg)
{
    struct call *c = new_call(z, op, 0, 1, errand, done, arg);
    set_step(&c->steps[0], step.type, step.path, step.data, step.len, step.version, step.mode);
    c->steps[0].metadata = acl_metadata(acl);
    c->perms = op == SET_ACL ? acl->data[0].perms : 0;
    submit(c);
}

void zkc_set(struct zkc *z, const char *path, const void *data, int len, int version,
             uint64_t errand, zkc_done_fn done, void *arg)
{
    struct step s = { ZKC_STEP_SET, (char *)path, (char *)data, len, version, 0, { 0 }, false };
    change(z, SET, s, NULL, errand, done, arg);
}

void zkc_set_acl(struct zkc *z, const char *path, const struct ACL_vector *acl, int version,
                 uint64_t errand, zkc_done_fn done, void *arg)
{
    struct step s = { ZKC_STEP_CHECK, (char *)path, NULL, -1, version, 0, { 0 }, false };
    change(z, SET_ACL, s, acl, errand, done, arg);
}

void zkc_create(struct zkc *z, const char *path, const void *data, int len,
                const struct ACL_vector *acl, int mode, int64_t ttl_ms, uint64_t errand,
                zkc_done_fn done, void *arg)
{
    (void)ttl_ms;
    struct step s = { ZKC_STEP_CREATE, (char *)path, (char *)data, len, -1, mode, { 0 }, false };
    change(z, CREATE, s, acl, errand, done, arg);
}

void zkc_delete(struct zkc *z, const char *path, int version, uint64_t errand, zkc_done_fn done,
                void *arg)
{
    struct step s = { ZKC_STEP_DELETE, (char *)path, NULL, -1, version, 0, { 0 }, false };
    change(z, DELETE, s, NULL, errand, done, arg);
}

void zkc_multi(struct zkc *z, const struct zkc_step *steps, int count, uint64_t errand,
               zkc_done_fn done, void *arg)
{
    struct call *c = new_call(z, MULTI, 0, count, errand, done, arg);
    for (int i = 0; i < count; i++) {
        const struct zkc_step *s = &steps[i];
        set_step(&c->steps[i], s->type, s->path, s->data, s->data ? s->len : -1, s->version,
                 s->mode);
        c->steps[i].metadata = acl_metadata(s->acl);
        c->steps[i].ignores_chroot = s->ignores_chroot;
    }
    submit(c);
}

static void end_withdrawn(void *arg)
{
    end_with(arg, ZKC_WITHDRAWN);
}

/* The line of the model has no packets. */
void zkc_cork(void)
{
}

void zkc_uncork(struct zkc *z)
{
    (void)z;
}

void zkc_withdraw(struct zkc *z, uint64_t errand)
{
    list_for_each_safe (l, next, &z->parked) {
        struct call *c = list_entry(l, struct call, link);
        if (c->errand == errand) {
            list_remove(l); /* it is not sent, whatever comes first */
            list_push_back(&z->withdrawn, l);
            c->refs++;
            runner_do(&z->keeper, end_withdrawn, c);
        }
    }
}

/* ---- later ------------------------------------------------------------------------------------- */

static void end_timer(void *arg)
{
    struct timer *t = arg;
    t->fn(t->arg, t->is_due);
    free(t);
}

static void on_timer(void *arg)
{
    struct timer *t = arg;
    if (t->z->is_stopping || t->is_dropped) {
        return; /* zkc_stop ends it */
    }
    list_remove(&t->link);
    t->is_due = true;
    runner_do(&t->z->keeper, end_timer, t);
}

void zkc_after(struct zkc *z, int delay_ms, zkc_after_fn fn, void *arg)
{
    if (z->is_stopping) {
        fn(arg, false);
        return;
    }
    struct timer *t = xcalloc(1, sizeof(*t));
    *t = (struct timer){ .z = z, .fn = fn, .arg = arg };
    list_push_back(&z->timers, &t->link);
    timeline_after((int64_t)delay_ms * 1000, on_timer, t);
}
