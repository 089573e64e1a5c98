/* SPDX-License-Identifier: Apache-2.0 */
#include "client/base/acl_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/acl_reader.h"
#include "common/buf.h"
#include "common/try_alloc.h"

/* A line's two colons and its end. */
enum { LINE_EXTRA_BYTES = 3 };

int acl_print(const struct ACL_vector *acl, struct buf *out)
{
    size_t bytes = 1; /* printf's NUL */
    for (int i = 0; acl && i < acl->count; i++) {
        const struct Id *id = &acl->data[i].id;
        bytes += strlen(id->scheme) + strlen(id->id) + ACL_PERMS_BYTES + LINE_EXTRA_BYTES;
    }
    if (!buf_try_reserve(out, bytes)) {
        return -ENOMEM;
    }
    for (int i = 0; acl && i < acl->count; i++) {
        const struct ACL *entry = &acl->data[i];
        char perms[ACL_PERMS_BYTES];
        buf_printf(out, "%s:%s:%s\n", entry->id.scheme, entry->id.id,
                   acl_perms_format(entry->perms, perms));
    }
    return 0;
}

static int entry_init(struct ACL *out, const char *scheme, size_t scheme_len, const char *id,
                      size_t id_len, int32_t perms)
{
    struct ACL entry = { .perms = perms };
    entry.id.scheme = try_strndup(scheme, scheme_len);
    entry.id.id = try_strndup(id, id_len);
    if (entry.id.scheme && entry.id.id) {
        *out = entry;
        return 0;
    }
    free(entry.id.scheme);
    free(entry.id.id);
    return -ENOMEM;
}

/* One more entry, which is not counted yet; 0 or -ENOMEM. */
static int make_room(struct ACL_vector *acl)
{
    struct ACL *data = try_realloc(acl->data, ((size_t)acl->count + 1) * sizeof(acl->data[0]));
    acl->data = data ? data : acl->data;
    return data ? 0 : -ENOMEM;
}

int acl_parse(const char *text, size_t len, struct ACL_vector *out)
{
    struct ACL_vector acl = { 0, NULL };
    struct acl_reader r;
    acl_reader_init(&r, text, len);
    for (int status; (status = acl_reader_next(&r)) != 0; acl.count++) {
        int err = status < 0 ? -EINVAL : make_room(&acl);
        if (!err) {
            /* Servers ignore the id of auth, where users of zkCli often write USER:PASSWORD. */
            size_t id_len = strncmp(r.entry, "auth:", 5) == 0 ? 0 : r.id_len;
            err = entry_init(&acl.data[acl.count], r.entry, r.scheme_len, r.id, id_len, r.perms);
        }
        if (err) {
            acl_free(&acl);
            return err;
        }
    }
    *out = acl;
    return 0;
}

void acl_free(struct ACL_vector *acl)
{
    for (int i = 0; i < acl->count; i++) {
        free(acl->data[i].id.scheme);
        free(acl->data[i].id.id);
    }
    free(acl->data);
    *acl = (struct ACL_vector){ 0, NULL };
}

struct ACL_vector acl_take(struct ACL_vector *acl)
{
    struct ACL_vector taken = *acl;
    *acl = (struct ACL_vector){ 0, NULL };
    return taken;
}

int acl_copy(const struct ACL_vector *acl, struct ACL_vector *out)
{
    struct ACL_vector copy = { 0, try_calloc((size_t)acl->count, sizeof(struct ACL)) };
    int err = copy.data ? 0 : -ENOMEM;
    while (!err && copy.count < acl->count) {
        const struct ACL *from = &acl->data[copy.count];
        err = entry_init(&copy.data[copy.count], from->id.scheme, strlen(from->id.scheme),
                         from->id.id, strlen(from->id.id), from->perms);
        copy.count += err == 0;
    }
    if (err) {
        acl_free(&copy);
    } else {
        *out = copy;
    }
    return err;
}
