/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/export.h"

#include <openssl/evp.h>

#include "common/proto/acl_reader.h"
#include "common/proto/metadata.h"
#include "common/proto/path.h"
#include "common/utf8.h"

#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"

bool export_is_text(struct slice s)
{
    for (const uint8_t *at = s.data, *end = at + s.len; at < end;) {
        int32_t c = utf8_next(&at, end);
        if (utf8_is_control(c) && c != '\t' && c != '\n' && c != '\r') {
            return false;
        }
    }
    return true;
}

static void put_escape(struct buf *out, int32_t c)
{
    static const char characters[] = "\"\\\t\n\r";
    const char *found = c > 0 ? strchr(characters, c) : NULL;
    if (found) {
        buf_printf(out, "\\%c", "\"\\tnr"[found - characters]);
    } else if (c > 0) {
        buf_printf(out, "\\u%04x", (unsigned)c);
    } else {
        buf_append_str(out, REPLACEMENT_CHARACTER);
    }
}

/* Appends s, escaped for use inside a JSON string. NUL bytes and invalid UTF-8 become U+FFFD. */
static void put_escaped(struct buf *out, struct slice s)
{
    if (s.len <= 0) {
        return;
    }
    const uint8_t *plain = s.data;
    const uint8_t *end = s.data + s.len;
    for (const uint8_t *at = plain; at < end;) {
        const uint8_t *start = at;
        int32_t c = utf8_next(&at, end);
        if (utf8_is_control(c) || c == '"' || c == '\\') {
            buf_append(out, plain, (size_t)(start - plain));
            put_escape(out, c);
            plain = at;
        }
    }
    buf_append(out, plain, (size_t)(end - plain));
}

static void put_base64(struct buf *out, struct slice s)
{
    uint8_t *room = buf_reserve(out, (slice_size(s) + 2) / 3 * 4 + 1);
    out->len += (size_t)EVP_EncodeBlock(room, s.data, s.len);
}

void export_put_string(struct buf *out, struct slice s)
{
    buf_append_str(out, "\"");
    put_escaped(out, s);
    buf_append_str(out, "\"");
}

void export_put_data(struct buf *out, struct slice data)
{
    if (slice_is_null(data)) {
        buf_append_str(out, "\"data\":null");
        return;
    }
    if (data.len == 0 || export_is_text(data)) {
        buf_append_str(out, "\"data\":");
        export_put_string(out, data);
    } else {
        buf_append_str(out, "\"base64\":\"");
        put_base64(out, data);
        buf_append_str(out, "\"");
    }
}

static bool is_masked(struct acl entry)
{
    return slice_eq_str(entry.scheme, "digest") && entry.id.len >= 2 &&
           memcmp(entry.id.data + entry.id.len - 2, ":x", 2) == 0;
}

struct acl export_normalize_entry(struct acl entry, struct buf *scratch)
{
    if (!is_masked(entry)) {
        return entry;
    }
    buf_reset(scratch);
    buf_append(scratch, entry.id.data, slice_size(entry.id) - 1);
    buf_append(scratch, "-", 2);
    if (metadata_is_entry(METADATA_SCHEME, (const char *)scratch->data)) {
        entry.id.data = scratch->data;
    }
    return entry;
}

static bool is_string(struct slice s)
{
    for (const uint8_t *at = s.data; s.len > 0 && at < s.data + s.len;) {
        if (utf8_next(&at, s.data + s.len) <= 0) {
            return false;
        }
    }
    return true;
}

bool export_acl_is_exact(struct vec acl)
{
    struct buf scratch = BUF_EMPTY;
    struct wire w;
    bool is_exact = true;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; is_exact && i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        is_exact = is_string(entry.id) && !is_masked(export_normalize_entry(entry, &scratch));
    }
    buf_fini(&scratch);
    return is_exact;
}

void export_put_acl(struct buf *out, struct vec acl)
{
    /* An empty ACL permits everything, but a create would reject it, so write the equivalent open
     * ACL. */
    if (acl.count <= 0) {
        buf_append_str(out, "[\"world:anyone:cdrwa\"]");
        return;
    }
    struct buf scratch = BUF_EMPTY;
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        char perms[ACL_PERMS_BYTES];
        acl_decode(&w, &entry);
        entry = export_normalize_entry(entry, &scratch);
        buf_append_str(out, i == 0 ? "[\"" : ",\"");
        put_escaped(out, entry.scheme);
        buf_append_str(out, ":");
        put_escaped(out, entry.id);
        buf_append_str(out, ":");
        buf_append_str(out, acl_perms_format(entry.perms, perms));
        buf_append_str(out, "\"");
    }
    buf_append_str(out, "]");
    buf_fini(&scratch);
}

static void begin_record(struct buf *out, struct slice path)
{
    buf_append_str(out, "{\"path\":");
    export_put_string(out, path);
    buf_append_str(out, ",");
}

void export_put_header(struct buf *out)
{
    buf_printf(out, "{\"format\":\"%s\",\"version\":%d}\n", EXPORT_FORMAT, EXPORT_VERSION);
}

bool export_put_znode(struct buf *out, const struct export_znode *znode)
{
    begin_record(out, znode->path);
    export_put_data(out, znode->data);
    buf_append_str(out, ",\"acl\":");
    export_put_acl(out, znode->acl);
    if (znode->sequence != 0) {
        buf_printf(out, ",\"sequence\":%d", (int)znode->sequence);
    }
    buf_append_str(out, "}\n");
    return export_acl_is_exact(znode->acl);
}

void export_put_unreadable(struct buf *out, struct slice path)
{
    begin_record(out, path);
    buf_append_str(out, "\"unreadable\":true}\n");
}

void export_put_end(struct buf *out)
{
    buf_append_str(out, "{\"end\":true}\n");
}

/* Clients see cversion as 2 * (children ever created) - (current children), in 32-bit arithmetic.
 * This function solves that equation for the number of children ever created. */
int32_t export_sequence(int32_t cversion, int32_t num_children)
{
    return (int32_t)(((uint32_t)cversion + (uint32_t)num_children) / 2);
}

struct slice export_relative_path(struct slice root, struct slice path)
{
    int32_t skipped = path_normal(root).len;
    return path.len > skipped ? (struct slice){ path.data + skipped, path.len - skipped }
                              : slice_of_str("/");
}

int export_compare_paths(struct slice a, struct slice b)
{
    for (int32_t i = 0; i < a.len && i < b.len; i++) {
        if (a.data[i] != b.data[i]) {
            return a.data[i] == '/' ? -1 : b.data[i] == '/' ? 1 : a.data[i] - b.data[i];
        }
    }
    return a.len - b.len;
}
