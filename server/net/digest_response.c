/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/digest_response.h"

#include <ctype.h>
#include <strings.h>

/* RFC 2831 defines about a dozen directive names and allows extensions, so NAMES_MAX leaves room
 * for more. */
enum { RESPONSE_BYTES_MAX = 4096, NAMES_MAX = 32 };

struct name {
    const char *at;
    size_t len;
};

static const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n')) {
        at++;
    }
    return at;
}

static const char *skip_name(const char *at, const char *end)
{
    while (at < end && (isalnum((unsigned char)*at) || *at == '-')) {
        at++;
    }
    return at;
}

/* Returns the position after a quoted or unquoted value, or NULL if the closing quote is
 * missing. */
static const char *skip_value(const char *at, const char *end)
{
    if (at == end || *at != '"') {
        while (at<end && * at> ' ' && *at != ',' && *at != '"' && *at != '=') {
            at++;
        }
        return at;
    }
    for (at++; at < end && *at != '"'; at++) {
        at += *at == '\\';
    }
    return at < end ? at + 1 : NULL;
}

static bool is_new(const struct name *names, size_t count, struct name name)
{
    for (size_t i = 0; i < count; i++) {
        if (names[i].len == name.len && strncasecmp(names[i].at, name.at, name.len) == 0) {
            return false;
        }
    }
    return true;
}

bool digest_response_is_sound(const uint8_t *bytes, size_t len)
{
    const char *at = (const char *)bytes;
    const char *end = at + len;
    struct name names[NAMES_MAX];
    size_t count = 0;
    if (len > RESPONSE_BYTES_MAX) {
        return false;
    }
    do {
        at = skip_blanks(at, end);
        const char *name_end = skip_name(at, end);
        struct name name = { at, (size_t)(name_end - at) };
        if (name.len == 0 || count == NAMES_MAX || !is_new(names, count, name) || name_end == end ||
            *name_end != '=') {
            return false;
        }
        names[count++] = name;
        at = skip_value(name_end + 1, end);
        at = at ? skip_blanks(at, end) : NULL;
    } while (at && at < end && *at++ == ',');
    return at == end;
}
