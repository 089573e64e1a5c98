/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/java_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* ---- times ----------------------------------------------------------------------------------- */

static struct tm local_time(int64_t wall_ms)
{
    time_t seconds = (time_t)(wall_ms / 1000 - (wall_ms % 1000 < 0));
    struct tm tm = { 0 };
    localtime_r(&seconds, &tm);
    return tm;
}

void java_put_short_date(struct buf *out, int64_t wall_ms)
{
    struct tm tm = local_time(wall_ms);
    char text[80];
    strftime(text, sizeof(text), "%-I:%M:%S %p %Z", &tm);
    buf_printf(out, "%d/%d/%02d, %s", tm.tm_mon + 1, tm.tm_mday, tm.tm_year % 100, text);
}

void java_put_medium_date(struct buf *out, int64_t wall_ms)
{
    struct tm tm = local_time(wall_ms);
    char text[80];
    strftime(text, sizeof(text), "%b %-d, %Y, %-I:%M:%S %p", &tm);
    buf_append_str(out, text);
}

/* ---- records --------------------------------------------------------------------------------- */

static const char *type_name(int32_t type)
{
    switch (type) {
    case OP_CREATE:
        return "create";
    case OP_CREATE2:
        return "create2";
    case OP_CREATE_CONTAINER:
        return "createContainer";
    case OP_CREATE_TTL:
        return "createTTL";
    case OP_DELETE:
        return "delete";
    case OP_DELETE_CONTAINER:
        return "deleteContainer";
    case OP_SET_DATA:
        return "setData";
    case OP_SET_ACL:
        return "setACL";
    case OP_CHECK:
        return "check";
    case OP_MULTI:
        return "multi";
    case OP_RECONFIG:
        return "reconfig";
    case OP_CREATE_SESSION:
        return "createSession";
    case OP_CLOSE_SESSION:
        return "closeSession";
    case OP_ERROR:
        return "error";
    default:
        return "unknown";
    }
}

static void put_raw(struct buf *out, struct slice s)
{
    if (s.len > 0) {
        buf_append(out, s.data, slice_size(s));
    }
}

/* A string of jute's comma-separated form: led by a quote, with what would end it escaped. */
static void put_csv(struct buf *out, struct slice s)
{
    buf_append_str(out, "'");
    for (size_t i = 0; i < slice_size(s); i++) {
        uint8_t c = s.data[i];
        if (c == '\0' || strchr("\n\r%,}", c)) {
            buf_printf(out, "%%%02X", c);
        } else {
            buf_append(out, &c, 1);
        }
    }
}

static void put_acl_entry(struct buf *out, struct wire *w)
{
    struct acl acl;
    acl_decode(w, &acl);
    buf_printf(out, "%d,s{", acl.perms);
    put_csv(out, acl.scheme);
    buf_append_str(out, ",");
    put_csv(out, acl.id);
    buf_append_str(out, "}");
}

/* As a Java list of records, each of which ends its line. */
static void put_acl_list(struct buf *out, struct vec list)
{
    struct wire w;
    wire_init_vec(&w, list);
    if (list.count < 0) {
        buf_append_str(out, "null");
        return;
    }
    buf_append_str(out, "[");
    for (int32_t i = 0; i < list.count; i++) {
        buf_append_str(out, i > 0 ? ", " : "");
        put_acl_entry(out, &w);
        buf_append_str(out, "\n");
    }
    buf_append_str(out, "]");
}

static void put_path_and_data(struct buf *out, struct slice path, struct slice data)
{
    put_raw(out, path);
    buf_append_str(out, ",");
    put_raw(out, data);
    buf_append_str(out, ",");
}

static void put_set_acl(struct buf *out, const struct set_acl_txn *t)
{
    struct wire w;
    wire_init_vec(&w, t->acl);
    put_csv(out, t->path);
    buf_append_str(out, ",v{");
    for (int32_t i = 0; i < t->acl.count; i++) {
        buf_append_str(out, i > 0 ? ",s{" : "s{");
        put_acl_entry(out, &w);
        buf_append_str(out, "}");
    }
    buf_printf(out, "},%d", t->version);
}

