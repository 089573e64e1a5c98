/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_create.h"

#include <stdlib.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_gone.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* How often an ephemeral of another session is checked while it is awaited. */
enum { PREDECESSOR_POLL_MS = 250 };

struct creation {
    struct core *core;
    struct request *requester; /* may be NULL */
    control_created_fn done;
    bool (*may_wait)(void *arg); /* may be NULL */
    void *arg;
    int64_t wait_until_ms; /* monotonic; 0: the wait for another session's znode has not begun */
    enum inode_kind kind;
    int64_t ttl_ms;
    struct inode *dir;   /* referenced */
    struct inode *node;  /* referenced and held, once it is made */
    struct value *value; /* counted; NULL: none */
    char *name;          /* owned; as it was given */
    char *path;          /* owned; in dir */
    struct metadata metadata;
    struct in_doubt_write change;
};

bool control_is_sequential(enum inode_kind kind)
{
    return kind == INODE_CONTROL_SEQUENTIAL || kind == INODE_CONTROL_EPHEMERAL_SEQUENTIAL;
}

static bool is_ephemeral(enum inode_kind kind)
{
    return kind == INODE_CONTROL_EPHEMERAL || kind == INODE_CONTROL_SERVICE ||
           kind == INODE_CONTROL_EPHEMERAL_SEQUENTIAL;
}

int64_t control_session(enum inode_kind kind, const struct inode *node)
{
    return is_ephemeral(kind) ? node->stat.ephemeralOwner : 0;
}

size_t control_create_acl_bytes(const struct core *core)
{
    return deferred_create_acl_bytes(core->new_acl) +
           (core->options->posix ? METADATA_ENTRY_BYTES : 0);
}

static int create_mode(enum inode_kind kind)
{
    switch (kind) {
    case INODE_CONTROL_EPHEMERAL:
    case INODE_CONTROL_SERVICE:
        return ZOO_EPHEMERAL;
    case INODE_CONTROL_SEQUENTIAL:
        return ZOO_PERSISTENT_SEQUENTIAL;
    case INODE_CONTROL_EPHEMERAL_SEQUENTIAL:
        return ZOO_EPHEMERAL_SEQUENTIAL;
    case INODE_CONTROL_CONTAINER:
        return ZOO_CONTAINER;
    default:
        return ZOO_PERSISTENT_WITH_TTL;
    }
}

static void create_send(struct creation *c);

/* ---- its end --------------------------------------------------------------------------------------------------- */

void control_let_go(struct core *core, struct inode *take_node, int64_t session_id)
{
    if (--take_node->made.holders == 0 && session_id != 0) {
        control_gone(core, take_node, session_id);
    }
    core_unref(core, take_node);
}

static void create_end(struct creation *c, int rc)
{
    struct core *core = c->core;
    struct inode *node = c->node;
    if (rc != ZOK && node) {
        control_let_go(core, node, control_session(c->kind, node));
        node = NULL;
    } else if ((rc == ZSYSTEMERROR || in_doubt_is_unknown(rc)) && is_ephemeral(c->kind)) {
        control_forsake(core, c->dir, c->name, control_is_sequential(c->kind));
    }
    c->done(c->arg, rc, node);
    core_unref(core, c->dir);
    value_unref(c->value);
    free(c->name);
    free(c->path);
    free(c);
}

/* ---- the znode is there ---------------------------------------------------------------------------------------- */

static void on_node_known(void *arg, int rc)
{
    create_end(arg, rc == ZNOAUTH ? ZOK : rc); /* it may be made by who may not read it */
}

/* The znode of that name exists, and is ours. */
static void learn_node(struct creation *c, const char *name, const struct Stat *stat)
{
    struct core *core = c->core;
    enum inode_kind kind = c->kind == INODE_CONTROL_CONTAINER ? INODE_DIR : INODE_FILE;
    c->node = inode_ref(cache_made(&core->cache, c->dir, name, stat, kind));
    c->node->metadata.stored = c->metadata;
    c->node->made.holders++; /* before any later answer of the session can find it unheld */
    fetch_node(core, c->node, on_node_known, c);
}

/* ---- it may be there ------------------------------------------------------------------------------------------- */

static void go_on(struct creation *c, int rc, const struct Stat *stat);

/* With ZOK nothing is in the way any more. */
static void on_swept(void *arg, int rc)
{
    go_on(arg, rc == ZOK ? ZNONODE : rc, NULL);
}

