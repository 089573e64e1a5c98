/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/snapshot_nodes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "server/commands/new_file.h"

/* One reading. */
struct load {
    struct snapshot_nodes *out;
    size_t cap;
    bool with_data;
    struct session_map sessions;
};

/* ---- which file ------------------------------------------------------------------------------ */

int snapshot_file_find(const struct fsops *fs, const char *path, char **dir,
                       struct version_file *file)
{
    uint8_t head[2] = { 0 };
    int fd = fs->open(fs->ctx, path, FS_READ);
    if (fd < 0) {
        return fd;
    }
    int got = (int)fs_read_full(fs, fd, head, sizeof(head), 0);
    fs->close(fs->ctx, fd);
    if (got < 0) {
        return got;
    }
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    if (!version_name_parse(name, VERSION_SNAPSHOT, file)) {
        file->zxid = 0;
    }
    file->packing = head[0] == 0x1f && head[1] == 0x8b  ? PACKING_GZIP
                    : head[0] == 0x82 && head[1] == 'S' ? PACKING_SNAPPY
                                                        : PACKING_NONE;
    file->name = xstrdup(name);
    *dir = path_dir(path);
    return 0;
}

/* ---- taking the content ---------------------------------------------------------------------- */

static bool take_session(void *arg, int64_t session_id, int32_t timeout_ms)
{
    struct load *l = arg;
    session_map_set(&l->sessions, session_id, timeout_ms);
    return true;
}

static bool take_node(void *arg, struct slice path, struct slice data, int64_t acl_id,
                      const struct persisted_stat *stat)
{
    struct load *l = arg;
    struct snapshot_nodes *out = l->out;
    (void)acl_id;
    if (path.len < 0 || (path.len > 0 && memchr(path.data, '\0', slice_size(path)))) {
        return false;
    }
    if (out->count == l->cap) {
        l->cap = l->cap > 0 ? 2 * l->cap : 1024;
        out->nodes = xrealloc(out->nodes, l->cap * sizeof(*out->nodes));
    }
    struct snapshot_node *n = &out->nodes[out->count++];
    *n = (struct snapshot_node){
        .path = xstrndup((const char *)path.data, slice_size(path)),
        .stat = *stat,
        .data_len = (int32_t)slice_size(data),
        .subtree_bytes = (int64_t)slice_size(data),
        .subtree_nodes = 1,
    };
    if (l->with_data && n->data_len > 0) {
        n->data = xmemdup(data.data, slice_size(data));
    }
    return true;
}

/* ---- order ----------------------------------------------------------------------------------- */

/* A slash before any other character keeps /a/b beside /a, with /a-b behind both. */
static int rank(char c)
{
    return c == '\0' ? 0 : c == '/' ? 1 : 2 + (unsigned char)c;
}

static int compare_nodes(const void *one, const void *other)
{
    const char *a = ((const struct snapshot_node *)one)->path;
    const char *b = ((const struct snapshot_node *)other)->path;
    while (*a == *b && *a) {
        a++;
        b++;
    }
    return rank(*a) - rank(*b);
}

static bool is_child(const struct snapshot_node *parent, const struct snapshot_node *n)
{
    size_t len = strlen(parent->path);
    return strncmp(parent->path, n->path, len) == 0 && n->path[len] == '/' &&
           !strchr(n->path + len + 1, '/');
}

/* Parents and depths. False: a node without a parent, or one that is there twice. */
static bool link_nodes(struct snapshot_nodes *out)
{
    if (out->count == 0 || out->nodes[0].path[0]) {
        return false;
    }
    out->depth_count = 1;
    for (size_t i = 1; i < out->count; i++) {
        struct snapshot_node *n = &out->nodes[i];
        size_t at = i - 1;
        while (at > 0 && !is_child(&out->nodes[at], n)) {
            at = out->nodes[at].parent;
        }
        if (!is_child(&out->nodes[at], n) || compare_nodes(n - 1, n) == 0) {
            return false;
        }
        n->parent = at;
        n->depth = out->nodes[at].depth + 1;
        if (n->depth == out->depth_count) {
            out->depth_count++;
        }
    }
    return true;
}

