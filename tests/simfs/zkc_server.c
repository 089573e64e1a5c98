/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/zkc_parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/pin_path.h"
#include "common/proto/quota_text.h"
#include "common/xalloc.h"
#include "tests/simfs/lost_replies.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/shells.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_receipts.h"

static void add_name(void *arg, const char *name)
{
    struct call *c = arg;
    if (c->name_count == CHILDREN_MAX) {
        timeline_fail("too many children");
    }
    c->names[c->name_count++] = xstrdup(name);
}

/* Of what a step is done to, or in. */
static int may(const struct step *s)
{
    char parent[ENSEMBLE_PATH_BYTES];
    snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(s->path, '/') - s->path), s->path);
    switch (s->type) {
    case ZKC_STEP_CREATE:
        return ensemble_may(*parent ? parent : "/", ZOO_PERM_CREATE);
    case ZKC_STEP_DELETE:
        return ensemble_may(*parent ? parent : "/", ZOO_PERM_DELETE);
    case ZKC_STEP_SET:
        return ensemble_may(s->path, ZOO_PERM_WRITE);
    default:
        return ensemble_may(s->path, ZOO_PERM_READ);
    }
}

static int read_entry(struct call *c)
{
    const struct entry *e = ensemble_entry(c->steps[0].path);
    call_forget_answer(c);
    if ((c->op != EXISTS || ensemble_is_discreet()) && may(&c->steps[0]) != ZOK) {
        return ZNOAUTH;
    }
    c->perms = e->perms;
    c->metadata = e->metadata;
    c->has_stat = e->is_there;
    c->stat = e->stat;
    if (!e->is_there) {
        return ZNONODE;
    }
    if (c->op == GET) {
        c->value = e->data ? xmemdup(e->data, (size_t)e->stat.dataLength + 1) : NULL;
        c->value_len = e->data ? e->stat.dataLength : -1;
    } else if (c->op == CHILDREN) {
        ensemble_each_child(e->path, add_name, c);
    }
    return ZOK;
}

/* is_trial: it is not done, and keeps its name. */
static int create(const struct zkc *z, struct step *s, bool is_trial)
{
    bool is_ephemeral = s->mode == ZOO_EPHEMERAL || s->mode == ZOO_EPHEMERAL_SEQUENTIAL;
    bool is_numbered = s->mode == ZOO_PERSISTENT_SEQUENTIAL || s->mode == ZOO_EPHEMERAL_SEQUENTIAL;
    int64_t owner = s->mode == ZOO_CONTAINER ? OWNER_CONTAINER : is_ephemeral ? z->session_id : 0;
    char path[ENSEMBLE_PATH_BYTES];
    snprintf(path, sizeof(path), is_numbered ? "%s%010d" : "%s", s->path, ensemble_number(s->path));
    int rc = ensemble_create_with(path, s->data, s->len, owner, s->metadata);
    if (rc == ZOK && !is_trial) {
        free(s->path);
        s->path = xstrdup(path);
    }
    return rc;
}

/* Serves /zookeeper/quota, which never changes, and is no part of the model's tree. */
static int read_quota(struct call *c)
{
    char file[ENSEMBLE_PATH_BYTES];
    snprintf(file, sizeof(file), "%s", c->steps[0].path + strlen(QUOTA_ROOT));
    char *name = strrchr(file, '/');
    call_forget_answer(c);
    if (!name) {
        add_name(c, SHELLS_LIMITED_NAME);
        return ZOK;
    }
    *name++ = '\0';
    if (!shells_has_quota(file)) {
        return ZNONODE;
    }
    c->value = strcmp(name, QUOTA_LIMITS_NAME) == 0
                   ? xasprintf("count=-1,bytes=-1=;byteHardLimit=%d", SHELLS_QUOTA_BYTES)
                   : xasprintf("count=1,bytes=%d", ensemble_entry(file)->stat.dataLength);
    c->value_len = (int)strlen(c->value);
    return ZOK;
}

static int apply(const struct zkc *z, struct step *s, bool is_trial)
{
    enum { QUOTA_EXCEEDED = -125 };
    if (may(s) != ZOK) {
        return ZNOAUTH;
    }
    if (s->len > SHELLS_QUOTA_BYTES && shells_has_quota(s->path)) {
        return QUOTA_EXCEEDED;
    }
    switch (s->type) {
    case ZKC_STEP_CHECK:
        return ensemble_check(s->path, s->version);
    case ZKC_STEP_CREATE:
        return create(z, s, is_trial);
    case ZKC_STEP_SET:
        return ensemble_set(s->path, s->data, s->len, s->version);
    case ZKC_STEP_DELETE:
        return ensemble_delete(s->path, s->version);
    }
    return ZBADARGUMENTS;
}

static int carry_out(const struct zkc *z, struct step *s, bool is_trial)
{
    if (s->ignores_chroot) {
        return receipts_carry_out(z, s, is_trial);
    }
    int rc = apply(z, s, is_trial);
    if (rc == ZOK && !is_trial) {
        lost_replies_note_stored(s->path, s->data, s->len);
    }
    return rc;
}

