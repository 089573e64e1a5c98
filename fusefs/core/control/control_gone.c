/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_gone.h"

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

/* ---- one znode --------------------------------------------------------------------------------------------- */

struct gone {
    struct core *core;
    struct inode *node; /* referenced, so that a successor finishes the delete */
    char *path;    /* owned */
    int64_t czxid; /* 0: not known */
    int64_t session_id;
};

static void gone_free(struct gone *g)
{
    g->node->local.leaving_session_id = 0;
    core_unref(g->core, g->node);
    free(g->path);
    free(g);
}

/* Local watchers are told now rather than when the watch has been answered. */
static void learn_gone(struct gone *g)
{
    struct inode *node = core_find_path(g->core, g->path);
    if (node && node->stat_known && node->stat.czxid == g->czxid) {
        inode_ref(node);
        cache_learn_gone(&g->core->cache, node);
        core_unref(g->core, node);
    }
}

static void gone_check(struct gone *g);

static void on_deleted(void *arg, const struct zkc_result *result)
{
    struct gone *g = arg;
    int rc = result->rc;
    if (rc == ZOK) {
        learn_gone(g);
    } else if (rc == ZNOAUTH) {
        action_log(g->core, LOG_WARN, "control",
                   "cannot delete an ephemeral znode path=%s: its parent's ACL denies it; it "
                   "stays until the session ends",
                   g->path);
    } else if (rc != ZNONODE && rc != ZCLOSING) {
        gone_check(g); /* a lost connection, or another version by now */
        return;
    }
    gone_free(g);
}

static void on_checked(void *arg, const struct zkc_result *result)
{
    struct gone *g = arg;
    bool is_ours = result->rc == ZOK && result->stat->ephemeralOwner == g->session_id &&
                   (g->czxid == 0 || result->stat->czxid == g->czxid);
    if (!is_ours) {
        gone_free(g);
        return;
    }
    g->czxid = result->stat->czxid;
    zk_request_delete(g->core, g->path, result->stat->version, NULL, on_deleted, g);
}

static void gone_check(struct gone *g)
{
    zk_request_exists(g->core, g->path, ZKC_PATIENT, on_checked, g);
}

void control_gone(struct core *core, struct inode *node, int64_t session_id)
{
    if (!node->dead) {
        struct gone *g = xmalloc(sizeof(*g));
        *g = (struct gone){ core, inode_ref(node), xstrdup(node->path),
                            node->stat_known ? node->stat.czxid : 0, session_id };
        node->local.leaving_session_id = session_id;
        gone_check(g);
    }
}

bool control_is_held(struct core *core, const char *path)
{
    const struct inode *node = core_find_path(core, path);
    return node && node->made.holders > 0;
}

/* ---- the remains of a lost create --------------------------------------------------------------------------- */

struct sweep {
    struct core *core;
    struct inode *dir; /* referenced, so that a successor finishes the sweep */
    char *dir_path; /* owned, as the next ones */
    char *prefix;   /* NULL: any name */
    char **paths; /* candidates */
    size_t count;
    size_t at;
    unsigned flags; /* of each read */
    void (*done)(void *arg, int rc);
    void *arg;
};

static void sweep_end(struct sweep *s, int rc)
{
    s->done(s->arg, rc);
    for (size_t i = 0; s->paths && i < s->count; i++) {
        free(s->paths[i]);
    }
    s->dir->made.sweeps--;
    core_unref(s->core, s->dir);
    free(s->paths);
    free(s->dir_path);
    free(s->prefix);
    free(s);
}

static void sweep_next(struct sweep *s);

static void on_remains_deleted(void *arg, const struct zkc_result *result)
{
    struct sweep *s = arg;
    bool is_gone = result->rc == ZOK || result->rc == ZNONODE;
    s->at += is_gone;
    if (is_gone || in_doubt_reads_again(result->rc)) {
        sweep_next(s);
    } else {
        sweep_end(s, result->rc);
    }
}

static void on_remains_checked(void *arg, const struct zkc_result *result)
{
    struct sweep *s = arg;
    const char *path = s->paths[s->at];
    if (result->rc != ZOK && result->rc != ZNONODE) {
        sweep_end(s, result->rc);
        return;
    }
    bool is_remains = result->rc == ZOK && result->stat->ephemeralOwner == s->core->session.id &&
                      !control_is_held(s->core, path);
    if (is_remains) {
        zk_request_delete(s->core, path, result->stat->version, NULL, on_remains_deleted, s);
    } else {
        s->at++;
        sweep_next(s);
    }
}

static void sweep_next(struct sweep *s)
{
    if (s->at == s->count) {
        sweep_end(s, ZOK);
    } else {
        zk_request_exists(s->core, s->paths[s->at], s->flags, on_remains_checked, s);
    }
}

static bool has_sequence_number(const char *name, const char *prefix)
{
    size_t len = strlen(prefix);
    return strncmp(name, prefix, len) == 0 && strlen(name + len) == 10 &&
           strspn(name + len, "0123456789") == 10;
}

static void on_names(void *arg, const struct zkc_result *result)
{
    struct sweep *s = arg;
    if (result->rc != ZOK) {
        sweep_end(s, result->rc);
        return;
    }
    s->paths = try_calloc((size_t)result->names->count, sizeof(*s->paths));
    if (!s->paths) {
        sweep_end(s, ZKC_NO_MEMORY);
        return;
    }
    for (int i = 0; i < result->names->count; i++) {
        const char *name = result->names->data[i];
        if (s->prefix ? has_sequence_number(name, s->prefix) : !lock_name_is_hidden(name)) {
            s->paths[s->count++] = name_join(s->dir_path, name);
        }
    }
    sweep_next(s);
}

static struct sweep *sweep_new(struct core *core, struct inode *dir, const char *name,
                               void (*done)(void *arg, int rc), void *arg)
{
    struct sweep *s = xcalloc(1, sizeof(*s));
    s->core = core;
    s->dir = inode_ref(dir);
    dir->made.sweeps++;
    s->prefix = name ? xstrdup(name) : NULL;
    s->done = done;
    s->arg = arg;
    s->dir_path = xstrdup(dir->path);
    return s;
}

void control_sweep(struct core *core, struct inode *dir, const char *name,
                   void (*done)(void *arg, int rc), void *arg)
{
    struct sweep *s = sweep_new(core, dir, name, done, arg);
    zk_request_children(core, s->dir_path, s->flags, on_names, s);
}

static void on_forsaken(void *arg, int rc)
{
    (void)arg;
    (void)rc; /* what cannot be deleted goes with the session */
}

void control_forsake(struct core *core, struct inode *dir, const char *name, bool is_sequential)
{
    struct sweep *s = sweep_new(core, dir, name, on_forsaken, NULL);
    s->flags = ZKC_PATIENT;
    if (is_sequential || !name) {
        zk_request_children(core, s->dir_path, s->flags, on_names, s);
    } else {
        s->paths = xcalloc(1, sizeof(*s->paths));
        s->paths[s->count++] = name_join(s->dir_path, name);
        sweep_next(s);
    }
}
