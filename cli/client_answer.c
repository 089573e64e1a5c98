/* SPDX-License-Identifier: Apache-2.0 */
/* Requests as libzookeeper takes them, and its completions, which run in its own thread. */
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/xalloc.h"
#include "cli/client.h"
#include "cli/client_parts.h"
#include "client/libzookeeper/cork.h"

/* ---- completions: libzookeeper's thread ------------------------------------------------------ */

static void arrive(struct answer *a, int rc)
{
    a->rc = rc;
    thread_queue_push(&a->client->arrivals, &a->item);
}

static void keep_stat(struct answer *a, const struct Stat *stat)
{
    if (stat) {
        a->stat = *stat;
    }
}

static void keep_data(struct answer *a, const char *data, int len)
{
    a->data_len = data ? len : -1;
    a->data = xstrndup(data ? data : "", data && len > 0 ? (size_t)len : 0);
}

static void keep_names(struct answer *a, const struct String_vector *names)
{
    size_t size = (size_t)names->count * sizeof(char *);
    for (int32_t i = 0; i < names->count; i++) {
        size += strlen(names->data[i]) + 1;
    }
    a->names = (struct String_vector){ names->count, xmalloc(size) };
    char *text = (char *)(a->names.data + names->count);
    for (int32_t i = 0; i < names->count; i++) {
        a->names.data[i] = text;
        text = stpcpy(text, names->data[i]) + 1;
    }
}

static void on_done(int rc, const void *data)
{
    arrive((struct answer *)data, rc);
}

static void on_stat(int rc, const struct Stat *stat, const void *data)
{
    struct answer *a = (struct answer *)data;
    keep_stat(a, stat);
    arrive(a, rc);
}

static void on_data(int rc, const char *value, int len, const struct Stat *stat, const void *data)
{
    struct answer *a = (struct answer *)data;
    keep_stat(a, stat);
    keep_data(a, value, len);
    arrive(a, rc);
}

static void on_string(int rc, const char *value, const void *data)
{
    struct answer *a = (struct answer *)data;
    keep_data(a, value, value ? (int)strlen(value) : -1);
    arrive(a, rc);
}

static void on_names(int rc, const struct String_vector *names, const struct Stat *stat,
                     const void *data)
{
    struct answer *a = (struct answer *)data;
    keep_stat(a, stat);
    if (names && names->count > 0) {
        keep_names(a, names);
    }
    arrive(a, rc);
}

static void on_acl(int rc, struct ACL_vector *acl, struct Stat *stat, const void *data)
{
    struct answer *a = (struct answer *)data;
    keep_stat(a, stat);
    if (acl && acl->count > 0) {
        a->acl.data = xcalloc((size_t)acl->count, sizeof(*acl->data));
        a->acl.count = acl->count;
        for (int32_t i = 0; i < acl->count; i++) {
            a->acl.data[i].perms = acl->data[i].perms;
            a->acl.data[i].id.scheme = xstrdup(acl->data[i].id.scheme);
            a->acl.data[i].id.id = xstrdup(acl->data[i].id.id);
        }
    }
    arrive(a, rc);
}

/* ---- requests -------------------------------------------------------------------------------- */

void client_begin_batch(struct client *c)
{
    zk_assert(c->batch == BATCH_NONE);
    c->batch = BATCH_EMPTY;
}

void client_end_batch(struct client *c)
{
    if (c->batch == BATCH_CORKED) {
        cork_end();
    }
    c->batch = BATCH_NONE;
}

/* Only the first request of a batch can renew the session, since that closes the handle. */
static struct answer *begin(struct client *c)
{
    if (c->batch != BATCH_CORKED) {
        client_renew(c);
    }
    if (c->batch == BATCH_EMPTY) {
        cork_begin();
        c->batch = BATCH_CORKED;
    }
    struct answer *a = xcalloc(1, sizeof(*a));
    a->client = c;
    return a;
}

static struct answer *begin_watching(struct client *c, const char *path, bool watch, unsigned kind)
{
    struct answer *a = begin(c);
    a->watched = watch ? xstrdup(path) : NULL;
    a->watch_kind = kind;
    return a;
}

/* rc says whether the request was taken; if not, there is no completion. */
static struct answer *end(struct answer *a, int rc)
{
    if (rc != ZOK) {
        a->rc = rc;
        a->has_arrived = true;
    }
    return a;
}

