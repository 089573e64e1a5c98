/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The records of a subtree on the ensemble. Known znodes wait in a list, in the order of an export. Those in a window at its
 * front are read ahead in two steps: first getACL, whose Stat tells the size of the data and whether there are children, then
 * getData and getChildren.
 */
#include <stdlib.h>

#include "cli/export_acl.h"
#include "cli/subtree.h"
#include "cli/tree_walk.h"
#include "common/xalloc.h"

enum { WINDOW_ZNODES = 1024, WINDOW_DATA_BYTES = 16 << 20, RECORDS_PER_REFILL = 256 };

struct pending {
    struct pending *next;
    char *path;
    struct answer *acl; /* each is NULL until it is requested */
    struct answer *data;
    struct answer *children;
    bool has_listed; /* its children are in the list */
};

struct live_subtree {
    struct subtree base;
    struct client *client;
    bool may_be_missing;
    bool has_missed; /* a znode was deleted after it had been listed */
    struct pending *first;
    struct pending *current; /* the record's; no longer in the list */
    size_t count;            /* of records so far */
    size_t data_bytes;       /* requested and not yet freed */
    struct export_record record;
    struct acl_builder acl;
};

static struct pending *pending_new(char *take_path, struct pending *next)
{
    struct pending *p = xcalloc(1, sizeof(*p));
    p->path = take_path;
    p->next = next;
    return p;
}

static void pending_free(struct live_subtree *l, struct pending *p)
{
    if (p->data) {
        l->data_bytes -= (size_t)p->acl->stat.dataLength;
        answer_free(p->data);
    }
    if (p->children) {
        answer_free(p->children);
    }
    if (p->acl) {
        answer_free(p->acl);
    }
    free(p->path);
    free(p);
}

