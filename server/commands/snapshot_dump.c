/* SPDX-License-Identifier: Apache-2.0 */
#include <argp.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/java_date.h"
#include "common/proto/export.h"
#include "common/xalloc.h"
#include "server/commands/arguments.h"
#include "server/commands/java_text.h"
#include "server/commands/snapshot_command.h"

struct options {
    char *path;
    bool with_data;
    bool is_json;
};

static const struct argp_option option_table[] = {
    { "data", 'd', NULL, 0, "print the data of each znode, in base64", 0 },
    { "json", 'j', NULL, 0, "print names and sizes only, as JSON that ncdu reads (ncdu -f)", 0 },
    { 0 },
};

static const char program_doc[] = "Prints the znodes and sessions of a snapshot file.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case 'd':
        options->with_data = true;
        return 0;
    case 'j':
        options->is_json = true;
        return 0;
    case ARGP_KEY_ARG:
        if (options->path) {
            argp_error(state, "too many arguments");
        }
        options->path = arg;
        return 0;
    case ARGP_KEY_END:
        if (!options->path) {
            argp_error(state, "a snapshot file is needed");
        }
        if (options->with_data && options->is_json) {
            argp_error(state, "data are not printed as JSON");
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* ---- text ------------------------------------------------------------------------------------ */

static void put_hex(struct buf *out, const char *name, int64_t value)
{
    buf_printf(out, "  %s = 0x%014" PRIx64 "\n", name, (uint64_t)value);
}

static void put_when(struct buf *out, const char *name, int64_t wall_ms)
{
    char date[JAVA_DATE_BYTES];
    buf_printf(out, "  %s = %s\n", name, java_date_format(wall_ms, date));
}

static void put_data(struct buf *out, const struct snapshot_node *n)
{
    buf_append_str(out, "  data = ");
    if (n->data) {
        size_t room = ((size_t)n->data_len + 2) / 3 * 4 + 1;
        out->len += (size_t)EVP_EncodeBlock(buf_reserve(out, room), n->data, n->data_len);
    }
    buf_append_str(out, "\n");
}

static void put_node(struct buf *out, const struct snapshot_node *n, bool with_data)
{
    const struct persisted_stat *stat = &n->stat;
    buf_printf(out, "----\n%s\n", n->path[0] ? n->path : "/");
    put_hex(out, "cZxid", stat->czxid);
    put_when(out, "ctime", stat->ctime_ms);
    put_hex(out, "mZxid", stat->mzxid);
    put_when(out, "mtime", stat->mtime_ms);
    put_hex(out, "pZxid", stat->pzxid);
    buf_printf(out, "  cversion = %d\n  dataVersion = %d\n  aclVersion = %d\n", stat->cversion,
               stat->version, stat->aversion);
    put_hex(out, "ephemeralOwner", stat->ephemeral_owner);
    if (with_data) {
        put_data(out, n);
    } else {
        buf_printf(out, "  dataLength = %d\n", n->data_len);
    }
}

static void print_text(const struct snapshot_nodes *s, bool with_data)
{
    struct buf out = BUF_EMPTY;
    /* The root has two names in Apache's table of nodes, and counts twice. */
    printf("ZNode Details (count=%zu):\n", s->count + 1);
    for (size_t i = 0; i < s->count; i++) {
        buf_reset(&out);
        put_node(&out, &s->nodes[i], with_data);
        java_print(&out);
    }
    buf_fini(&out);
    printf("----\nSession Details (sid, timeout, ephemeralCount):\n");
    for (size_t i = 0; i < s->session_count; i++) {
        printf("0x%014" PRIx64 ", %d, %" PRId64 "\n", (uint64_t)s->sessions[i].session_id,
               s->sessions[i].timeout_ms, s->ephemeral_counts[i]);
    }
    printf("----\nLast zxid: 0x%" PRIx64 "\n", (uint64_t)s->zxid);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void print_json_string(const char *text)
{
    struct buf quoted = BUF_EMPTY;
    export_put_string(&quoted, slice_of_str(text));
    fwrite(quoted.data, 1, quoted.len, stdout);
    buf_fini(&quoted);
}

/* A directory is an array that begins with itself; the numbers of the inodes only have to differ. */
static void print_json(const struct snapshot_nodes *s)
{
    enum { FIRST_INODE = 1001 };
    printf("[1,0,{\"progname\":\"zkserver\",\"progver\":\"0.01\",\"timestamp\":%" PRId64 "}",
           clock_wall_ms());
    int open = 0; /* arrays */
    for (size_t i = 0; i < s->count; i++) {
        const struct snapshot_node *n = &s->nodes[i];
        const char *slash = strrchr(n->path, '/');
        for (; open > n->depth; open--) {
            putchar(']');
        }
        printf(n->subtree_nodes > 1 ? ",[{\"name\":" : ",{\"name\":");
        open += n->subtree_nodes > 1;
        print_json_string(slash ? slash + 1 : "/");
        printf(",\"asize\":%d,\"dsize\":%d,\"dev\":0,\"ino\":%zu}", n->data_len, n->data_len,
               FIRST_INODE + i);
    }
    for (; open >= 0; open--) {
        putchar(']');
    }
    putchar('\n');
}

int snapshot_dump(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option, "SNAPSHOT", program_doc,
                                      NULL,         NULL,         NULL };
    struct options options = { 0 };
    struct snapshot_nodes nodes;
    argp_err_exit_status = 2;
    if (arguments_parse(&argp, argc, argv, ARGP_LONG_ONLY, &options) != 0) {
        return 2;
    }
    if (!snapshot_command_read(options.path, options.with_data, &nodes)) {
        return 1;
    }
    if (options.is_json) {
        print_json(&nodes);
    } else {
        print_text(&nodes, options.with_data);
    }
    snapshot_nodes_fini(&nodes);
    return snapshot_command_end();
}