static void put_closed_paths(struct buf *out, struct vec paths)
{
    struct wire w;
    wire_init_vec(&w, paths);
    buf_append_str(out, "v{");
    for (int32_t i = 0; i < paths.count; i++) {
        buf_append_str(out, i > 0 ? "," : "");
        put_csv(out, wire_slice(&w));
    }
    buf_append_str(out, "}");
}

/* All but a multi. */
static void put_op(struct buf *out, int32_t type, const union txn_body *body)
{
    switch (type) {
    case OP_CREATE:
    case OP_CREATE2:
        put_path_and_data(out, body->create.path, body->create.data);
        put_acl_list(out, body->create.acl);
        buf_printf(out, ",%s,%d", body->create.ephemeral ? "true" : "false",
                   body->create.parent_cversion);
        return;
    case OP_CREATE_CONTAINER:
        put_path_and_data(out, body->container.path, body->container.data);
        put_acl_list(out, body->container.acl);
        buf_printf(out, ",%d", body->container.parent_cversion);
        return;
    case OP_CREATE_TTL:
        put_path_and_data(out, body->ttl.path, body->ttl.data);
        put_acl_list(out, body->ttl.acl);
        buf_printf(out, ",%d,%" PRId64, body->ttl.parent_cversion, body->ttl.ttl_ms);
        return;
    case OP_DELETE:
    case OP_DELETE_CONTAINER:
        put_raw(out, body->delete.path);
        return;
    case OP_SET_DATA:
    case OP_RECONFIG:
        put_path_and_data(out, body->set_data.path, body->set_data.data);
        buf_printf(out, "%d", body->set_data.version);
        return;
    case OP_SET_ACL:
        put_set_acl(out, &body->set_acl);
        return;
    case OP_CHECK:
        put_raw(out, body->check.path);
        buf_printf(out, ",%d", body->check.version);
        return;
    case OP_CREATE_SESSION:
        buf_printf(out, "%d", body->create_session.timeout_ms);
        return;
    case OP_CLOSE_SESSION:
        if (body->close_session.paths.count >= 0) {
            put_closed_paths(out, body->close_session.paths);
        }
        return;
    case OP_ERROR:
        buf_printf(out, "%d", body->error.err);
        return;
    default:
        return;
    }
}

static void put_multi(struct buf *out, struct vec txns)
{
    struct wire w;
    wire_init_vec(&w, txns);
    for (int32_t i = 0; i < txns.count; i++) {
        struct sub_txn sub;
        struct wire in;
        union txn_body body;
        sub_txn_decode(&w, &sub);
        buf_printf(out, "%s%s:", i > 0 ? ";" : "", type_name(sub.type));
        wire_init(&in, sub.data.data, slice_size(sub.data));
        if (txn_body_decode(sub.type, &in, &body)) {
            put_op(out, sub.type, &body);
        }
    }
}

void java_put_txn(struct buf *out, const struct txn *txn)
{
    const struct txn_header *hdr = &txn->hdr;
    java_put_short_date(out, hdr->time_ms);
    buf_printf(out, " session 0x%" PRIx64 " cxid 0x%" PRIx64 " zxid 0x%" PRIx64 " %s ",
               (uint64_t)hdr->session_id, (uint64_t)hdr->cxid, (uint64_t)hdr->zxid,
               type_name(hdr->type));
    if (hdr->type == OP_MULTI) {
        put_multi(out, txn->body.multi.txns);
    } else {
        put_op(out, hdr->type, &txn->body);
    }
}

/* ---- output ---------------------------------------------------------------------------------- */

void java_print(const struct buf *text)
{
    const uint8_t *bytes = buf_head(text);
    size_t len = buf_readable(text);
    if (!isatty(STDOUT_FILENO)) {
        fwrite(bytes, 1, len, stdout);
        return;
    }
    for (size_t i = 0; i < len; i++) {
        bool controls = (bytes[i] < ' ' && bytes[i] != '\n' && bytes[i] != '\t') || bytes[i] == 127;
        putchar(controls ? '?' : bytes[i]);
    }
}
