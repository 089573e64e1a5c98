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

static const char escaped_suffix[] = ".escaped";
static const char unescaped[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/* Returns true if the reader accepts the line from a user, and finds exactly this id in it. */
static bool is_read_back(const char *line, size_t len, const char *id)
{
    struct acl_reader r;
    acl_reader_init(&r, line, len);
    return acl_reader_next_given(&r) == 1 && r.entry_len == len - 1 && r.id_len == strlen(id);
}

static bool print_entry(const struct ACL *entry, struct buf *out)
{
    const struct Id *id = &entry->id;
    char perms[ACL_PERMS_BYTES];
    acl_perms_format(entry->perms, perms);
    /* The suffix's NUL stands for printf's. */
    if (!buf_try_reserve(out, strlen(id->scheme) + sizeof(escaped_suffix) + 3 * strlen(id->id) +
                                  ACL_PERMS_BYTES + LINE_EXTRA_BYTES)) {
        return false;
    }
    size_t start = out->len;
    buf_printf(out, "%s:%s:%s\n", id->scheme, id->id, perms);
    if (!is_read_back((const char *)out->data + start, out->len - start, id->id)) {
        out->len = start;
        buf_printf(out, "%s%s:", id->scheme, escaped_suffix);
        for (const uint8_t *at = (const uint8_t *)id->id; *at; at++) {
            buf_printf(out, strchr(unescaped, *at) ? "%c" : "%%%02X", *at);
        }
        buf_printf(out, ":%s\n", perms);
    }
    return true;
}

int acl_print(const struct ACL_vector *acl, struct buf *out)
{
    size_t len = buf_readable(out);
    for (int i = 0; acl && i < acl->count; i++) {
        if (!print_entry(&acl->data[i], out)) {
            out->len -= buf_readable(out) - len;
            return -ENOMEM;
        }
    }
    return 0;
}

static int hex_value(char c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Undoes print_entry's escapes in place, if the scheme has their suffix. */
static void unescape(struct Id *id)
{
    char *suffix = strrchr(id->scheme, '.');
    if (!suffix || strcmp(suffix, escaped_suffix) != 0) {
        return;
    }
    *suffix = '\0';
    char *to = id->id;
    for (const char *at = id->id; *at; to++) {
        int high = at[0] == '%' ? hex_value(at[1]) : -1;
        int low = high >= 0 ? hex_value(at[2]) : -1;
        int byte = low >= 0 ? high * 16 + low : 0;
        *to = (char)(byte != 0 ? byte : *at);
        at += byte != 0 ? 3 : 1;
    }
    *to = '\0';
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
            err = entry_init(&acl.data[acl.count], r.entry, r.scheme_len, r.id, r.id_len, r.perms);
        }
        if (err) {
            acl_free(&acl);
            return err;
        }
        unescape(&acl.data[acl.count].id);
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