/* The model gives each step a zxid of its own, except for the steps that mark a new znode. */
static int carry_out_step(struct call *c, int i, bool is_trial)
{
    struct step *s = &c->steps[i];
    const struct step *first = &c->steps[0];
    if (s->type == ZKC_STEP_SET && s->len == 0 && first->type == ZKC_STEP_CREATE &&
        first->len == 0 && strcmp(s->path, first->path) == 0) {
        ensemble_set_again(s->path);
        return ZOK;
    }
    return carry_out(c->z, s, is_trial);
}

static int carry_out_all(struct call *c)
{
    int rc = ZOK;
    c->results = xcalloc((size_t)c->count, sizeof(*c->results));
    c->stats = xcalloc((size_t)c->count, sizeof(*c->stats));
    ensemble_try_begin();
    for (int i = 0; i < c->count; i++) {
        int err = rc == ZOK ? carry_out_step(c, i, true) : ZRUNTIMEINCONSISTENCY;
        c->results[i].err = err;
        rc = rc == ZOK ? err : rc;
    }
    ensemble_try_end();
    for (int i = 0; i < c->count && rc == ZOK; i++) {
        carry_out_step(c, i, false);
        if (!c->steps[i].ignores_chroot) {
            c->stats[i] = ensemble_entry(c->steps[i].path)->stat;
        } else if (i > 0) {
            c->stats[i] = (struct Stat){ .mzxid = ensemble_zxid(), .mtime = c->stats[i - 1].mtime };
        }
        c->results[i].stat = &c->stats[i];
        c->results[i].value = c->steps[i].path;
    }
    return rc;
}

/* Only reads that no program waits for, and not in the calm at the end of a run. */
static bool is_throttled(const struct call *c)
{
    enum { UNTIL_US = 4000000, ONE_IN = 10 };
    for (int i = 0; i < machine_count; i++) {
        if (machines[i].zkc == c->z && machines[i].is_throttled) {
            return (c->flags & ZKC_PATIENT) && timeline_now_us() < UNTIL_US &&
                   chance_one_in(ONE_IN);
        }
    }
    return false;
}

int server_serve(struct call *c)
{
    struct watcher *w = &c->z->server;
    struct step *first = &c->steps[0];
    int rc;
    switch (c->op) {
    case GET:
    case EXISTS:
    case CHILDREN:
    case GET_ACL:
        if (is_throttled(c)) {
            return ZTHROTTLEDOP;
        }
        if (c->flags & ZKC_NO_CHROOT) {
            return pin_path_is(slice_of_str(first->path)) ? receipts_read(c) : read_quota(c);
        }
        rc = read_entry(c);
        if (c->flags & ZKC_WATCH && !c->is_covered && c->op != GET_ACL &&
            (rc == ZOK || (c->op == EXISTS && rc == ZNONODE))) {
            watcher_add(w, first->path, c->op == CHILDREN ? WATCH_KIDS : WATCH_DATA);
        }
        return rc;
    case WATCH_A_TREE:
    case UNWATCH_A_TREE:
    case THIN:
        if (c->op == WATCH_A_TREE && ensemble_refuses_add_watch()) {
            return ZUNIMPLEMENTED;
        }
        trees_serve(c);
        return ZOK;
    case UNWATCH:
        return watcher_remove(w, first->path, c->kinds) ? ZOK : ZNOWATCHER;
    case MULTI:
        return carry_out_all(c);
    case SET_ACL:
        return ensemble_set_acl(first->path, c->perms, first->metadata, first->version);
    default:
        rc = carry_out(c->z, first, false);
        c->has_stat = rc == ZOK && c->op != DELETE;
        c->stat = ensemble_entry(first->path)->stat;
        return rc;
    }
}

void server_watch_again(struct zkc *z, const char *path, int kinds, int64_t zxid)
{
    const struct entry *e = ensemble_entry(path);
    if (!e->is_there && kinds & (WATCH_DATA | WATCH_KIDS)) {
        line_send_event(z, ZOO_DELETED_EVENT, path);
        return;
    }
    if (kinds & WATCH_BIRTH && e->is_there) {
        line_send_event(z, ZOO_CREATED_EVENT, path);
    } else if (kinds & WATCH_DATA && e->stat.mzxid > zxid) {
        line_send_event(z, ZOO_CHANGED_EVENT, path);
    } else if (kinds & (WATCH_BIRTH | WATCH_DATA)) {
        watcher_add(&z->server, path, WATCH_DATA);
    }
    if (kinds & WATCH_KIDS && e->stat.pzxid > zxid) {
        line_send_event(z, ZOO_CHILD_EVENT, path);
    } else if (kinds & WATCH_KIDS) {
        watcher_add(&z->server, path, WATCH_KIDS);
    }
    if (ensemble_may(path, ZOO_PERM_READ) != ZOK) {
        watcher_withhold(&z->server, path, kinds & (WATCH_DATA | WATCH_KIDS), e->stat.mzxid);
    }
}
