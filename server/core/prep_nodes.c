/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/prep_parts.h"

#include <inttypes.h>
#include <string.h>

#include "common/assert.h"
#include "server/core/write_ops.h"
#include "server/tree/containers.h"
#include "common/proto/path.h"
#include "server/tree/quota.h"

/* ---- the pending tree -------------------------------------------------------------------------------- */

void prep_get_node(struct prep_ctx *c, struct slice path, struct node_view *out)
{
    overlay_get(&c->p->overlay, c->p->tree, path, out);
}

/* Replaces before by after at path and moves the digest along. */
static void put_node(struct prep_ctx *c, struct slice path, const struct node_view *before,
                     const struct node_view *after)
{
    if (!path_is_below(path, "/zookeeper")) {
        if (before->exists) {
            c->p->digest -= znode_digest(before->body_crc, &before->stat);
        }
        if (after->exists) {
            c->p->digest += znode_digest(after->body_crc, &after->stat);
        }
    }
    overlay_put(&c->p->overlay, c->zxid, path, after);
}

static bool may(const struct prep_ctx *c, const struct node_view *n, int32_t perm)
{
    return acl_permits(c->p->acl_rules, n->acl, perm, c->req->ids);
}

static bool is_within_quota(const struct prep_ctx *c, struct slice path, int64_t count,
                            int64_t bytes)
{
    return !c->p->enforce_quota ||
           quota_allows(c->p->tree, path, (struct quota_usage){ count, bytes });
}

static bool has_nul(struct slice s)
{
    return s.len > 0 && memchr(s.data, '\0', (size_t)s.len) != NULL;
}

/* ---- create -------------------------------------------------------------------------------------------- */

/* "%010d" of the parent's counter behind the requested path. */
static struct slice append_sequence(struct prep_ctx *c, struct slice path, int32_t counter)
{
    struct buf *b = &c->p->path_scratch;
    buf_reset(b);
    buf_append(b, path.data, slice_size(path));
    buf_printf(b, "%010" PRId32, counter);
    return (struct slice){ b->data, (int32_t)b->len };
}

/* Inside a multi the flags say what is made, whichever opcode the op has; OP_ERROR: flags for a TTL without
 * one. */
static int32_t create_type_in_multi(int32_t type, struct create_ttl_request *r)
{
    if (r->flags == CREATE_TTL || r->flags == CREATE_TTL_SEQUENTIAL) {
        return type == OP_CREATE_TTL ? type : OP_ERROR;
    }
    r->ttl_ms = -1;
    if (r->flags == CREATE_CONTAINER) {
        return OP_CREATE_CONTAINER;
    }
    return type == OP_CREATE2 ? type : OP_CREATE;
}

/* CreateMode.fromFlag, and whether the TTL goes with it. The kind that is stored follows the opcode, not the
 * flags (client-protocol 4); a TTL node without a TTL, which Apache's leader takes, no applier can make. */
static enum zk_err check_create_flags(const struct prep_ctx *c, int32_t type,
                                      const struct create_ttl_request *r)
{
    if (r->flags < CREATE_PERSISTENT || r->flags > CREATE_TTL_SEQUENTIAL) {
        return ZK_BAD_ARGUMENTS;
    }
    bool is_ttl = r->flags == CREATE_TTL || r->flags == CREATE_TTL_SEQUENTIAL;
    if (is_ttl && !c->p->tree->extended_types) {
        return ZK_UNIMPLEMENTED;
    }
    bool has_ttl = r->ttl_ms > 0 && r->ttl_ms <= TTL_MS_MAX;
    if (type == OP_CREATE_TTL || is_ttl) {
        return is_ttl && has_ttl && type == OP_CREATE_TTL ? ZK_OK : ZK_BAD_ARGUMENTS;
    }
    return ZK_OK;
}

static bool is_sequential(int32_t flags)
{
    return flags == CREATE_SEQUENTIAL || flags == CREATE_EPHEMERAL_SEQUENTIAL ||
           flags == CREATE_TTL_SEQUENTIAL;
}

/* A node that is about to be made. */
struct new_node {
    struct slice path;
    struct slice data;
    struct vec acl;
    int32_t parent_cversion;
    int64_t ephemeral_owner; /* as it is stored */
};

