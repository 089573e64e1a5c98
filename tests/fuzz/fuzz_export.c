/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of zkcli import. What it accepts is written again, and that text must parse and give the same text. */
#include <stdint.h>

#include "cli/export_parser.h"
#include "common/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static bool rewrite(const uint8_t *data, size_t len, struct buf *out)
{
    struct export_parser p = { .line = 0 };
    enum export_line result = EXPORT_LINE_OTHER;
    export_put_header(out);
    for (size_t at = 0; at < len && result != EXPORT_LINE_ERROR;) {
        const uint8_t *newline = memchr(data + at, '\n', len - at);
        size_t end = newline ? (size_t)(newline + 1 - data) : len;
        result = export_parser_feed(&p, (const char *)data + at, end - at);
        if (result == EXPORT_LINE_RECORD && p.record.is_unreadable) {
            export_put_unreadable(out, p.record.znode.path);
        } else if (result == EXPORT_LINE_RECORD) {
            export_put_znode(out, &p.record.znode);
        }
        at = end;
    }
    export_put_end(out);
    bool is_valid = result != EXPORT_LINE_ERROR && export_parser_finish(&p);
    zk_assert(is_valid || (p.error[0] && p.line > 0));
    export_parser_fini(&p);
    return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf first = BUF_EMPTY;
    struct buf second = BUF_EMPTY;
    if (rewrite(data, len, &first)) {
        zk_assert(rewrite(first.data, first.len, &second));
        zk_assert(first.len == second.len && memcmp(first.data, second.data, first.len) == 0);
    }
    buf_fini(&first);
    buf_fini(&second);
    return 0;
}
