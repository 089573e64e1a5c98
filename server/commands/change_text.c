/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/change_text.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/proto/export.h"
#include "common/proto/path.h"
#include "common/utf8.h"
#include "common/words_escape.h"
#include "common/xalloc.h"
#include "server/tree/acl.h"

/* The largest table that the line-by-line diff may allocate, in cells. A change that needs more is
 * shown as one block of removed lines and one block of added lines. */
enum { DIFF_CELLS_MAX = 1 << 20 };

static const char *const operations[] = {
    [TXN_OP_CREATE] = "create",
    [TXN_OP_DELETE] = "delete",
    [TXN_OP_SET_DATA] = "setData",
    [TXN_OP_SET_ACL] = "setAcl",
};

/* Returns a word that says how the txn differs from a client's plain create, delete or setData,
 * such as "ephemeral". Returns NULL for a plain operation. */
static const char *detail_of(const struct txn *txn)
{
    switch (txn->hdr.type) {
    case OP_CREATE:
    case OP_CREATE2:
        return txn->body.create.ephemeral ? "ephemeral" : NULL;
    case OP_CREATE_CONTAINER:
        return "container";
    case OP_CREATE_TTL:
        return "ttl";
    case OP_DELETE_CONTAINER:
        return "expired";
    case OP_CLOSE_SESSION:
        return "closeSession";
    case OP_RECONFIG:
        return "reconfig";
    default:
        return NULL;
    }
}

static bool is_printable_in_json(int32_t c)
{
    return !utf8_is_control(c);
}

static bool is_printable(int32_t c)
{
    return c == '\t' || !utf8_is_control(c);
}

