/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/subtree_copy.h"

#include <stdlib.h>

#include "common/proto/export.h"
#include "common/proto/quota_text.h"
#include "common/xalloc.h"

void subtree_copy_free(struct subtree_copy *copy)
{
    if (copy) {
        buf_fini(&copy->records);
        free(copy);
    }
}

/* Returns the znode that follows n and all its descendants in a pre-order walk of the subtree at
 * root. Returns NULL at the end of the subtree. */
static const struct znode *skip_subtree(const struct znode *n, const struct znode *root)
{
    while (n != root && !n->next_sibling) {
        n = n->parent;
    }
    return n == root ? NULL : n->next_sibling;
}

static bool has_quota(const struct data_tree *tree, struct slice path, struct acl_rules rules,
                      struct vec ids)
{
    char *limits_path = xasprintf("%s%.*s/%s", QUOTA_ROOT, (int)path.len, (const char *)path.data,
                                  QUOTA_LIMITS_NAME);
    const struct znode *limits = data_tree_find(tree, slice_of_str(limits_path));
    free(limits_path);
    return limits && acl_permits(rules, data_tree_acl(tree, limits), PERM_READ, ids);
}

/* Adds the znode n to the copy, unless it is a readable ephemeral znode. Returns true if the
 * children of n should be copied too. */
static bool copy_znode(struct subtree_copy *copy, const struct data_tree *tree,
                       const struct znode *n, struct slice path, struct acl_rules rules,
                       struct vec ids)
{
    struct vec acl = data_tree_acl(tree, n);
    struct znode_stat stat = data_tree_stat(tree, n);
    bool is_readable = acl_permits(rules, acl, PERM_READ, ids);
    if (is_readable && stat.ephemeral_owner != 0) {
        copy->ephemeral_count++;
        return false;
    }
    copy->record_count++;
    copy->unreadable_count += !is_readable;
    put_slice(&copy->records, path);
    put_bool(&copy->records, is_readable);
    if (is_readable) {
        copy->quota_count += path.len > 1 && has_quota(tree, path, rules, ids);
        put_slice(&copy->records, znode_data(n));
        acl_put_visible(&copy->records, rules, acl, ids);
        put_int(&copy->records, export_sequence(stat.cversion, stat.num_children));
    }
    return is_readable;
}

void subtree_copy_take(struct subtree_copy *copy, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids)
{
    const struct znode *system = data_tree_find(tree, slice_of_str(EXPORT_SYSTEM_PATH));
    const struct znode *pins = data_tree_find(tree, slice_of_str(PIN_ROOT));
    struct buf path = BUF_EMPTY;
    size_t bytes = 0;
    int32_t count = 0;
    const struct znode *n = root;
    while (n) {
        if ((n == system || n == pins) && n != root) {
            n = skip_subtree(n, root);
            continue;
        }
        buf_reset(&path);
        znode_append_path(n, &path);
        /* A znode that the client may not read still counts towards the size limits of the copy,
         * because it takes time to process. The size of that znode's data is not counted, so that
         * the limit does not reveal it. */
        struct vec acl = data_tree_acl(tree, n);
        bytes += path.len + slice_size(acl.raw);
        bytes += acl_permits(rules, acl, PERM_READ, ids) ? slice_size(znode_data(n)) : 0;
        if (++count > SUBTREE_COPY_ZNODES_MAX || bytes > SUBTREE_COPY_BYTES_MAX) {
            copy->is_too_large = true;
            break;
        }
        bool descends =
            copy_znode(copy, tree, n, (struct slice){ path.data, (int32_t)path.len }, rules, ids);
        n = descends && n->first_child ? n->first_child : skip_subtree(n, root);
    }
    buf_fini(&path);
    copy->is_taken = true;
}

struct record {
    struct export_znode znode;
    bool is_readable;
};

static void skip_acl(struct wire *w)
{
    struct acl entry;
    acl_decode(w, &entry);
}

static void decode_record(struct wire *w, struct slice root, struct record *out)
{
    out->znode.path = export_relative_path(root, wire_slice(w));
    out->is_readable = wire_bool(w);
    if (out->is_readable) {
        out->znode.data = wire_slice(w);
        out->znode.acl = wire_vec(w, skip_acl);
        out->znode.sequence = wire_int(w);
    }
}

static int compare_records(const void *a, const void *b)
{
    const struct record *x = a;
    const struct record *y = b;
    return export_compare_paths(x->znode.path, y->znode.path);
}

int32_t subtree_copy_print(const struct subtree_copy *copy, struct slice root, struct buf *out)
{
    size_t count = (size_t)copy->record_count;
    struct record *records = xcalloc(count, sizeof(*records));
    struct wire w;
    wire_init(&w, copy->records.data, copy->records.len);
    for (size_t i = 0; i < count; i++) {
        decode_record(&w, root, &records[i]);
    }
    qsort(records, count, sizeof(*records), compare_records);
    int32_t inexact_count = 0;
    export_put_header(out);
    for (size_t i = 0; i < count; i++) {
        if (records[i].is_readable) {
            inexact_count += !export_put_znode(out, &records[i].znode);
        } else {
            export_put_unreadable(out, records[i].znode.path);
        }
    }
    export_put_end(out);
    free(records);
    return inexact_count;
}