static void sum_up(struct snapshot_nodes *out)
{
    for (size_t i = out->count; i > 1; i--) {
        const struct snapshot_node *n = &out->nodes[i - 1];
        struct snapshot_node *parent = &out->nodes[n->parent];
        parent->subtree_bytes += n->subtree_bytes;
        parent->subtree_nodes += n->subtree_nodes;
    }
}

static void find_zxid(struct snapshot_nodes *out, int64_t last_zxid)
{
    out->zxid = last_zxid;
    for (size_t i = 0; i < out->count; i++) {
        const struct persisted_stat *stat = &out->nodes[i].stat;
        int64_t newest = stat->mzxid > stat->pzxid ? stat->mzxid : stat->pzxid;
        out->zxid = newest > out->zxid ? newest : out->zxid;
    }
}

static int compare_sessions(const void *one, const void *other)
{
    int64_t a = ((const struct saved_session *)one)->session_id;
    int64_t b = ((const struct saved_session *)other)->session_id;
    return (a > b) - (a < b);
}

static void count_ephemerals(struct snapshot_nodes *out)
{
    out->ephemeral_counts = xcalloc(out->session_count + 1, sizeof(*out->ephemeral_counts));
    for (size_t i = 0; i < out->count && out->session_count > 0; i++) {
        struct saved_session key = { .session_id = out->nodes[i].stat.ephemeral_owner };
        const struct saved_session *owner = key.session_id == 0
                                                ? NULL
                                                : bsearch(&key, out->sessions, out->session_count,
                                                          sizeof(*out->sessions), compare_sessions);
        if (owner) {
            out->ephemeral_counts[owner - out->sessions]++;
        }
    }
}

/* ---- the whole ------------------------------------------------------------------------------- */

int snapshot_nodes_read(const struct fsops *fs, const char *path, bool with_data,
                        struct snapshot_nodes *out, char **error)
{
    struct load l = { .out = out, .with_data = with_data };
    struct snapshot_sink sink = { .arg = &l, .session = take_session, .node = take_node };
    struct version_file file;
    char *dir = NULL;
    *out = (struct snapshot_nodes){ 0 };
    int err = snapshot_file_find(fs, path, &dir, &file);
    if (err != 0) {
        *error = xasprintf("%s: %s", path, strerror(-err));
        return err;
    }
    struct snapshot_info info = { 0 };
    session_map_init(&l.sessions);
    int64_t began_us = clock_now_us();
    err = snapshot_read(fs, dir, &file, &sink, &info);
    int64_t read_us = clock_now_us() - began_us;
    if (err == 0) {
        qsort(out->nodes, out->count, sizeof(*out->nodes), compare_nodes);
        info.reason = "a znode has no parent, or is there twice";
        err = link_nodes(out) ? 0 : -EBADMSG;
    }
    if (err == 0) {
        sum_up(out);
        find_zxid(out, info.last_zxid > 0 ? info.last_zxid : file.zxid);
        out->sessions = session_map_list(&l.sessions, &out->session_count);
        count_ephemerals(out);
        out->read_us = read_us;
        out->order_us = clock_now_us() - began_us - read_us;
    } else {
        *error = err == -EBADMSG ? xasprintf("%s: not a whole snapshot: %s", path, info.reason)
                                 : xasprintf("%s: %s", path, strerror(-err));
        snapshot_nodes_fini(out);
    }
    session_map_fini(&l.sessions);
    free(file.name);
    free(dir);
    return err;
}

void snapshot_nodes_fini(struct snapshot_nodes *n)
{
    for (size_t i = 0; i < n->count; i++) {
        free(n->nodes[i].path);
        free(n->nodes[i].data);
    }
    free(n->nodes);
    free(n->sessions);
    free(n->ephemeral_counts);
    *n = (struct snapshot_nodes){ 0 };
}

const struct snapshot_node *snapshot_nodes_find(const struct snapshot_nodes *n, const char *path)
{
    struct snapshot_node key = { .path = (char *)(strcmp(path, "/") == 0 ? "" : path) };
    return bsearch(&key, n->nodes, n->count, sizeof(*n->nodes), compare_nodes);
}
