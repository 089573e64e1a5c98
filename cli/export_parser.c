/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/export_parser.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "common/byte_order_mark.h"
#include "common/proto/acl_reader.h"
#include "common/proto/opcode.h"
#include "common/proto/path.h"
#include "common/text_file.h"

__attribute__((format(printf, 2, 3))) static bool fail(struct export_parser *p, const char *format,
                                                       ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(p->error, sizeof(p->error), format, arguments);
    va_end(arguments);
    /* The message may quote the input, so replace every byte that is not printable ASCII. */
    for (char *at = p->error; *at; at++) {
        if ((unsigned char)*at < ' ' || (unsigned char)*at > '~') {
            *at = '?';
        }
    }
    return false;
}

/* Returns the bytes of a JSON string, or SLICE_NULL if the value is not a string. */
static struct slice slice_of_json(const json_t *value)
{
    return json_is_string(value) ? (struct slice){ (const uint8_t *)json_string_value(value),
                                                   (int32_t)json_string_length(value) }
                                 : SLICE_NULL;
}

static struct slice keep(struct buf *b, struct slice s)
{
    buf_reset(b);
    buf_reserve(b, 1);
    buf_append(b, s.data, slice_size(s));
    return (struct slice){ b->data, s.len };
}

/* Checks that the object has no keys other than those in the NULL-terminated array keys. */
static bool check_keys(struct export_parser *p, json_t *object, const char *const *keys)
{
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        const char *const *key = keys;
        while (*key && strcmp(*key, json_object_iter_key(it)) != 0) {
            key++;
        }
        if (!*key) {
            return fail(p, "unexpected key \"%.60s\"", json_object_iter_key(it));
        }
    }
    return true;
}

static bool parse_header(struct export_parser *p, json_t *object)
{
    if (!slice_eq_str(slice_of_json(json_object_get(object, "format")), EXPORT_FORMAT)) {
        return fail(p, "not an export: expected {\"format\":\"%s\",\"version\":%d}", EXPORT_FORMAT,
                    EXPORT_VERSION);
    }
    if (json_integer_value(json_object_get(object, "version")) != EXPORT_VERSION) {
        return fail(p, "unsupported format version; this release reads version %d", EXPORT_VERSION);
    }
    p->has_header = true;
    return check_keys(p, object, (const char *const[]){ "format", "version", NULL });
}

static bool parse_end(struct export_parser *p, json_t *object)
{
    if (!json_is_true(json_object_get(object, "end"))) {
        return fail(p, "expected {\"end\":true}");
    }
    p->has_end = true;
    return check_keys(p, object, (const char *const[]){ "end", NULL }) &&
           (p->path.len > 0 || fail(p, "the export has no znode"));
}

/* Checks that path sorts after the previous path in the export. Also checks that the parent znode
 * appeared earlier, and is not marked as unreadable. p->record must still hold the previous
 * record. */
static bool check_position(struct export_parser *p, struct slice path)
{
    struct slice previous = p->record.znode.path;
    struct slice parent;
    struct slice name;
    if (previous.len == 0) {
        return path.len == 1 || fail(p, "the first znode must have the path \"/\"");
    }
    int order = export_compare_paths(previous, path);
    if (order >= 0) {
        return fail(p, order == 0 ? "duplicate path"
                                  : "the path is out of order: znodes are sorted depth-first, and "
                                    "siblings by their bytes");
    }
    path_split(path, &parent, &name);
    parent = path_for_client(parent);
    if (slice_eq(parent, previous)) {
        return !p->record.is_unreadable || fail(p, "the parent is marked as unreadable");
    }
    return export_is_below(previous, parent) || fail(p, "the parent of this znode is missing");
}

static bool parse_base64(struct export_parser *p, struct slice text)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (slice_is_null(text)) {
        return fail(p, "\"base64\" must be a string");
    }
    size_t digit_count = strspn((const char *)text.data, digits);
    size_t padding = strspn((const char *)text.data + digit_count, "=");
    if (text.len % 4 != 0 || padding > 2 || digit_count + padding != slice_size(text)) {
        return fail(p, "\"base64\" is not valid base64");
    }
    buf_reset(&p->data);
    uint8_t *out = buf_reserve(&p->data, slice_size(text) + 1);
    int len = EVP_DecodeBlock(out, text.data, text.len);
    p->record.znode.data = (struct slice){ out, len - (int)padding };
    return true;
}

