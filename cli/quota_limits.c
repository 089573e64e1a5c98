/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/quota_limits.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/xalloc.h"

static int64_t *field(struct quota_limits *limits, const char *name)
{
    return strcmp(name, "count") == 0            ? &limits->count
           : strcmp(name, "bytes") == 0          ? &limits->bytes
           : strcmp(name, "countHardLimit") == 0 ? &limits->count_hard
           : strcmp(name, "byteHardLimit") == 0  ? &limits->bytes_hard
                                                 : NULL;
}

struct quota_limits quota_limits_parse(const char *text, size_t len)
{
    struct quota_limits limits = QUOTA_NO_LIMITS;
    limits.has_hard = false;
    char *copy = xstrndup(text, len);
    char *rest = NULL;
    for (char *pair = strtok_r(copy, ",;", &rest); pair; pair = strtok_r(NULL, ",;", &rest)) {
        char *equals = strchr(pair, '=');
        if (equals) {
            *equals = '\0';
            int64_t *value = field(&limits, pair);
            if (value && equals[1]) {
                *value = strtoll(equals + 1, NULL, 10);
            }
            limits.has_hard |= value == &limits.count_hard || value == &limits.bytes_hard;
        }
    }
    free(copy);
    return limits;
}

void quota_limits_print(const struct quota_limits *limits, struct buf *out)
{
    buf_printf(out, "count=%" PRId64 ",bytes=%" PRId64, limits->count, limits->bytes);
    if (limits->has_hard) {
        buf_printf(out, "=;byteHardLimit=%" PRId64 ";countHardLimit=%" PRId64, limits->bytes_hard,
                   limits->count_hard);
    }
}
