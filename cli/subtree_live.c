/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a subtree from the ZooKeeper servers as a stream of znode records (struct subtree). */
#include <stdlib.h>

#include "cli/export_acl.h"
#include "cli/subtree.h"
#include "cli/tree_walk.h"
#include "common/xalloc.h"

struct live_subtree {
    struct subtree base;
    struct client *client;
    bool may_be_missing;
    bool has_missed; /* a znode was deleted between being listed and being read */
    struct tree_walk *walk;
    size_t count; /* the number of znodes visited so far */
    struct export_record record;
    struct acl_builder acl;
};

static void fill_record(struct live_subtree *l, const struct walk_znode *z)
{
    const struct ACL_vector *acl = &z->acl->acl;
    const struct Stat *stat = &z->data->stat;
    const struct Stat *listed = z->children ? &z->children->stat : stat;
    acl_builder_reset(&l->acl);
    for (int32_t i = 0; i < acl->count; i++) {
        acl_builder_add(&l->acl,
                        (struct acl){ acl->data[i].perms, slice_of_str(acl->data[i].id.scheme),
                                      slice_of_str(acl->data[i].id.id) });
    }
    l->record.znode.data = (struct slice){ (const uint8_t *)z->data->data, z->data->data_len };
    l->record.znode.acl = acl_builder_vec(&l->acl);
    l->record.znode.sequence = export_sequence(listed->cversion, listed->numChildren);
    l->record.version = stat->version;
    l->record.aversion = stat->aversion;
}

/* Returns true if z is ephemeral. z is a znode whose data the session may not read, so this
 * function requests only its Stat. Newer servers deny that request too, and the function then
 * returns false. */
static bool is_unreadable_ephemeral(struct live_subtree *l, const struct walk_znode *z)
{
    struct answer *a = client_exists(l->client, z->path, false);
    bool is_ephemeral = client_wait(l->client, a, 0) == ZOK && a->stat.ephemeralOwner != 0;
    answer_free(a);
    return is_ephemeral;
}

static void make_record(struct live_subtree *l, const struct walk_znode *z)
{
    int rc = z->rc;
    struct slice path = slice_of_str(z->path);
    l->record = (struct export_record){
        .znode.path = export_relative_path(slice_of_str(l->base.root), path),
        .is_ephemeral = rc == ZOK ? z->acl->stat.ephemeralOwner != 0
                                  : rc == ZNOAUTH && is_unreadable_ephemeral(l, z),
    };
    l->record.is_unreadable = rc == ZNOAUTH && !l->record.is_ephemeral;
    if (rc == ZOK && z->data) {
        fill_record(l, z);
    }
}

/* Checks that the root of the subtree still exists. If the subtree was deleted while it was being
 * read, the records cover only an arbitrary part of it. */
static enum cli_status check_root(struct live_subtree *l)
{
    struct answer *a = client_exists(l->client, l->base.root, false);
    int rc = client_wait(l->client, a, 0);
    answer_free(a);
    return rc == ZOK ? CLI_OK : subtree_job_refuse(l->base.job, rc, l->base.root);
}

/* Reads the next znode into s->record. An unreadable root is an error. Any other znode is skipped
 * if it has been deleted since its parent was listed. */
static enum cli_status read_record(struct subtree *s)
{
    struct live_subtree *l = (struct live_subtree *)s;
    const struct walk_znode *z;
    for (s->record = NULL; !s->record && (z = tree_walk_next(l->walk)) != NULL;) {
        bool is_root = l->count++ == 0;
        int rc = z->rc;
        make_record(l, z);
        if (rc == ZOK || (rc == ZNOAUTH && !is_root)) {
            s->record = &l->record;
        } else if (rc != ZNONODE || (is_root && !l->may_be_missing)) {
            return subtree_job_refuse(s->job, rc, z->path);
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
    tree_walk_close(l->walk);
    buf_fini(&l->acl.raw);
    free(l);
}

struct subtree *subtree_open_live(struct subtree_job *job, const char *root, bool may_be_missing)
{
    struct live_subtree *l = xcalloc(1, sizeof(*l));
    l->base = (struct subtree){ job, root, .read = read_record, .close = close_live };
    l->client = &job->cli->client;
    l->may_be_missing = may_be_missing;
    l->walk = tree_walk_open(l->client, root, WALK_CONTENTS);
    return &l->base;
}