static bool parse_data(struct export_parser *p, const json_t *data, const json_t *base64)
{
    if (!data == !base64) {
        return fail(p, "expected either \"data\" or \"base64\"");
    }
    if (base64) {
        return parse_base64(p, slice_of_json(base64));
    }
    p->record.znode.data = keep(&p->data, slice_of_json(data));
    return json_is_string(data) || json_is_null(data) ||
           fail(p, "\"data\" must be a string or null");
}

/* Parses one "scheme:id:perms" string. This does not use acl_reader, because acl_reader may treat a
 * comma or a space as the end of the entry. */
static bool parse_acl_entry(struct export_parser *p, struct slice text)
{
    const char *start = (const char *)text.data;
    const char *first = start ? strchr(start, ':') : NULL;
    const char *last = start ? strrchr(start, ':') : NULL;
    if (first == last || first == start || strlen(start) != slice_size(text)) {
        return fail(p, "an ACL entry must be a string scheme:id:perms");
    }
    struct acl entry = { .scheme = { text.data, (int32_t)(first - start) },
                         .id = { (const uint8_t *)first + 1, (int32_t)(last - first - 1) } };
    for (const char *at = last + 1; *at; at++) {
        char letter[ACL_PERMS_BYTES];
        int32_t bit = PERM_ADMIN;
        while (bit > 0 && acl_perms_format(bit, letter)[0] != *at) {
            bit /= 2;
        }
        if (bit == 0) {
            return fail(p, "%s", acl_fault_text(ACL_FAULT_PERMS));
        }
        entry.perms |= bit;
    }
    acl_builder_add(&p->acl, entry);
    return true;
}

static bool parse_acl(struct export_parser *p, const json_t *list)
{
    acl_builder_reset(&p->acl);
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!parse_acl_entry(p, slice_of_json(json_array_get(list, i)))) {
            return false;
        }
    }
    p->record.znode.acl = acl_builder_vec(&p->acl);
    return p->acl.count > 0 || fail(p, "\"acl\" must be an array with at least one entry");
}

static bool parse_sequence(struct export_parser *p, const json_t *value)
{
    json_int_t number = json_integer_value(value);
    if ((value && !json_is_integer(value)) || number < 0 || number > INT32_MAX) {
        return fail(p, "\"sequence\" must be an integer from 0 to %d", INT32_MAX);
    }
    p->record.znode.sequence = (int32_t)number;
    return true;
}

static bool parse_record(struct export_parser *p, json_t *object)
{
    struct slice path = slice_of_json(json_object_get(object, "path"));
    if (!path_is_valid(path)) {
        return fail(p, "\"path\" must be a valid znode path, such as \"/a/b\"");
    }
    if (!check_position(p, path)) {
        return false;
    }
    p->record = (struct export_record){ .znode.path = keep(&p->path, path) };
    if (json_is_true(json_object_get(object, "unreadable"))) {
        p->record.is_unreadable = true;
        return check_keys(p, object, (const char *const[]){ "path", "unreadable", NULL });
    }
    return check_keys(p, object,
                      (const char *const[]){ "path", "data", "acl", "sequence", "base64", NULL }) &&
           parse_data(p, json_object_get(object, "data"), json_object_get(object, "base64")) &&
           parse_acl(p, json_object_get(object, "acl")) &&
           parse_sequence(p, json_object_get(object, "sequence"));
}

static enum export_line parse_object(struct export_parser *p, json_t *object)
{
    if (p->has_end) {
        fail(p, "text after the end of the export");
        return EXPORT_LINE_ERROR;
    }
    if (!p->has_header) {
        return parse_header(p, object) ? EXPORT_LINE_OTHER : EXPORT_LINE_ERROR;
    }
    if (json_object_get(object, "end")) {
        return parse_end(p, object) ? EXPORT_LINE_OTHER : EXPORT_LINE_ERROR;
    }
    return parse_record(p, object) ? EXPORT_LINE_RECORD : EXPORT_LINE_ERROR;
}