static bool has_succeeded(const struct answer *a)
{
    return a && a->has_arrived && a->rc == ZOK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void list_children(struct live_subtree *l, struct pending *p)
{
    struct String_vector *names = &p->children->names;
    if (names->count > 0) {
        qsort(names->data, (size_t)names->count, sizeof(char *), by_name);
    }
    for (int32_t i = names->count; i-- > 0;) {
        char *path = tree_path_join(p->path, names->data[i]);
        bool is_system = !*l->client->chroot && strcmp(path, EXPORT_SYSTEM_PATH) == 0;
        if (is_system || client_is_pin_root(l->client, path)) {
            free(path);
        } else {
            p->next = pending_new(path, p->next);
        }
    }
    deallocate_String_vector(names);
    p->has_listed = true;
}

/* Sends the requests that the answers so far allow. */
static void advance(struct live_subtree *l, struct pending *p)
{
    if (!p->acl) {
        p->acl = client_get_acl(l->client, p->path);
    }
    if (!p->data && has_succeeded(p->acl) && p->acl->stat.ephemeralOwner == 0 &&
        (l->data_bytes < WINDOW_DATA_BYTES || p == l->first)) {
        l->data_bytes += (size_t)p->acl->stat.dataLength;
        p->data = client_get(l->client, p->path, false);
        if (p->acl->stat.numChildren > 0) {
            p->children = client_children(l->client, p->path, false);
        }
    }
    if (!p->has_listed && has_succeeded(p->data) && has_succeeded(p->children)) {
        list_children(l, p);
    }
}

static void refill(struct live_subtree *l)
{
    struct pending *p = l->first;
    for (size_t i = 0; p && i < WINDOW_ZNODES; i++, p = p->next) {
        advance(l, p);
    }
}

/* Returns the first error of the first znode's requests, once all have been answered. */
static int wait_for_first(struct live_subtree *l)
{
    struct pending *p = l->first;
    struct answer *const *steps[] = { &p->acl, &p->data, &p->children };
    int rc = ZOK;
    for (size_t i = 0; i < 3 && rc == ZOK; i++) {
        advance(l, p);
        struct answer *a = *steps[i];
        if (a && !has_succeeded(a)) {
            refill(l);
            rc = client_wait(l->client, a, 0);
        }
    }
    advance(l, p);
    return rc;
}

/* Data must not be exported with the wider ACL that the znode had before they were written. */
static int match_acl_to_data(struct live_subtree *l, struct pending *p)
{
    int rc = ZOK;
    while (rc == ZOK && (p->acl->stat.czxid != p->data->stat.czxid ||
                         p->acl->stat.aversion != p->data->stat.aversion)) {
        l->data_bytes -= (size_t)p->acl->stat.dataLength;
        answer_free(p->acl);
        answer_free(p->data);
        p->data = NULL;
        p->acl = client_get_acl(l->client, p->path);
        rc = client_wait(l->client, p->acl, 0);
        if (rc == ZOK) {
            l->data_bytes += (size_t)p->acl->stat.dataLength;
            p->data = client_get(l->client, p->path, false);
            rc = client_wait(l->client, p->data, 0);
        }
    }
    return rc;
}

static void fill_record(struct live_subtree *l, const struct pending *p)
{
    const struct ACL_vector *acl = &p->acl->acl;
    const struct Stat *stat = &p->data->stat;
    const struct Stat *listed = p->children ? &p->children->stat : stat;
    acl_builder_reset(&l->acl);
    for (int32_t i = 0; i < acl->count; i++) {
        acl_builder_add(&l->acl,
                        (struct acl){ acl->data[i].perms, slice_of_str(acl->data[i].id.scheme),
                                      slice_of_str(acl->data[i].id.id) });
    }
    l->record.znode.data = (struct slice){ (const uint8_t *)p->data->data, p->data->data_len };
    l->record.znode.acl = acl_builder_vec(&l->acl);
    l->record.znode.sequence = export_sequence(listed->cversion, listed->numChildren);
    l->record.version = stat->version;
    l->record.aversion = stat->aversion;
}

/* Even the Stat needs a permission on newer servers. */
static bool is_unreadable_ephemeral(struct live_subtree *l, const struct pending *p)
{
    struct answer *a = client_exists(l->client, p->path, false);
    bool is_ephemeral = client_wait(l->client, a, 0) == ZOK && a->stat.ephemeralOwner != 0;
    answer_free(a);
    return is_ephemeral;
}

/* Moves the first znode from the list to l->current and l->record. Returns ZOK or the error. */
static int take_first(struct live_subtree *l)
{
    struct pending *p = l->first;
    int rc = wait_for_first(l);
    rc = rc == ZOK && p->data ? match_acl_to_data(l, p) : rc;
    struct slice path = slice_of_str(p->path);
    l->record = (struct export_record){
        .znode.path = export_relative_path(slice_of_str(l->base.root), path),
        .is_ephemeral = rc == ZOK ? p->acl->stat.ephemeralOwner != 0
                                  : rc == ZNOAUTH && is_unreadable_ephemeral(l, p),
    };
    l->record.is_unreadable = rc == ZNOAUTH && !l->record.is_ephemeral;
    if (rc == ZOK && p->data) {
        fill_record(l, p);
    }
    /* Children of a znode that has no record of its own are dropped. */
    while ((rc != ZOK || l->record.is_ephemeral) && p->next &&
           export_is_below(slice_of_str(p->next->path), path)) {
        struct pending *child = p->next;
        p->next = child->next;
        pending_free(l, child);
    }
    l->first = p->next;
    l->current = p;
    return rc;
}

/* The records of a subtree that was deleted meanwhile are an arbitrary part of it. */
static enum cli_status check_root(struct live_subtree *l)
{
    struct answer *a = client_exists(l->client, l->base.root, false);
    int rc = client_wait(l->client, a, 0);
    answer_free(a);
    return rc == ZOK ? CLI_OK : subtree_job_refuse(l->base.job, rc, l->base.root);
}

/* The root must be readable; any other znode may have been deleted since it was listed. */
static enum cli_status read_record(struct subtree *s)
{
    struct live_subtree *l = (struct live_subtree *)s;
    for (s->record = NULL; !s->record && l->first;) {
        bool is_root = l->count++ == 0;
        if (l->current) {
            pending_free(l, l->current);
        }
        if (l->count % RECORDS_PER_REFILL == 0) {
            refill(l);
        }
        int rc = take_first(l);
        if (rc == ZOK || (rc == ZNOAUTH && !is_root)) {
            s->record = &l->record;
        } else if (rc != ZNONODE || (is_root && !l->may_be_missing)) {
            return subtree_job_refuse(s->job, rc, l->current->path);
        } else {
            l->has_missed = true;
        }
        if (is_root && l->record.is_ephemeral) {
            subtree_warn(s, l->record.znode.path, "is ephemeral");
            return CLI_FAILED;
        }
    }
    if (!s->record && l->has_missed && !l->may_be_missing) {
        return check_root(l);
    }
    return CLI_OK;
}

static void close_live(struct subtree *s)
{
    struct live_subtree *l = (struct live_subtree *)s;
    if (l->current) {
        pending_free(l, l->current);
    }
    while (l->first) {
        struct pending *p = l->first;
        l->first = p->next;
        pending_free(l, p);
    }
    buf_fini(&l->acl.raw);
    free(l);
}

struct subtree *subtree_open_live(struct subtree_job *job, const char *root, bool may_be_missing)
{
    struct live_subtree *l = xcalloc(1, sizeof(*l));
    l->base = (struct subtree){ job, root, .read = read_record, .close = close_live };
    l->client = &job->cli->client;
    l->may_be_missing = may_be_missing;
    l->first = pending_new(xstrdup(root), NULL);
    return &l->base;
}
