/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, searches and exports znodes for the status page, with the access checks that apply to a client. */
#include "server/runtime/admin/admin_internal.h"

#include <string.h>

#include "common/xalloc.h"
#include "server/admin/znode_view.h"
#include "common/proto/path.h"

/* Returns true if every client needs a certificate, but a visitor of the admin port does not. */
static bool bypasses_certificates(const struct admin *admin)
{
    const struct config *cfg = admin->rt->cfg;
    return client_port_number(&admin->rt->port, CLIENT_ENTRANCE_PLAIN) < 0 &&
           cfg->client_tls.client_auth == TLS_CLIENT_AUTH_NEED && !cfg->admin_needs_client_auth;
}

/* Where a login is required, a request needs a password, and a client with only that must be admitted too. */
bool admin_admits(const struct admin *admin, struct vec ids)
{
    /* Any password proves some id, so only one that zoo.cfg names can replace a certificate. */
    if (bypasses_certificates(admin) && admin_check_login(admin, ids, VEC_NULL) != LOGIN_VERIFIED) {
        return false;
    }
    struct wire schemes;
    wire_init(&schemes, admin->rt->enforced_schemes.data, admin->rt->enforced_schemes.len);
    for (int32_t i = 0; i < admin->rt->enforced_scheme_count; i++) {
        struct slice scheme = wire_slice(&schemes);
        if (slice_eq_str(scheme, "digest") || slice_eq_str(scheme, "ip")) {
            return ids.count > 0;
        }
    }
    return admin->rt->enforced_scheme_count == 0;
}

static bool may_read(const struct admin *admin, struct vec ids, const struct znode *n)
{
    return acl_permits(admin->rt->peer->config.acl_rules, data_tree_acl(admin->rt->peer->tree, n),
                       PERM_READ, ids);
}

bool admin_may_list(const struct admin *admin, struct vec ids, struct slice path)
{
    const struct znode *n = NULL;
    while (!n && path.len > 1) {
        const uint8_t *slash = memrchr(path.data, '/', slice_size(path));
        path.len = slash && slash > path.data ? (int32_t)(slash - path.data) : 1;
        n = data_tree_find(admin->rt->peer->tree, path);
    }
    while (n && may_read(admin, ids, n)) {
        n = n->parent;
    }
    return !n;
}

/* The child behind which to go on may be gone by now: then from the beginning. */
static struct znode *first_child_to_show(const struct data_tree *t, const struct znode_view *v,
                                         const struct znode *n)
{
    if (!v->after) {
        return n->first_child;
    }
    char *path = xasprintf("%s/%s", v->path[1] ? v->path : "", v->after);
    struct znode *after = data_tree_find(t, slice_of_str(path));
    free(path);
    return after && after->parent == n ? after->next_sibling : n->first_child;
}

static void copy_children(const struct data_tree *t, struct znode_view *v, const struct znode *n)
{
    const struct znode *child = first_child_to_show(t, v, n);
    for (; child && v->child_count < ZNODE_VIEW_CHILDREN; child = child->next_sibling) {
        put_slice(&v->children, znode_name(child));
        put_int(&v->children, child->num_children);
        v->child_count++;
    }
    v->has_more = child != NULL;
}

static void copy_znode(const struct peer *p, struct znode_view *v, const struct znode *n,
                       struct vec ids)
{
    v->stat = data_tree_stat(p->tree, n);
    v->has_no_data = n->data_len < 0;
    buf_append(&v->data, znode_data(n).data, slice_size(znode_data(n)));
    acl_put_visible(&v->acl, p->config.acl_rules, data_tree_acl(p->tree, n), ids);
    copy_children(p->tree, v, n);
}

bool admin_read_znode(const struct admin *admin, struct znode_view *v)
{
    if (v->subtree && v->subtree->is_taken) {
        return false;
    }
    const struct peer *p = admin->rt->peer;
    struct slice path = slice_of_str(v->path);
    struct buf bytes = BUF_EMPTY;
    struct vec ids = admin_identify(admin, v->user, v->password, &bytes);
    bool is_serving = p->is_serving || p->is_read_only;
    bool is_visible = is_serving && admin_admits(admin, ids) && path_is_valid(path);
    const struct znode *n = is_visible ? data_tree_find(p->tree, path) : NULL;
    bool yields = false;
    v->is_editor = admin_is_editor(admin, ids);
    v->login = admin_check_login(admin, ids, n ? data_tree_acl(p->tree, n) : VEC_NULL);
    if (!admin_admits(admin, ids)) {
        v->err = ZK_SESSION_CLOSED_REQUIRES_AUTH;
    } else if (!n) {
        v->err = ZK_NO_NODE;
    } else if (!may_read(admin, ids, n)) {
        v->err = ZK_NO_AUTH;
    } else if (v->search) {
        yields = znode_search_step(v->search, p->tree, n, p->config.acl_rules, ids);
    } else if (v->subtree) {
        subtree_copy_take(v->subtree, p->tree, n, p->config.acl_rules, ids);
        yields = true;
    } else {
        copy_znode(p, v, n, ids);
    }
    buf_fini(&bytes);
    return yields;
}