static bool is_blank(const char *line, size_t len)
{
    while (len > 0 && line[len - 1] && strchr(" \t\r\n", line[len - 1])) {
        len--;
    }
    return len == 0;
}

size_t export_count_tokens(const char *line, size_t len)
{
    size_t count = 1;
    bool is_in_string = false;
    for (size_t i = 0; i < len; i++) {
        if (line[i] == '"') {
            is_in_string = !is_in_string;
        } else if (line[i] == '\\') {
            i++;
        } else if (!is_in_string && line[i] && strchr("[{,:", line[i])) {
            count++;
        }
    }
    return count;
}

/* Checks whether the first line of the input belongs to a known file format that is not an export,
 * such as gzip. Returns an error message that names the format, or NULL if no format is
 * recognized. */
static const char *describe_other_format(const char *line, size_t len)
{
    static const struct {
        const char *magic;
        const char *cause;
    } formats[] = {
        { "\x1f\x8b", "the file is compressed with gzip; pipe it through `gzip -dc`" },
        { "\x28\xb5\x2f\xfd", "the file is compressed with zstd; pipe it through `zstd -dc`" },
        { "\xfd\x37zXZ", "the file is compressed with xz; pipe it through `xz -dc`" },
        { "BZh", "the file is compressed with bzip2; pipe it through `bzip2 -dc`" },
        { "PK\x03\x04", "the file is a zip archive; pipe it through `funzip`" },
        { "ZKSN", "the file is a snapshot; `zkserver export` makes an export from it" },
    };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        size_t magic_len = strlen(formats[i].magic);
        if (len >= magic_len && memcmp(line, formats[i].magic, magic_len) == 0) {
            return formats[i].cause;
        }
    }
    return memchr(line, '\0', len) ? "the file " TEXT_FILE_NUL_FAULT : NULL;
}

/* Sets the error message for a line that is neither blank nor a single JSON object. */
static void explain_syntax(struct export_parser *p, const char *line, size_t len,
                           const json_t *value, const json_error_t *error)
{
    size_t start = 0;
    while (start < len - 1 && (line[start] == ' ' || line[start] == '\t')) {
        start++;
    }
    bool is_open = !value && json_error_code(error) == json_error_premature_end_of_input;
    if (!p->has_header && line[start] == '[' && (is_open || json_array_size(value) > 0)) {
        fail(p, "the file is one JSON array; `jq -c '.[]'` puts each record on its own line");
    } else if (value) {
        fail(p, "expected a JSON object");
    } else if (p->has_header && !p->has_end && line[len - 1] != '\n') {
        fail(p, "the export is truncated in this line");
    } else if (is_open && line[len - 1] == '\n') {
        fail(p, "the record does not end in this line; if the export is pretty-printed, pipe it "
                "through `jq -c .`");
    } else {
        fail(p, "invalid JSON at column %d: %s", error->column, error->text);
    }
}

enum export_line export_parser_feed(struct export_parser *p, const char *line, size_t len)
{
    size_t mark = ++p->line == 1 ? byte_order_mark_len(line, len) : 0;
    if (is_blank(line + mark, len - mark)) {
        return EXPORT_LINE_OTHER;
    }
    const char *other_format = p->line == 1 ? describe_other_format(line, len) : NULL;
    if (other_format) {
        fail(p, "%s", other_format);
        return EXPORT_LINE_ERROR;
    }
    json_error_t error;
    json_t *value =
        json_loadb(line + mark, len - mark, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    enum export_line result = EXPORT_LINE_ERROR;
    if (json_is_object(value)) {
        result = parse_object(p, value);
    } else {
        explain_syntax(p, line + mark, len - mark, value, &error);
    }
    json_decref(value);
    return result;
}

bool export_parser_finish(struct export_parser *p)
{
    p->line += p->line == 0;
    return p->has_end ||
           fail(p, p->has_header ? "the export is truncated: {\"end\":true} is missing"
                                 : "the input is empty");
}

void export_parser_fini(struct export_parser *p)
{
    buf_fini(&p->path);
    buf_fini(&p->data);
    buf_fini(&p->acl.raw);
}