static void put_created(struct prep_ctx *c, struct slice parent_path,
                        const struct node_view *parent, const struct new_node *n)
{
    struct node_view new_parent = *parent;
    new_parent.stat.cversion = n->parent_cversion;
    new_parent.stat.pzxid = c->zxid;
    new_parent.num_children++;
    put_node(c, parent_path, parent, &new_parent);
    struct node_view nothing = { .exists = false };
    struct node_view node = {
        .exists = true,
        .stat = {
            .czxid = c->zxid,
            .mzxid = c->zxid,
            .pzxid = c->zxid,
            .ctime_ms = c->req->time_ms,
            .mtime_ms = c->req->time_ms,
            .ephemeral_owner = n->ephemeral_owner,
        },
        .data_len = n->data.len,
        .body_crc = znode_body_crc(n->path, n->data),
        .acl = n->acl,
    };
    if (slice_eq(n->acl.raw, parent->acl.raw)) { /* as it usually is: saves a copy */
        node.acl = parent->acl;
        node.acl_list = parent->acl_list;
    }
    put_node(c, n->path, &nothing, &node);
}

static int64_t stored_owner(const struct prep_ctx *c, int32_t type,
                            const struct create_ttl_request *r)
{
    if (type == OP_CREATE_CONTAINER) {
        return EPHEMERAL_OWNER_CONTAINER;
    }
    if (type == OP_CREATE_TTL) {
        return ephemeral_owner_of_ttl(r->ttl_ms);
    }
    return create_flags_are_ephemeral(r->flags) ? c->req->session_id : 0;
}

static void fill_create_txn(int32_t type, const struct new_node *n, int64_t ttl_ms,
                            union txn_body *out)
{
    if (type == OP_CREATE_CONTAINER) {
        out->container =
            (struct create_container_txn){ n->path, n->data, n->acl, n->parent_cversion };
    } else if (type == OP_CREATE_TTL) {
        out->ttl = (struct create_ttl_txn){ n->path, n->data, n->acl, n->parent_cversion, ttl_ms };
    } else {
        out->create = (struct create_txn){ n->path, n->data, n->acl, n->ephemeral_owner != 0,
                                           n->parent_cversion };
    }
}

/* The ACL of the request in stored form, in scratch memory that lives until the next call. */
static enum zk_err fix_up_acl(struct prep_ctx *c, struct vec acl, struct vec *out)
{
    struct buf *b = &c->p->acl_scratch;
    buf_reset(b);
    enum zk_err err = acl_fix_up(acl, c->req->ids, c->p->acl_schemes, c->p->entry_bytes_max, b);
    if (err == ZK_OK) {
        struct wire w;
        wire_init(&w, b->data, b->len);
        int32_t count = wire_int(&w);
        *out = (struct vec){ count, { w.at, (int32_t)wire_left(&w) } };
    }
    return err;
}

/* Under the literal parent, which must exist; path has its sequence number already. */
static enum zk_err check_new_node(const struct prep_ctx *c, struct slice path,
                                  const struct node_view *parent)
{
    if (!path_is_valid(path)) {
        return ZK_BAD_ARGUMENTS;
    }
    struct node_view node;
    overlay_get(&c->p->overlay, c->p->tree, path, &node);
    if (node.exists) {
        return ZK_NODE_EXISTS;
    }
    if (znode_kind(parent->stat.ephemeral_owner) == ZNODE_EPHEMERAL) {
        return ZK_NO_CHILDREN_FOR_EPHEMERALS;
    }
    return ZK_OK;
}