/* Appends s to out, and replaces each byte that is not part of a printable character with \xNN. */
static void put_printable(struct buf *out, struct slice s)
{
    words_escape_unless(out, s.data, slice_size(s), is_printable);
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool is_text(struct slice s)
{
    for (const uint8_t *at = s.data; s.len > 0 && at < s.data + s.len;) {
        if (utf8_next(&at, s.data + s.len) <= 0) {
            return false;
        }
    }
    return true;
}

struct lines {
    struct slice *at; /* the lines, each including its newline if it has one */
    size_t count;
};

static struct lines split_lines(struct slice s)
{
    size_t ends = 0;
    for (int32_t i = 0; i < s.len; i++) {
        ends += s.data[i] == '\n';
    }
    struct lines lines = { xcalloc(ends + 1, sizeof(struct slice)), 0 };
    for (int32_t i = 0, start = 0; i < s.len; i++) {
        if (s.data[i] == '\n' || i + 1 == s.len) {
            lines.at[lines.count++] = (struct slice){ s.data + start, i + 1 - start };
            start = i + 1;
        }
    }
    return lines;
}

static void put_line(struct buf *out, char sign, struct slice line)
{
    line.len -= line.len > 0 && line.data[line.len - 1] == '\n';
    buf_printf(out, "  %c ", sign);
    put_printable(out, line);
    buf_append_str(out, "\n");
}

/* Appends a diff of the lines a and b to out. The diff consists of the lines that are not in a
 * longest common subsequence of a and b. If finding that subsequence needs a larger table than
 * DIFF_CELLS_MAX allows, the diff consists of all the lines. */
static void put_changed_lines(struct buf *out, const struct slice *a, size_t n,
                              const struct slice *b, size_t m)
{
    size_t row = m + 1;
    uint32_t *common = n < DIFF_CELLS_MAX / row ? xcalloc((n + 1) * row, sizeof(*common)) : NULL;
    for (size_t i = n; common && i-- > 0;) {
        for (size_t k = m; k-- > 0;) {
            uint32_t *cell = &common[i * row + k];
            uint32_t longer = cell[1] > cell[row] ? cell[1] : cell[row];
            *cell = slice_eq(a[i], b[k]) ? cell[row + 1] + 1 : longer;
        }
    }
    for (size_t i = 0, k = 0; i < n || k < m;) {
        if (common && i < n && k < m && slice_eq(a[i], b[k])) {
            i++;
            k++;
        } else if (i < n &&
                   (k == m || !common || common[(i + 1) * row + k] >= common[i * row + k + 1])) {
            put_line(out, '-', a[i++]);
        } else {
            put_line(out, '+', b[k++]);
        }
    }
    free(common);
}

static void put_diff(struct buf *out, struct slice before, struct slice after)
{
    struct lines a = split_lines(before);
    struct lines b = split_lines(after);
    size_t same = 0;
    while (same < a.count && same < b.count && slice_eq(a.at[same], b.at[same])) {
        same++;
    }
    while (same < a.count && same < b.count && slice_eq(a.at[a.count - 1], b.at[b.count - 1])) {
        a.count--;
        b.count--;
    }
    put_changed_lines(out, a.at + same, a.count - same, b.at + same, b.count - same);
    free(a.at);
    free(b.at);
}

static void put_values(struct buf *out, struct slice before, struct slice after)
{
    if (!is_text(before)) {
        buf_printf(out, "  binary before: %" PRId32 " bytes\n", before.len);
    }
    put_diff(out, is_text(before) ? before : SLICE_NULL, is_text(after) ? after : SLICE_NULL);
    if (!is_text(after)) {
        buf_printf(out, "  binary: %" PRId32 " bytes\n", after.len);
    }
}

/* ---- changes --------------------------------------------------------------------------------- */

void change_put_text(struct buf *out, const struct change *c)
{
    const struct txn_op *op = c->op;
    const struct txn_header *hdr = &op->txn.hdr;
    const char *detail = detail_of(&op->txn);
    char time[32];
    clock_format_utc(hdr->time_ms, time);
    buf_printf(out, "%s 0x%" PRIx64 " %s ", time, (uint64_t)hdr->zxid, operations[op->kind]);
    put_printable(out, path_for_client(op->path));
    buf_printf(out, " session=0x%" PRIx64, (uint64_t)hdr->session_id);
    if (detail) {
        buf_printf(out, " detail=%s", detail);
    }
    if (c->identity) {
        buf_append_str(out, " ip=");
        put_printable(out, slice_of_str(c->identity->ip));
        buf_append_str(out, " user=");
        put_printable(out, slice_of_str(c->identity->user));
    }
    buf_append_str(out, "\n");
    if (op->kind == TXN_OP_SET_ACL ||
        (op->kind == TXN_OP_CREATE && !slice_eq(op->acl.raw, acl_open().raw))) {
        buf_append_str(out, "  acl: ");
        export_put_acl(out, op->acl);
        buf_append_str(out, "\n");
    }
    if (!c->old_data && (op->kind == TXN_OP_SET_DATA || op->kind == TXN_OP_DELETE)) {
        buf_append_str(out, "  previous value unknown\n");
    }
    put_values(out, c->old_data ? *c->old_data : SLICE_NULL, op->data);
}

static void put_member(struct buf *out, const char *name, struct slice value)
{
    buf_printf(out, ",\"%s\":\"", name);
    struct buf text = BUF_EMPTY;
    words_escape_unless(&text, value.data, slice_size(value), is_printable_in_json);
    words_escape(out, text.data, text.len, WORDS_JSON);
    buf_fini(&text);
    buf_append_str(out, "\"");
}

void change_put_json(struct buf *out, const struct change *c)
{
    const struct txn_op *op = c->op;
    const struct txn_header *hdr = &op->txn.hdr;
    const char *detail = detail_of(&op->txn);
    char time[32];
    clock_format_utc(hdr->time_ms, time);
    buf_printf(out, "{\"time\":\"%s\",\"zxid\":\"0x%" PRIx64 "\",\"operation\":\"%s\"", time,
               (uint64_t)hdr->zxid, operations[op->kind]);
    put_member(out, "path", path_for_client(op->path));
    buf_printf(out, ",\"session\":\"0x%" PRIx64 "\"", (uint64_t)hdr->session_id);
    if (detail) {
        put_member(out, "detail", slice_of_str(detail));
    }
    if (c->identity) {
        put_member(out, "ip", slice_of_str(c->identity->ip));
        put_member(out, "user", slice_of_str(c->identity->user));
    }
    if (op->kind == TXN_OP_CREATE || op->kind == TXN_OP_SET_DATA) {
        buf_append_str(out, ",");
        export_put_data(out, op->data);
    }
    if (op->kind == TXN_OP_CREATE || op->kind == TXN_OP_SET_ACL) {
        buf_append_str(out, ",\"acl\":");
        export_put_acl(out, op->acl);
    }
    if (c->old_data) {
        buf_append_str(out, ",\"previous\":{");
        export_put_data(out, *c->old_data);
        buf_append_str(out, "}");
    }
    buf_append_str(out, "}\n");
}
