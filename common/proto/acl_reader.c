/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/acl_reader.h"

#include <stdbool.h>
#include <string.h>

#include "common/byte_order_mark.h"
#include "common/proto/opcode.h"

static const char perm_letters[] = "cdrwa";
static const int32_t perm_bits[] = { PERM_CREATE, PERM_DELETE, PERM_READ, PERM_WRITE, PERM_ADMIN };

char *acl_perms_format(int32_t perms, char out[ACL_PERMS_BYTES])
{
    char *at = out;
    for (size_t i = 0; perm_letters[i]; i++) {
        if (perms & perm_bits[i]) {
            *at++ = perm_letters[i];
        }
    }
    *at = '\0';
    return out;
}

static bool is_in(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static const char *skip(const char *at, const char *end, const char *set)
{
    while (at < end && is_in(*at, set)) {
        at++;
    }
    return at;
}

static const char *skip_name(const char *at, const char *end)
{
    return skip(at, end, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
}

static bool starts_with(const char *at, const char *end, const char *prefix)
{
    size_t len = strlen(prefix);
    return (size_t)(end - at) >= len && memcmp(at, prefix, len) == 0;
}

/* Returns true if the comma is part of a certificate's subject, because it is escaped or is
 * followed by another attribute, such as "OU=". */
static bool is_in_subject(const char *comma, const char *end)
{
    return comma[-1] == '\\' || starts_with(skip_name(skip(comma + 1, end, " "), end), end, "=");
}

static const char *find_entry_end(const char *at, const char *end)
{
    bool is_comment = *at == '#';
    bool is_x509 = starts_with(at, end, "x509:");
    for (size_t colons = 0; at < end && !is_in(*at, "\r\n"); at++) {
        colons += *at == ':';
        if (*at == ',' && colons >= 2 && !is_comment && !(is_x509 && is_in_subject(at, end))) {
            break;
        }
    }
    return at;
}

/* Returns true if an id appears to contain another ACL entry, which suggests a wrong separator.
 * Servers accept almost any sasl id, so they would store the two entries as one, and both users
 * would be locked out. */
static bool contains_entry(const char *id, const char *end)
{
    static const char *const schemes[] = { "world:", "auth:", "digest:", "ip:", "sasl:", "x509:" };
    for (const char *at = id; at < end; at++) {
        bool is_separator = is_in(*at, ",;| \t") && at[-1] != '\\';
        for (size_t i = 0; is_separator && i < sizeof(schemes) / sizeof(schemes[0]); i++) {
            if (starts_with(at + 1, end, schemes[i])) {
                return true;
            }
        }
    }
    return false;
}

/* Returns true for digest:USER:HASH, whose user may be named like "hello world". */
static bool is_digest(const struct acl_reader *r)
{
    enum { HASH_BYTES_MIN = 28 };
    const char *end = r->id + r->id_len;
    const char *colon = memchr(r->id, ':', r->id_len);
    return starts_with(r->entry, end, "digest:") && colon && end - colon > HASH_BYTES_MIN &&
           !memchr(colon + 1, ':', (size_t)(end - colon - 1));
}

static bool is_one_name(const char *id, size_t len)
{
    return len == 0 ||
           (!memchr(id, ',', len) && !is_in(id[0], " \t\"'") && !is_in(id[len - 1], " \t"));
}

static int fail(struct acl_reader *r, enum acl_fault fault)
{
    r->fault = fault;
    return -1;
}

static int parse_entry(struct acl_reader *r)
{
    const char *end = r->entry + r->entry_len;
    if (memchr(r->entry, '\0', r->entry_len)) {
        return fail(r, ACL_FAULT_ENCODING);
    }
    const char *first = skip_name(r->entry, end);
    const char *last = memrchr(r->entry, ':', r->entry_len);
    if (first == r->entry || !last || first >= last || *first != ':') {
        return fail(r, ACL_FAULT_FORM);
    }
    r->scheme_len = (size_t)(first - r->entry);
    r->id = first + 1;
    r->id_len = (size_t)(last - r->id);
    r->perms = 0;
    for (const char *at = last + 1; at < end; at++) {
        const char *letter = strchr(perm_letters, *at);
        if (!letter) {
            r->letter = *at;
            return fail(r, ACL_FAULT_PERMS);
        }
        r->perms |= perm_bits[letter - perm_letters];
    }
    if (!is_digest(r) && contains_entry(r->id, last)) {
        return fail(r, ACL_FAULT_SEPARATOR);
    }
    if (starts_with(r->entry, end, "sasl:") && !is_one_name(r->id, r->id_len)) {
        return fail(r, ACL_FAULT_SASL_NAME);
    }
    if (starts_with(r->entry, end, "auth:")) {
        r->id_len = 0; /* servers ignore it, and users of zkCli often write USER:PASSWORD there */
    }
    r->count++;
    return 1;
}

void acl_reader_init(struct acl_reader *r, const char *text, size_t len)
{
    text = len > 0 ? text : "";
    *r = (struct acl_reader){
        .pos = text + byte_order_mark_len(text, len), .end = text + len, .line = 1, .entry = text
    };
}

int acl_reader_next(struct acl_reader *r)
{
    while (r->pos < r->end) {
        if (is_in(*r->pos, ", \t\r\n")) {
            r->line += is_in(*r->pos, "\r\n") && !starts_with(r->pos, r->end, "\r\n");
            r->pos++;
            continue;
        }
        const char *start = r->pos;
        r->pos = find_entry_end(start, r->end);
        if (*start != '#') {
            r->entry = start;
            r->entry_len = (size_t)(r->pos - start);
            while (is_in(start[r->entry_len - 1], " \t")) {
                r->entry_len--;
            }
            return parse_entry(r);
        }
    }
    return r->count > 0 ? 0 : fail(r, ACL_FAULT_EMPTY);
}

/* Returns true for the base64 of a digest that a server's digestAlg can name: MD5, SHA-1, SHA-2 or
 * SHA-3. */
static bool is_hash(const char *at, const char *end)
{
    static const size_t sizes[] = { 16, 20, 28, 32, 48, 64 };
    const char *padding =
        skip(at, end, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        if ((size_t)(padding - at) == (sizes[i] * 4 + 2) / 3 &&
            (size_t)(end - padding) == (3 - sizes[i] % 3) % 3) {
            return skip(padding, end, "=") == end;
        }
    }
    return false;
}

/* Returns the part of the id that follows the user's name, or NULL if the id has no colon. */
static const char *find_secret(const struct acl_reader *r)
{
    const char *colon = memchr(r->id, ':', r->id_len);
    return colon ? colon + 1 : NULL;
}

bool acl_reader_is_masked(const struct acl_reader *r)
{
    const char *end = r->id + r->id_len;
    const char *secret = find_secret(r);
    return starts_with(r->entry, end, "digest:") && secret && end - secret == 1 && *secret == 'x';
}

bool acl_reader_has_password(const struct acl_reader *r)
{
    const char *end = r->id + r->id_len;
    const char *secret = find_secret(r);
    if (!starts_with(r->entry, end, "digest:")) {
        return starts_with(r->entry, end, "sasl:") && secret;
    }
    bool is_metadata = r->perms == 0 && starts_with(r->id, end, "zkfs");
    return !is_metadata && !acl_reader_is_masked(r) && !(secret && is_hash(secret, end));
}

int acl_reader_next_given(struct acl_reader *r)
{
    int status = acl_reader_next(r);
    return status > 0 && acl_reader_has_password(r) ? fail(r, ACL_FAULT_PASSWORD) : status;
}

const char *acl_fault_text(enum acl_fault fault)
{
    static const char *const texts[] = {
        [ACL_FAULT_EMPTY] = "expected scheme:id:perms, but there is no entry",
        [ACL_FAULT_ENCODING] = "the text is UTF-16 or contains a NUL byte; save it as UTF-8",
        [ACL_FAULT_FORM] = "expected scheme:id:perms, such as world:anyone:r",
        [ACL_FAULT_PERMS] = "expected scheme:id:perms, perms of the letters cdrwa",
        [ACL_FAULT_SEPARATOR] =
            "the id contains another entry; write scheme:id:perms,scheme:id:perms",
        [ACL_FAULT_SASL_NAME] = "a sasl id is one name, without quotes or surrounding spaces",
        [ACL_FAULT_PASSWORD] = ("expected digest:USER:HASH:PERMS, with a hash and not the "
                                "password, or sasl:USER:PERMS; auth::PERMS names your own login"),
    };
    return texts[fault];
}

const char *acl_find_fault(const char *text, size_t len, int *line)
{
    struct acl_reader r;
    int status = 1;
    acl_reader_init(&r, text, len);
    while (status > 0) {
        status = acl_reader_next_given(&r);
    }
    *line = r.line;
    return status < 0 ? acl_fault_text(r.fault) : NULL;
}