enum zk_err prep_create(struct prep_ctx *c, int32_t *type, struct wire *w, union txn_body *out)
{
    struct create_ttl_request r;
    if (!create_op_decode(*type, w, &r)) {
        return ZK_MARSHALLING_ERROR;
    }
    if (c->req->type == OP_MULTI) {
        *type = create_type_in_multi(*type, &r);
        if (*type == OP_ERROR) {
            return ZK_MARSHALLING_ERROR;
        }
    }
    enum zk_err err = check_create_flags(c, *type, &r);
    if (err != ZK_OK) {
        return err;
    }
    struct slice parent_path;
    struct slice name;
    if (slice_is_null(r.path)) {
        return ZK_MARSHALLING_ERROR;
    }
    if (has_nul(r.path) || !path_split(r.path, &parent_path, &name)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (create_flags_are_ephemeral(r.flags) && !session_find(c->p->sessions, c->req->session_id)) {
        return ZK_SESSION_EXPIRED; /* a local one may own nothing */
    }
    struct new_node n = { .data = r.data, .ephemeral_owner = stored_owner(c, *type, &r) };
    err = fix_up_acl(c, r.acl, &n.acl);
    if (err != ZK_OK) {
        return err;
    }
    struct node_view parent;
    prep_get_node(c, parent_path, &parent);
    if (!parent.exists) {
        return ZK_NO_NODE;
    }
    if (!may(c, &parent, PERM_CREATE)) {
        return ZK_NO_AUTH;
    }
    n.path = is_sequential(r.flags) ? append_sequence(c, r.path, parent.stat.cversion) : r.path;
    err = check_new_node(c, n.path, &parent);
    if (err != ZK_OK) {
        return err;
    }
    if (!is_within_quota(c, n.path, 1, (int64_t)slice_size(r.data))) {
        return ZK_QUOTA_EXCEEDED;
    }
    n.parent_cversion = (int32_t)((uint32_t)parent.stat.cversion + 1);
    put_created(c, parent_path, &parent, &n);
    fill_create_txn(*type, &n, r.ttl_ms, out);
    return ZK_OK;
}

/* ---- delete, setData, setACL, check ---------------------------------------------------------------------- */

void prep_put_deleted(struct prep_ctx *c, struct slice path, const struct node_view *node)
{
    struct slice parent_path;
    struct slice name;
    bool has_parent = path_split(path, &parent_path, &name);
    zk_assert(has_parent);
    struct node_view parent;
    prep_get_node(c, parent_path, &parent);
    zk_assert(parent.exists);
    struct node_view nothing = { .exists = false };
    put_node(c, path, node, &nothing);
    struct node_view new_parent = parent;
    if (c->zxid > new_parent.stat.pzxid) {
        new_parent.stat.pzxid = c->zxid;
    }
    new_parent.num_children--;
    put_node(c, parent_path, &parent, &new_parent);
}

static bool is_system_node(struct slice path)
{
    return slice_eq_str(path, "/") || slice_eq_str(path, "/zookeeper") ||
           slice_eq_str(path, "/zookeeper/quota") || slice_eq_str(path, "/zookeeper/config");
}

enum zk_err prep_delete(struct prep_ctx *c, struct wire *w, union txn_body *out)
{
    struct delete_request r;
    if (!delete_request_decode(w, &r) || slice_is_null(r.path)) {
        return ZK_MARSHALLING_ERROR;
    }
    struct slice parent_path;
    struct slice name;
    if (has_nul(r.path) || is_system_node(r.path) || !path_split(r.path, &parent_path, &name)) {
        return ZK_BAD_ARGUMENTS;
    }
    struct node_view parent;
    struct node_view node;
    prep_get_node(c, parent_path, &parent);
    if (!parent.exists) {
        return ZK_NO_NODE;
    }
    if (!may(c, &parent, PERM_DELETE)) {
        return ZK_NO_AUTH;
    }
    prep_get_node(c, r.path, &node);
    if (!node.exists) {
        return ZK_NO_NODE;
    }
    if (r.version != -1 && r.version != node.stat.version) {
        return ZK_BAD_VERSION;
    }
    if (node.num_children > 0) {
        return ZK_NOT_EMPTY;
    }
    prep_put_deleted(c, r.path, &node);
    out->delete.path = r.path;
    return ZK_OK;
}

/* The leader to itself: the body is the path. Nothing that a client has written or filled meanwhile goes. */
enum zk_err prep_delete_container(struct prep_ctx *c, union txn_body *out)
{
    struct node_view node;
    if (c->req->session_id != 0 || c->req->from_sid != 0) {
        return ZK_UNIMPLEMENTED;
    }
    prep_get_node(c, c->req->body, &node);
    if (!node.exists) {
        return ZK_NO_NODE;
    }
    if (node.num_children > 0) {
        return ZK_NOT_EMPTY;
    }
    const struct container_rule rule = { c->p->never_used_ms_max, c->p->tree->extended_types };
    if (!container_is_over(&node.stat, 0, c->req->time_ms, &rule)) {
        return ZK_BAD_VERSION;
    }
    prep_put_deleted(c, c->req->body, &node);
    out->delete.path = c->req->body;
    return ZK_OK;
}

enum zk_err prep_get_permitted(struct prep_ctx *c, struct slice path, int32_t perm,
                               struct node_view *node)
{
    if (!path_is_valid(path)) {
        return ZK_BAD_ARGUMENTS;
    }
    prep_get_node(c, path, node);
    if (!node->exists) {
        return ZK_NO_NODE;
    }
    return may(c, node, perm) ? ZK_OK : ZK_NO_AUTH;
}

/* Gives the version that follows the current one, if that is wanted. It wraps as Java's int does, and leaves -1 out, which
 * matches any version. */
static enum zk_err check_version(int32_t wanted, int32_t current, int32_t *next)
{
    if (wanted != -1 && wanted != current) {
        return ZK_BAD_VERSION;
    }
    *next = current == -2 ? 0 : (int32_t)((uint32_t)current + 1);
    return ZK_OK;
}

enum zk_err prep_set_data(struct prep_ctx *c, struct wire *w, union txn_body *out)
{
    struct set_data_request r;
    if (!set_data_request_decode(w, &r)) {
        return ZK_MARSHALLING_ERROR;
    }
    struct node_view node = { .exists = false };
    struct set_data_txn txn = { .path = r.path, .data = r.data };
    enum zk_err err = prep_get_permitted(c, r.path, PERM_WRITE, &node);
    int64_t old_bytes = node.data_len > 0 ? node.data_len : 0;
    if (err == ZK_OK && !is_within_quota(c, r.path, 0, (int64_t)slice_size(r.data) - old_bytes)) {
        err = ZK_QUOTA_EXCEEDED;
    }
    if (err == ZK_OK) {
        err = check_version(r.version, node.stat.version, &txn.version);
    }
    if (err != ZK_OK) {
        return err;
    }
    struct node_view after = node;
    after.stat.version = txn.version;
    after.stat.mzxid = c->zxid;
    after.stat.mtime_ms = c->req->time_ms;
    after.data_len = r.data.len;
    after.body_crc = znode_body_crc(path_normal(r.path), r.data);
    put_node(c, r.path, &node, &after);
    out->set_data = txn;
    return ZK_OK;
}

enum zk_err prep_set_acl(struct prep_ctx *c, struct wire *w, union txn_body *out)
{
    struct set_acl_request r;
    if (!set_acl_request_decode(w, &r)) {
        return ZK_MARSHALLING_ERROR;
    }
    if (!path_is_valid(r.path)) {
        return ZK_BAD_ARGUMENTS;
    }
    struct node_view node;
    struct set_acl_txn txn = { .path = r.path };
    enum zk_err err = fix_up_acl(c, r.acl, &txn.acl);
    if (err == ZK_OK) {
        err = prep_get_permitted(c, r.path, PERM_ADMIN, &node);
    }
    if (err == ZK_OK) {
        err = check_version(r.version, node.stat.aversion, &txn.version);
    }
    if (err != ZK_OK) {
        return err;
    }
    struct node_view after = node;
    after.stat.aversion = txn.version;
    after.acl = txn.acl;
    after.acl_list = NULL;
    put_node(c, r.path, &node, &after);
    out->set_acl = txn;
    return ZK_OK;
}

enum zk_err prep_check(struct prep_ctx *c, struct wire *w, union txn_body *out)
{
    struct check_request r;
    if (!check_request_decode(w, &r)) {
        return ZK_MARSHALLING_ERROR;
    }
    struct node_view node;
    struct check_txn txn = { .path = r.path };
    enum zk_err err = prep_get_permitted(c, r.path, PERM_READ, &node);
    if (err == ZK_OK) {
        err = check_version(r.version, node.stat.version, &txn.version);
    }
    if (err == ZK_OK) {
        out->check = txn;
    }
    return err;
}
