/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/pem_text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/byte_order_mark.h"

static const char begin_marker[] = "-----BEGIN ";
static const char end_marker[] = "-----END ";
static const char dashes[] = "-----";

enum { BASE64_COLUMNS = 64 };

/* Returns the offset of the first occurrence of word at or after the offset `from`, or r->len if
 * there is none. */
static size_t find(const struct pem_reader *r, size_t from, const char *word)
{
    const char *found = memmem(r->text + from, r->len - from, word, strlen(word));
    return found ? (size_t)(found - r->text) : r->len;
}

static bool is_line_end(char c)
{
    return c == '\n' || c == '\r';
}

static int line_of(const struct pem_reader *r, size_t offset)
{
    int line = 1;
    for (size_t i = 0; i < offset; i++) {
        line += r->text[i] == '\n' || (r->text[i] == '\r' && r->text[i + 1] != '\n');
    }
    return line;
}

static bool fail(struct pem_reader *r, size_t offset, const char *error)
{
    r->line = line_of(r, offset);
    r->error = error;
    return false;
}

/* Returns the length of the white-space character at offset, or 0 if there is none. A no-break
 * space counts as white space, and so does a byte-order mark left by concatenating files. */
static size_t space_len(const struct pem_reader *r, size_t offset)
{
    const char *at = r->text + offset;
    size_t left = r->len - offset;
    if (isspace((unsigned char)*at)) {
        return 1;
    }
    return left >= 2 && memcmp(at, "\xc2\xa0", 2) == 0 ? 2 : byte_order_mark_len(at, left);
}

static size_t skip_space(const struct pem_reader *r, size_t from, size_t to)
{
    while (from < to && space_len(r, from) > 0) {
        from += space_len(r, from);
    }
    return from;
}

/* Returns the offset of the first character on the marker's line that is neither white space nor
 * part of the previous block. */
static size_t line_start(const struct pem_reader *r, size_t marker)
{
    size_t start = marker;
    while (start > r->at && !is_line_end(r->text[start - 1])) {
        start--;
    }
    return skip_space(r, start, marker);
}

/* Copies the header lines of an encrypted key ("Proc-Type: ..." and "DEK-Info: ...") to r->block.
 * Returns the offset in the text after those lines. */
static size_t copy_headers(struct pem_reader *r, size_t from, size_t to)
{
    for (bool has_any = false;; has_any = true) {
        size_t end = from = skip_space(r, from, to);
        while (end < to && !is_line_end(r->text[end])) {
            end++;
        }
        if (!memchr(r->text + from, ':', end - from)) {
            buf_append_str(&r->block, has_any ? "\n" : "");
            return from;
        }
        buf_append(&r->block, r->text + from, end - from);
        buf_append_str(&r->block, "\n");
        from = end;
    }
}

static bool copy_base64(struct pem_reader *r, size_t from, size_t to)
{
    size_t count = 0;
    for (size_t i = skip_space(r, from, to); i < to; i = skip_space(r, i + 1, to)) {
        char c = r->text[i];
        if (!isalnum((unsigned char)c) && c != '+' && c != '/' && c != '=') {
            return fail(r, i,
                        c == '\\' ? "backslash in a PEM block; replace each \\n with a line break"
                                  : "invalid base64 character in a PEM block");
        }
        buf_append_str(&r->block, count > 0 && count % BASE64_COLUMNS == 0 ? "\n" : "");
        buf_append(&r->block, &c, 1);
        count++;
    }
    return true;
}

static void wipe_block(struct pem_reader *r)
{
    if (r->block.data) {
        explicit_bzero(r->block.data, r->block.len);
    }
    buf_reset(&r->block);
}

static bool read_block(struct pem_reader *r, size_t begin)
{
    char end_line[sizeof(end_marker) + PEM_LABEL_BYTES + sizeof(dashes)];
    size_t label = begin + strlen(begin_marker);
    size_t label_end = find(r, label, dashes);
    if (label_end == r->len || label_end - label >= PEM_LABEL_BYTES ||
        memchr(r->text + label, '\n', label_end - label)) {
        return fail(r, begin, "malformed BEGIN line");
    }
    snprintf(r->label, sizeof(r->label), "%.*s", (int)(label_end - label), r->text + label);
    snprintf(end_line, sizeof(end_line), "%s%s%s", end_marker, r->label, dashes);
    size_t body = label_end + strlen(dashes);
    size_t end = find(r, body, end_line);
    if (end == r->len || find(r, body, begin_marker) < end) {
        return fail(r, begin, "PEM block without a matching END line");
    }
    wipe_block(r);
    /* Reserve all the space now, because growing the buffer later would leave copies of a private
     * key in freed memory. */
    buf_reserve(&r->block, 2 * (end - begin + sizeof(end_line)));
    buf_printf(&r->block, "%s%s%s\n", begin_marker, r->label, dashes);
    if (!copy_base64(r, copy_headers(r, body, end), end)) {
        return false;
    }
    buf_printf(&r->block, "\n%s\n", end_line);
    r->line = line_of(r, begin);
    r->at = end + strlen(end_line);
    return true;
}

bool pem_text_has_marker(const void *text, size_t len)
{
    const struct pem_reader r = { .text = text, .len = len };
    return len > 0 && (find(&r, 0, begin_marker) < len || find(&r, 0, end_marker) < len);
}

void pem_reader_init(struct pem_reader *r, const void *text, size_t len)
{
    *r = (struct pem_reader){ .text = text, .len = len, .block = BUF_EMPTY };
}

void pem_reader_fini(struct pem_reader *r)
{
    wipe_block(r);
    buf_fini(&r->block);
}

bool pem_reader_next(struct pem_reader *r)
{
    /* True inside a block whose BEGIN line is commented out. The END line of such a block does not
     * need a '#'. */
    bool is_in_comment = false;
    for (size_t from = r->at; from < r->len;) {
        size_t begin = find(r, from, begin_marker);
        size_t end = find(r, from, end_marker);
        size_t marker = begin < end ? begin : end;
        if (marker == r->len) {
            break;
        }
        size_t start = line_start(r, marker);
        if (r->text[start] != '#' && marker == begin) {
            return start == begin ? read_block(r, begin)
                                  : fail(r, begin, "text before -----BEGIN on the same line");
        }
        if (r->text[start] != '#' && !is_in_comment) {
            return fail(r, end, "END line without a BEGIN line");
        }
        is_in_comment = marker == begin;
        from = marker + strlen(dashes);
    }
    return false;
}