static void on_remains_deleted(void *arg, const struct zkc_result *result)
{
    on_swept(arg, in_doubt_reads_again(result->rc) ? ZOK : result->rc);
}

static void look(struct creation *c);

static void on_poll_due(void *arg, bool is_due)
{
    struct creation *c = arg;
    if (is_due && c->may_wait(c->arg)) {
        look(c);
    } else {
        create_end(c, is_due ? ZNODEEXISTS : ZCLOSING);
    }
}

/* A session expires up to a tick after its timeout, and an election restarts the timeout. */
static bool waits_for_predecessor(struct creation *c, const struct Stat *stat)
{
    struct core *core = c->core;
    if (!c->may_wait || !stat_is_ephemeral(stat) || stat->ephemeralOwner == core->session.id) {
        return false;
    }
    if (c->wait_until_ms == 0) {
        c->wait_until_ms = core->now.ms + 2 * (int64_t)core->options->session_timeout_ms;
        action_log(core, LOG_INFO, "control",
                   "waiting for the znode of another session to expire path=%s", c->path);
    }
    return core->now.ms < c->wait_until_ms && core->phase == CORE_SERVING && c->may_wait(c->arg);
}

/* The name may be taken by the remains of an earlier try, or of a descriptor that was closed a moment ago. What this session
 * owns and nobody holds makes way; adopting it instead would hand it to a deletion that is on its way. */
static void on_looked_for(void *arg, const struct zkc_result *result)
{
    struct creation *c = arg;
    bool is_remains = result->rc == ZOK && is_ephemeral(c->kind) &&
                      result->stat->ephemeralOwner == c->core->session.id &&
                      !control_is_held(c->core, c->path);
    if (is_remains) {
        zk_request_delete(c->core, c->path, result->stat->version, c->requester, on_remains_deleted,
                          c);
    } else if (result->rc == ZOK && waits_for_predecessor(c, result->stat)) {
        zk_request_timer(c->core, PREDECESSOR_POLL_MS, on_poll_due, c);
    } else if (c->wait_until_ms != 0 && c->dir->dead) {
        create_end(c, ZNONODE);
    } else {
        go_on(c, result->rc, result->stat);
    }
}

static void look(struct creation *c)
{
    struct core *core = c->core;
    if (!control_is_sequential(c->kind)) {
        zk_request_exists(core, c->path, 0, on_looked_for, c);
    } else if (is_ephemeral(c->kind)) {
        control_sweep(core, c->dir, c->name, on_swept, c);
    } else {
        create_end(c, ZSYSTEMERROR); /* nothing tells which of many numbers would be ours */
    }
}

/* Does what is next after a create that has not succeeded, or after the look behind it. */
static void go_on(struct creation *c, int rc, const struct Stat *stat)
{
    int next = in_doubt_step(&c->change, rc, stat, NULL, -1);
    if (next == IN_DOUBT_READ_BACK) {
        look(c);
    } else if (next == IN_DOUBT_RESEND) {
        create_send(c);
    } else {
        create_end(c, next);
    }
}

/* ---- the request ----------------------------------------------------------------------------------------------- */

static void on_created(void *arg, const struct zkc_result *result)
{
    if (result->rc == ZOK) {
        learn_node(arg, name_base(result->name), result->stat);
    } else {
        go_on(arg, result->rc, NULL);
    }
}

static void create_send(struct creation *c)
{
    int len = c->value ? (int)c->value->len : c->kind == INODE_CONTROL_CONTAINER ? -1 : 0;
    zk_request_create_mode(c->core, c->path, c->value ? c->value->bytes : "", len, &c->metadata,
                           create_mode(c->kind), c->ttl_ms, c->requester, on_created, c);
}

void control_create(struct core *core, const struct control_spec *spec, struct request *requester,
                    control_created_fn done, void *arg)
{
    struct creation *c = xcalloc(1, sizeof(*c));
    c->core = core;
    c->requester = requester;
    c->done = done;
    c->may_wait = spec->may_wait;
    c->arg = arg;
    c->kind = spec->kind;
    c->ttl_ms = spec->ttl_ms;
    c->metadata = spec->metadata;
    c->value = spec->value ? value_ref(spec->value) : NULL;
    c->name = xstrdup(spec->name);
    c->change.kind = is_ephemeral(c->kind) ? IN_DOUBT_ENSURE : IN_DOUBT_CLAIM;
    c->change.has_forerunner = is_ephemeral(c->kind);
    c->dir = inode_ref(spec->dir);
    c->path = name_join(c->dir->path, spec->name);
    create_send(c);
}