struct answer *client_get(struct client *c, const char *path, bool watch)
{
    struct answer *a = begin_watching(c, path, watch, WATCH_DATA);
    return end(a, zoo_awget(c->zh, path, watch ? client_on_watch : NULL, c, on_data, a));
}

struct answer *client_exists(struct client *c, const char *path, bool watch)
{
    struct answer *a = begin_watching(c, path, watch, WATCH_DATA);
    a->watches_absence = true;
    return end(a, zoo_awexists(c->zh, path, watch ? client_on_watch : NULL, c, on_stat, a));
}

struct answer *client_children(struct client *c, const char *path, bool watch)
{
    struct answer *a = begin_watching(c, path, watch, WATCH_CHILDREN);
    return end(a, zoo_awget_children2(c->zh, path, watch ? client_on_watch : NULL, c, on_names, a));
}

struct answer *client_get_acl(struct client *c, const char *path)
{
    struct answer *a = begin(c);
    return end(a, zoo_aget_acl(c->zh, path, on_acl, a));
}

struct answer *client_set_acl(struct client *c, const char *path, int version,
                              const struct ACL_vector *acl)
{
    struct answer *a = begin(c);
    struct ACL_vector list = *acl;
    acl_pins_before_use(&c->pins, c->zh, acl);
    return end(a, zoo_aset_acl(c->zh, path, version, &list, on_done, a));
}

struct answer *client_create(struct client *c, const char *path, const char *data, int len,
                             const struct ACL_vector *acl, int mode, int64_t ttl_ms)
{
    struct answer *a = begin(c);
    acl_pins_before_use(&c->pins, c->zh, acl);
    return end(a, ttl_ms > 0
                      ? zoo_acreate_ttl(c->zh, path, data, len, acl, mode, ttl_ms, on_string, a)
                      : zoo_acreate(c->zh, path, data, len, acl, mode, on_string, a));
}

struct answer *client_set(struct client *c, const char *path, const char *data, int len,
                          int version)
{
    struct answer *a = begin(c);
    return end(a, zoo_aset(c->zh, path, data, len, version, on_stat, a));
}

struct answer *client_delete(struct client *c, const char *path, int version)
{
    struct answer *a = begin(c);
    return end(a, zoo_adelete(c->zh, path, version, on_done, a));
}

struct answer *client_multi(struct client *c, const zoo_op_t *ops, int count)
{
    struct answer *a = begin(c);
    a->results = xcalloc((size_t)count, sizeof(*a->results));
    if (!c->is_probing) {
        acl_pins_before_multi(&c->pins, c->zh, ops, count);
    }
    return end(a, zoo_amulti(c->zh, count, ops, a->results, on_done, a));
}

struct answer *client_delete_all(struct client *c, char *const *paths, int count)
{
    zoo_op_t *ops = xcalloc((size_t)count, sizeof(*ops));
    for (int i = 0; i < count; i++) {
        zoo_delete_op_init(&ops[i], paths[i], -1);
    }
    struct answer *a = client_multi(c, ops, count);
    free(ops);
    return a;
}

struct answer *client_sync(struct client *c, const char *path)
{
    struct answer *a = begin(c);
    return end(a, zoo_async(c->zh, path, on_string, a));
}

struct answer *client_config(struct client *c, bool watch)
{
    struct answer *a = begin(c);
    return end(a, zoo_awgetconfig(c->zh, watch ? client_on_watch : NULL, c, on_data, a));
}

struct answer *client_reconfig(struct client *c, const char *joining, const char *leaving,
                               const char *members, int64_t version)
{
    struct answer *a = begin(c);
    return end(a, zoo_areconfig(c->zh, joining, leaving, members, version, on_data, a));
}

struct answer *client_add_auth(struct client *c, const char *scheme, const char *auth)
{
    struct answer *a = begin(c);
    c->is_adding_auth = true;
    return end(a, zoo_add_auth(c->zh, scheme, auth, (int)strlen(auth), on_done, a));
}

void answer_free(struct answer *a)
{
    if (!a->has_arrived) {
        a->is_abandoned = true;
        return;
    }
    free(a->data);
    free(a->results);
    free(a->watched);
    free(a->names.data);
    deallocate_ACL_vector(&a->acl);
    free(a);
}
