/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/number_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/byte_order_mark.h"
#include "common/number.h"

enum { FILE_BYTES_MAX = 4096 };

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static int parse(const uint8_t *at, const uint8_t *end, int64_t *value)
{
    at += byte_order_mark_len(at, (size_t)(end - at));
    while (at < end && is_space(*at)) {
        at++;
    }
    const uint8_t *digits = at;
    while (at < end && *at >= '0' && *at <= '9') {
        at++;
    }
    size_t len = (size_t)(at - digits);
    while (at < end && is_space(*at)) {
        at++;
    }
    bool ok = (at == end || *at == '\n') &&
              number_parse_digits((const char *)digits, len, 10, INT64_MAX, value);
    return ok ? 0 : -EBADMSG;
}

int number_file_read_with_text(const struct fsops *fs, const char *dir, const char *name,
                               int64_t *value, struct buf *text)
{
    char *path = fs_join(dir, name);
    int rc = fs_read_file(fs, path, FILE_BYTES_MAX, text);
    if (rc == 0) {
        rc = parse(buf_head(text), buf_head(text) + buf_readable(text), value);
    }
    free(path);
    return rc == -EFBIG ? -EBADMSG : rc;
}

int number_file_read(const struct fsops *fs, const char *dir, const char *name, int64_t *value)
{
    struct buf text = BUF_EMPTY;
    int rc = number_file_read_with_text(fs, dir, name, value, &text);
    buf_fini(&text);
    return rc;
}

int number_file_write(const struct fsops *fs, const char *dir, const char *name, int64_t value)
{
    char text[24];
    int len = snprintf(text, sizeof(text), "%" PRId64, value);
    return fs_replace_file(fs, dir, name, text, (size_t)len);
}
