/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/quota.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/ensemble.h"
#include "common/proto/quota_text.h"
#include "common/hosts.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/denial_log.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/listing.h"

struct search {
    struct core *core;
    char *path; /* owned; the path on the server, which includes the chroot */
    unsigned changes;
    int pending; /* the number of ancestors whose usage has not been read yet */
    int limits_rc;
    struct quota_limits limits; /* of the ancestor whose usage is read next */
    bool is_found;              /* `room` is that of the nearest quota */
    struct quota_room room;
    quota_room_fn done;
    void *arg;
};

void quotas_fini(struct quotas *q)
{
    listing_unref(q->names);
}

static char *path_on_server(const struct core *core, const char *path)
{
    return xasprintf("%s%s", hosts_chroot(core->options->hosts), path[1] ? path : "");
}

static bool is_current(const struct core *core)
{
    return core->quotas->is_listed && core->quotas->changes == core->session.quota_changes;
}

static bool lacks_top_name(const struct listing *names, const char *on_server)
{
    const char *top = on_server + (on_server[0] == '/');
    char *name = xstrndup(top, strcspn(top, "/"));
    bool lacks = names && !listing_has(names, name);
    free(name);
    return lacks;
}

bool quota_is_ruled_out(const struct core *core, const char *path)
{
    char *on_server = path_on_server(core, path);
    bool is_ruled_out = is_current(core) && lacks_top_name(core->quotas->names, on_server);
    free(on_server);
    return is_ruled_out;
}

static struct search *search_new(struct core *core, const char *path, quota_room_fn done, void *arg)
{
    struct search *s = xmalloc(sizeof(*s));
    *s = (struct search){ .core = core,
                          .path = path_on_server(core, path),
                          .changes = core->session.quota_changes,
                          .room.rc = ZNONODE,
                          .done = done,
                          .arg = arg };
    return s;
}

static void search_end(struct search *s)
{
    s->done(s->arg, s->room);
    free(s->path);
    free(s);
}

/* ---- limits and usage ------------------------------------------------------------------------ */

static struct quota_limits parse(const struct zkc_result *result)
{
    bool has_text = result->rc == ZOK && result->value_len > 0;
    return has_text ? quota_text_parse(result->value, (size_t)result->value_len) : QUOTA_NO_LIMITS;
}

static int64_t subtract(int64_t limit, int64_t used)
{
    return limit < 0 || used < 0 ? INT64_MAX : limit - used;
}

static void on_limits(void *arg, const struct zkc_result *result)
{
    struct search *s = arg;
    s->limits_rc = result->rc;
    s->limits = parse(result);
}

static void on_usage(void *arg, const struct zkc_result *result)
{
    struct search *s = arg;
    if (!s->is_found && s->limits_rc != ZNONODE) {
        bool is_hard = s->limits.count_hard >= 0 || s->limits.bytes_hard >= 0;
        const struct quota_limits used = parse(result);
        s->is_found = true;
        s->room.rc = s->limits_rc != ZOK ? s->limits_rc : is_hard ? result->rc : ZNONODE;
        s->room.count = subtract(s->limits.count_hard, used.count);
        s->room.bytes = subtract(s->limits.bytes_hard, used.bytes);
    }
    if (--s->pending == 0) {
        search_end(s);
    }
}

static void read_part(struct search *s, size_t path_len, const char *name, zkc_done_fn done)
{
    char *path = xasprintf(QUOTA_ROOT "%.*s/%s", (int)path_len, s->path, name);
    zk_request_get(s->core, path, ZKC_NO_CHROOT | DENIAL_UNLOGGED, done, s);
    free(path);
}

/* The replies arrive in order, so the nearest quota comes first. */
static void read_ancestors(struct search *s)
{
    if (!s->path[0]) {
        search_end(s); /* the root of the tree cannot have a quota */
        return;
    }
    for (size_t len = strlen(s->path); len > 0; len--) {
        if (s->path[len] == '/' || s->path[len] == '\0') {
            s->pending++;
            read_part(s, len, QUOTA_LIMITS_NAME, on_limits);
            read_part(s, len, QUOTA_STATS_NAME, on_usage);
        }
    }
}

void quota_read_room(struct core *core, const char *path, quota_room_fn done, void *arg)
{
    read_ancestors(search_new(core, path, done, arg));
}

/* ---- the listing ----------------------------------------------------------------------------- */

static void read_unless_ruled_out(struct search *s)
{
    (lacks_top_name(s->core->quotas->names, s->path) ? search_end : read_ancestors)(s);
}

static void on_listed(void *arg, const struct zkc_result *result)
{
    struct search *s = arg;
    struct quotas *q = s->core->quotas;
    /* A server answers ZBADARGUMENTS if it has too many watches. */
    bool is_refused = result->rc == ZNOAUTH || result->rc == ZNONODE || result->rc == ZBADARGUMENTS;
    if (result->rc != ZOK && !is_refused) {
        s->room.rc = result->rc;
        search_end(s);
        return;
    }
    listing_unref(q->names);
    *q = (struct quotas){ .is_listed = true, .changes = s->changes };
    if (result->rc == ZOK) {
        q->names =
            listing_new((const char *const *)result->names->data, (size_t)result->names->count);
    }
    read_unless_ruled_out(s);
}

void quota_find_room(struct core *core, const char *path, quota_room_fn done, void *arg)
{
    struct search *s = search_new(core, path, done, arg);
    if (is_current(core)) {
        read_unless_ruled_out(s);
    } else {
        zk_request_children(core, QUOTA_ROOT, ZKC_NO_CHROOT | DENIAL_UNLOGGED, on_listed, s);
    }
}
