/* SPDX-License-Identifier: Apache-2.0 */
#include "common/words_escape.h"

#include "common/utf8.h"

void words_escape(struct buf *out, const void *text, size_t len, enum words_syntax syntax)
{
    const uint8_t *at = text;
    for (const uint8_t *end = len > 0 ? at + len : at; at < end;) {
        const uint8_t *start = at;
        int32_t c = utf8_next(&at, end);
        bool is_quoted = syntax != WORDS_TERMINAL;
        if (is_quoted && (c == '"' || c == '\\')) {
            buf_printf(out, "\\%c", (char)c);
        } else if (is_quoted && c == '\n') {
            buf_append_str(out, "\\n");
        } else if (!utf8_is_control(c) || (!is_quoted && (c == '\n' || c == '\t'))) {
            buf_append(out, start, (size_t)(at - start));
        } else if (syntax == WORDS_JSON && c >= 0) {
            buf_printf(out, "\\u%04x", (unsigned)c);
        } else {
            buf_printf(out, "%sx%02x", is_quoted ? "\\\\" : "\\", *start);
            at = start + 1;
        }
    }
}

void words_escape_unless(struct buf *out, const void *text, size_t len, bool (*is_kept)(int32_t c))
{
    const uint8_t *at = text;
    for (const uint8_t *end = len > 0 ? at + len : at; at < end;) {
        const uint8_t *start = at;
        if (is_kept(utf8_next(&at, end))) {
            buf_append(out, start, (size_t)(at - start));
            continue;
        }
        for (; start < at; start++) {
            buf_printf(out, "\\x%02x", *start);
        }
    }
}
