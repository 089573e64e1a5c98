/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/audit.h"

#include <inttypes.h>

#include "common/proto/acl_reader.h"
#include "common/words_escape.h"
#include "server/core/write_ops.h"

/* One line to be. What is NULL is left out. */
struct audit_event {
    const char *operation;
    struct slice path;
    const char *node_type;
    struct vec acl; /* VEC_NULL: none */
    bool has_failed;
};

static bool is_kept(int32_t c)
{
    return c < 0 || (c >= ' ' && c != 0x7f);
}

static void print_bytes(struct slice text, struct buf *out)
{
    words_escape_unless(out, text.data, slice_size(text), is_kept);
}

/* ---- who ------------------------------------------------------------------------------------- */

/* The name alone: what stands behind it in an id of the scheme digest is made of the password. */
static struct slice user_of(const struct id *id)
{
    struct slice name = id->id;
    for (int32_t i = 0; slice_eq_str(id->scheme, "digest") && i < name.len; i++) {
        if (name.data[i] == ':') {
            name.len = i;
        }
    }
    return name;
}

/* Those with addresses for an id, or all others. */
static void print_users(const struct client *c, bool wants_ip, const char **comma, struct buf *out)
{
    struct vec ids = client_ids(c);
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        if (slice_eq_str(id.scheme, "ip") == wants_ip) {
            buf_append_str(out, *comma);
            print_bytes(user_of(&id), out);
            *comma = ",";
        }
    }
}

static void print_client(const struct client *c, const char *ip, struct buf *out)
{
    const char *comma = "";
    buf_printf(out, "session=0x%" PRIx64 "\tuser=", c->session_id);
    print_users(c, false, &comma, out);
    print_users(c, true, &comma, out);
    buf_printf(out, "\tip=%s\t", ip);
}

/* ---- what ------------------------------------------------------------------------------------ */

static void print_acl(struct vec acl, struct buf *out)
{
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        buf_append_str(out, i > 0 ? "," : "");
        print_bytes(entry.scheme, out);
        buf_append_str(out, ":");
        print_bytes(entry.id, out);
        buf_append_str(out, ":");
        char perms[ACL_PERMS_BYTES];
        buf_append_str(out, acl_perms_format(entry.perms, perms));
    }
}

static void print_event(const struct client *c, const char *ip, int64_t zxid,
                        const struct audit_event *e, struct buf *out)
{
    print_client(c, ip, out);
    buf_printf(out, "operation=%s", e->operation);
    if (!slice_is_null(e->path)) {
        buf_append_str(out, "\tznode=");
        print_bytes(e->path, out);
    }
    if (e->node_type) {
        buf_printf(out, "\tznode_type=%s", e->node_type);
    }
    if (e->acl.count >= 0) {
        buf_append_str(out, "\tacl=");
        print_acl(e->acl, out);
    }
    buf_printf(out, "\tresult=%s\tzxid=0x%" PRIx64 "\n", e->has_failed ? "failure" : "success",
               (uint64_t)zxid);
}

static const char *node_type(int32_t flags)
{
    static const char *const names[] = { "persistent",
                                         "ephemeral",
                                         "persistent_sequential",
                                         "ephemeral_sequential",
                                         "container",
                                         "persistent_with_ttl",
                                         "persistent_sequential_with_ttl" };
    bool is_known = flags >= 0 && (size_t)flags < sizeof(names) / sizeof(names[0]);
    return is_known ? names[flags] : "unknown";
}

/* Reads one op. False: it changes nothing, or cannot be read. */
static bool event_of(int32_t type, struct wire *w, struct audit_event *e)
{
    struct create_ttl_request create;
    struct set_acl_request set_acl;
    *e = (struct audit_event){ .path = SLICE_NULL, .acl = VEC_NULL };
    switch (type) {
    case OP_CREATE:
    case OP_CREATE2:
    case OP_CREATE_CONTAINER:
    case OP_CREATE_TTL:
        e->operation = "create";
        if (!create_op_decode(type, w, &create)) {
            return false;
        }
        e->path = create.path;
        e->node_type = node_type(create.flags);
        return true;
    case OP_DELETE: {
        struct delete_request request;
        e->operation = "delete";
        bool ok = delete_request_decode(w, &request);
        e->path = request.path;
        return ok;
    }
    case OP_SET_DATA: {
        struct set_data_request request;
        e->operation = "setData";
        bool ok = set_data_request_decode(w, &request);
        e->path = request.path;
        return ok;
    }
    case OP_SET_ACL:
        e->operation = "setAcl";
        if (!set_acl_request_decode(w, &set_acl)) {
            return false;
        }
        e->path = set_acl.path;
        e->acl = set_acl.acl;
        return true;
    case OP_RECONFIG:
        e->operation = "reconfig";
        return true;
    default:
        return false;
    }
}

/* A sequential node has another path than was asked for. */
static void take_result(struct audit_event *e, const struct txn_result *result)
{
    e->has_failed = result->err != ZK_OK;
    if (!e->has_failed && e->node_type) {
        e->path = result->path;
    }
}

static bool has_failed(const struct apply_result *result)
{
    enum zk_err err = result->top.err;
    for (int32_t i = 0; i < result->sub_count && err == ZK_OK; i++) {
        err = result->subs[i].err;
    }
    return err != ZK_OK;
}

static void print_multi(const struct client *c, const char *ip, struct slice body,
                        const struct apply_result *result, int64_t zxid, struct buf *out)
{
    struct audit_event e = {
        .operation = "multiOperation", .path = SLICE_NULL, .acl = VEC_NULL, .has_failed = true
    };
    if (has_failed(result)) {
        print_event(c, ip, zxid, &e, out);
        return;
    }
    struct wire w;
    struct multi_header h;
    wire_init(&w, body.data, slice_size(body));
    for (int32_t i = 0; i < result->sub_count && multi_header_decode(&w, &h) && !h.done; i++) {
        struct wire op = w;
        if (event_of(h.type, &op, &e)) {
            take_result(&e, &result->subs[i]);
            print_event(c, ip, zxid, &e, out);
        }
        multi_op_skip(h.type, &w);
    }
}

void audit_print_request(const struct client *c, const char *ip, int32_t type, struct slice body,
                         const struct apply_result *result, int64_t zxid, struct buf *out)
{
    struct audit_event e;
    struct wire w;
    if (type == OP_MULTI) {
        print_multi(c, ip, body, result, zxid, out);
        return;
    }
    wire_init(&w, body.data, slice_size(body));
    if (event_of(type, &w, &e)) {
        take_result(&e, &result->top);
        print_event(c, ip, zxid, &e, out);
    }
}

void audit_print_ephemeral(int64_t session_id, int64_t zxid, const char *user, struct slice path,
                           struct buf *out)
{
    buf_printf(out,
               "session=0x%" PRIx64 "\tuser=%s\t"
               "operation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=",
               session_id, user);
    print_bytes(path, out);
    buf_printf(out, "\tresult=success\tzxid=0x%" PRIx64 "\n", (uint64_t)zxid);
}

void audit_print_server(const char *operation, const char *result, const char *user,
                        struct buf *out)
{
    buf_printf(out, "user=%s\toperation=%s\tresult=%s\n", user, operation, result);
}
