/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the operations of an import for temporary storage, and sends them as
 * ZooKeeper requests. */
#include <stdlib.h>

#include "cli/import.h"
#include "common/xalloc.h"

void import_op_encode(struct buf *out, const struct import_op *op)
{
    put_int(out, (int32_t)op->kind);
    put_slice(out, op->path);
    put_byte(out, 0);
    put_slice(out, op->data);
    put_int(out, op->acl.count);
    put_slice(out, op->acl.raw);
    put_int(out, op->number);
}

struct import_op import_op_decode(struct wire *w)
{
    struct import_op op = { .kind = (enum import_kind)wire_int(w) };
    op.path = wire_slice(w);
    wire_byte(w);
    op.data = wire_slice(w);
    op.acl.count = wire_int(w);
    op.acl.raw = wire_slice(w);
    op.number = wire_int(w);
    return op;
}

static char *copy_string(struct slice s)
{
    return xstrndup((const char *)s.data, slice_size(s));
}

/* Converts an ACL to libzookeeper's type. The caller frees the result with
 * deallocate_ACL_vector. */
static struct ACL_vector to_acl_vector(struct vec acl)
{
    struct ACL_vector list = { acl.count, xcalloc((size_t)acl.count + 1, sizeof(struct ACL)) };
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        list.data[i] =
            (struct ACL){ entry.perms, { copy_string(entry.scheme), copy_string(entry.id) } };
    }
    return list;
}

/* Sends one operation as a plain request. This avoids the overhead of a multi, so that even the
 * largest possible value fits. */
static struct answer *send_one(struct client *c, const struct import_op *op)
{
    const char *path = (const char *)op->path.data;
    const char *data = (const char *)op->data.data;
    struct ACL_vector acl = to_acl_vector(op->acl);
    struct answer *a = op->kind == IMPORT_CREATE
                           ? client_create(c, path, data, op->data.len, &acl, ZOO_PERSISTENT, 0)
                       : op->kind == IMPORT_DELETE ? client_delete(c, path, op->number)
                       : op->kind == IMPORT_SET_ACL
                           ? client_set_acl(c, path, op->number, &acl)
                           : client_set(c, path, data, op->data.len, op->number);
    deallocate_ACL_vector(&acl);
    return a;
}

static void init_zoo_op(zoo_op_t *out, struct ACL_vector *acl, const struct import_op *op)
{
    const char *path = (const char *)op->path.data;
    const char *data = (const char *)op->data.data;
    if (op->kind == IMPORT_CREATE) {
        *acl = to_acl_vector(op->acl);
        zoo_create_op_init(out, path, data, op->data.len, acl, ZOO_PERSISTENT, NULL, 0);
    } else if (op->kind == IMPORT_SET) {
        zoo_set_op_init(out, path, data, op->data.len, op->number, NULL);
    } else if (op->kind == IMPORT_DELETE) {
        zoo_delete_op_init(out, path, op->number);
    } else {
        zoo_check_op_init(out, path, op->number);
    }
}

struct answer *import_send(struct client *c, const struct buf *ops, int32_t count)
{
    struct wire w;
    wire_init(&w, ops->data, ops->len);
    if (count == 1) {
        struct import_op op = import_op_decode(&w);
        return send_one(c, &op);
    }
    zoo_op_t *multi = xcalloc((size_t)count, sizeof(*multi));
    struct ACL_vector *acls = xcalloc((size_t)count, sizeof(*acls));
    for (int32_t i = 0; i < count; i++) {
        struct import_op op = import_op_decode(&w);
        init_zoo_op(&multi[i], &acls[i], &op);
    }
    struct answer *a = client_multi(c, multi, count);
    for (int32_t i = 0; i < count; i++) {
        deallocate_ACL_vector(&acls[i]);
    }
    free(acls);
    free(multi);
    return a;
}

int32_t import_failed_index(const struct answer *a, int32_t count)
{
    for (int32_t i = 0; a->has_arrived && a->results && i < count; i++) {
        if (a->results[i].err == a->rc) {
            return i;
        }
    }
    return 0;
}
