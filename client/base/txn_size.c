/* SPDX-License-Identifier: Apache-2.0 */
#include "client/base/txn_size.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "client/base/ensemble.h"

/* The sizes of the parts of a serialized transaction, as Apache's zookeeper.jute defines them. */
enum {
    INT_BYTES = 4,
    HEADER_BYTES = 32,
    DIGEST_BYTES = 12,     /* since 3.6 */
    ENTRY_BYTES = 12,      /* the permissions and two lengths */
    STEP_HEADER_BYTES = 8, /* a type and a length */
    TTL_BYTES = 8,
    SEQUENCE_BYTES = 10,
    SPARE_BYTES_OF_3_4 = 1024,
};

/* ---- ACLs ------------------------------------------------------------------------------------ */

size_t txn_size_of_entry(const char *scheme, size_t id_len)
{
    return ENTRY_BYTES + strlen(scheme) + id_len;
}

size_t txn_size_of_sent_acl(const struct ACL_vector *acl)
{
    size_t bytes = 0;
    for (int i = 0; i < acl->count; i++) {
        bytes += txn_size_of_entry(acl->data[i].id.scheme, strlen(acl->data[i].id.id));
    }
    return bytes;
}

static bool is_auth(const struct ACL *entry)
{
    return strcmp(entry->id.scheme, "auth") == 0;
}

static bool has_auth(const struct ACL_vector *acl)
{
    for (int i = 0; i < acl->count; i++) {
        if (is_auth(&acl->data[i])) {
            return true;
        }
    }
    return false;
}

static int compare_entries(const void *left, const void *right)
{
    const struct ACL *a = left;
    const struct ACL *b = right;
    if (a->perms != b->perms) {
        return a->perms < b->perms ? -1 : 1;
    }
    int order = strcmp(a->id.scheme, b->id.scheme);
    return order != 0 ? order : strcmp(a->id.id, b->id.id);
}

/* Adds the size of an ACL to *size. A duplicate entry counts only once, because the server removes
 * duplicates before it expands the entries of the scheme "auth". */
static void add_acl(struct txn_size *size, const struct ACL_vector *acl)
{
    size->bytes += INT_BYTES;
    if (acl->count == 0) {
        return;
    }
    size_t count = (size_t)acl->count;
    struct ACL *sorted = xmemdup(acl->data, count * sizeof(*sorted));
    qsort(sorted, count, sizeof(*sorted), compare_entries);
    for (size_t i = 0; i < count; i++) {
        const struct ACL *entry = &sorted[i];
        if (i > 0 && compare_entries(entry - 1, entry) == 0) {
            continue;
        }
        if (is_auth(entry)) {
            size->auth_entries++;
        } else {
            size->bytes += txn_size_of_entry(entry->id.scheme, strlen(entry->id.id));
        }
    }
    free(sorted);
}

/* ---- transactions ---------------------------------------------------------------------------- */

static size_t path_bytes(const char *path, size_t chroot_bytes)
{
    bool is_chroot = chroot_bytes > 0 && strcmp(path, "/") == 0;
    return INT_BYTES + chroot_bytes + (is_chroot ? 0 : strlen(path));
}

/* Returns how many bytes a create transaction needs in addition to its path, data and ACL. */
static size_t mode_bytes(int mode)
{
    if (mode == ZOO_CONTAINER) {
        return INT_BYTES;
    }
    bool has_ttl = mode == ZOO_PERSISTENT_WITH_TTL || mode == ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL;
    bool is_sequential = has_ttl ? mode != ZOO_PERSISTENT_WITH_TTL : (mode & ZOO_SEQUENCE) != 0;
    return INT_BYTES + (has_ttl ? TTL_BYTES : 1U) + (is_sequential ? SEQUENCE_BYTES : 0U);
}

static bool may_grow(const struct zkc_step *step, const struct ACL_vector *new_acl)
{
    return step->type == ZKC_STEP_CREATE && has_auth(step->acl ? step->acl : new_acl);
}

static void add_step(struct txn_size *size, const struct zkc_step *step, size_t chroot_bytes,
                     const struct ACL_vector *new_acl)
{
    size_t data_bytes = INT_BYTES + (step->len > 0 ? (size_t)step->len : 0);
    size->bytes += path_bytes(step->path, step->ignores_chroot ? 0 : chroot_bytes);
    switch (step->type) {
    case ZKC_STEP_CHECK:
        size->bytes += INT_BYTES;
        break;
    case ZKC_STEP_CREATE:
        size->bytes += data_bytes + mode_bytes(step->mode);
        add_acl(size, step->acl ? step->acl : new_acl);
        break;
    case ZKC_STEP_SET:
        size->bytes += data_bytes + INT_BYTES;
        break;
    case ZKC_STEP_DELETE:
        break;
    }
}

struct txn_size txn_size_of_create(const struct zkc_step *create, size_t chroot_bytes,
                                   const struct ACL_vector *new_acl)
{
    struct txn_size size = { 0, 0 };
    if (may_grow(create, new_acl)) {
        add_step(&size, create, chroot_bytes, new_acl);
    }
    return size;
}

struct txn_size txn_size_of_multi(const struct zkc_step *steps, int count, size_t chroot_bytes,
                                  const struct ACL_vector *new_acl)
{
    bool grows = false;
    for (int i = 0; i < count && !grows; i++) {
        grows = may_grow(&steps[i], new_acl);
    }
    struct txn_size size = { grows ? INT_BYTES : 0, 0 };
    for (int i = 0; grows && i < count; i++) {
        size.bytes += STEP_HEADER_BYTES;
        add_step(&size, &steps[i], chroot_bytes, new_acl);
    }
    return size;
}

struct txn_size txn_size_of_set_acl(const char *path, size_t chroot_bytes,
                                    const struct ACL_vector *acl)
{
    struct txn_size size = { 0, 0 };
    if (has_auth(acl)) {
        size.bytes = path_bytes(path, chroot_bytes) + INT_BYTES;
        add_acl(&size, acl);
    }
    return size;
}

size_t txn_size_needed_maxbuffer(struct txn_size size, size_t identity_bytes, bool is_3_4)
{
    size_t bytes = HEADER_BYTES + size.bytes + size.auth_entries * identity_bytes;
    if (is_3_4) {
        return bytes > SPARE_BYTES_OF_3_4 ? bytes - SPARE_BYTES_OF_3_4 : 0;
    }
    return (bytes + DIGEST_BYTES + 1) / 2;
}
