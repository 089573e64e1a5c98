/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/quota_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"

enum { TEXT_BYTES_MAX = 256 };

static int64_t parse_field(const char *text, const char *key)
{
    const char *at = strstr(text, key);
    if (!at) {
        return -1;
    }
    const char *digits = at + strlen(key);
    char *end;
    long long value = strtoll(digits, &end, 10);
    return end == digits ? -1 : value;
}

struct quota_limits quota_text_parse(const char *text, size_t len)
{
    char copy[TEXT_BYTES_MAX] = "";
    if (len > 0 && len < sizeof(copy)) {
        memcpy(copy, text, len);
    }
    return (struct quota_limits){
        .count = parse_field(copy, "count="),
        .bytes = parse_field(copy, "bytes="),
        .count_hard = parse_field(copy, "countHardLimit="),
        .bytes_hard = parse_field(copy, "byteHardLimit="),
        .has_hard = strstr(copy, "countHardLimit=") || strstr(copy, "byteHardLimit="),
    };
}

void quota_text_print(const struct quota_limits *limits, struct buf *out)
{
    buf_printf(out, "count=%" PRId64 ",bytes=%" PRId64, limits->count, limits->bytes);
    if (limits->has_hard) {
        buf_printf(out, "=;byteHardLimit=%" PRId64 ";countHardLimit=%" PRId64, limits->bytes_hard,
                   limits->count_hard);
    }
}
