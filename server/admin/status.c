/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/status.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/metadata.h"
#include "common/xalloc.h"
#include "server/admin/fourletter.h"
#include "server/admin/recent.h"
#include "server/admin/monitor.h"
#include "server/core/quorum_config.h"

static void put(json_t *out, const char *key, json_t *value)
{
    json_object_set_new(out, key, value);
}

static void put_int64(json_t *out, const char *key, int64_t value)
{
    put(out, key, json_integer(value));
}

/* JavaScript's numbers lose the end of a zxid or a session id. */
static void put_hex(json_t *out, const char *key, int64_t value)
{
    put(out, key, json_sprintf("0x%" PRIx64, (uint64_t)value));
}

/* ---- the server and its ensemble ------------------------------------------------------------- */

static json_t *server_to_json(const struct server_view *v)
{
    json_t *out = json_object();
    put_int64(out, "id", v->server_id);
    put(out, "mode", json_string(v->mode));
    put(out, "is_serving", json_boolean(v->is_serving));
    put(out, "version", json_string(fourletter_version()));
    put_int64(out, "uptime_ms", v->uptime_ms);
    put_hex(out, "zxid", v->last_zxid);
    return out;
}

static const char *state_of(const struct server_lists *lists, int64_t sid)
{
    const struct member_view *all = (const void *)lists->members.data;
    for (size_t i = 0; i < lists->members.len / sizeof(*all); i++) {
        if (all[i].sid == sid) {
            return all[i].state;
        }
    }
    return "away"; /* a member for no longer than this answer takes */
}

static json_t *member_to_json(const struct question *q, const struct quorum_server *member)
{
    const struct server_view *v = &q->view;
    json_t *out = json_object();
    bool is_leader = member->sid == v->ensemble.leader_sid;
    put_int64(out, "id", member->sid);
    put(out, "host", json_string(member->addresses[0].host));
    put_int64(out, "quorum_port", member->addresses[0].quorum_port);
    int client_port = member->clients[CLIENT_ENTRANCE_PLAIN].port;
    if (member->sid == v->server_id) {
        client_port = v->client_port;
    }
    put(out, "client_port", client_port > 0 ? json_integer(client_port) : json_null());
    put(out, "role",
        json_string(is_leader             ? "leader"
                    : member->is_observer ? "observer"
                                          : "follower"));
    put(out, "state", json_string(state_of(&q->lists, member->sid)));
    put(out, "is_self", json_boolean(member->sid == v->server_id));
    return out;
}

static json_t *members_to_json(const struct question *q)
{
    json_t *out = json_array();
    const char *error = NULL;
    if (!q->view.has_ensemble) {
        return out;
    }
    const char *text = q->view.ensemble.members;
    struct quorum_config *members = quorum_config_parse(text, strlen(text), -1, &error);
    for (size_t i = 0; members && i < members->server_count; i++) {
        json_array_append_new(out, member_to_json(q, &members->servers[i]));
    }
    quorum_config_unref(members);
    return out;
}

static json_t *figures_to_json(const struct server_view *v)
{
    json_t *out = json_object();
    put_int64(out, "sessions", v->session_count + v->local_session_count);
    put_int64(out, "connections", v->connection_count);
    put_int64(out, "outstanding", v->outstanding_count);
    put_int64(out, "znodes", monitor_node_count(v));
    put_int64(out, "ephemerals", v->ephemeral_count);
    put_int64(out, "watches", v->watch_count);
    put_int64(out, "data_bytes", v->data_bytes);
    return out;
}

/* Each sample: time, requests a second, mean latency in ms, connections. */
static json_t *history_to_json(const struct server_lists *lists)
{
    json_t *out = json_array();
    const struct recent_sample *all = (const void *)lists->recent.data;
    for (size_t i = 0; i < lists->recent.len / sizeof(*all); i++) {
        const struct recent_sample *s = &all[i];
        double seconds = (double)s->length_ms / 1000;
        double latency =
            s->latency_count > 0 ? (double)s->latency_ms_sum / (double)s->latency_count : 0;
        json_array_append_new(out, json_pack("[I, f, f, I]", (json_int_t)s->wall_ms,
                                             seconds > 0 ? (double)s->requests / seconds : 0,
                                             latency, (json_int_t)s->connections));
    }
    return out;
}

json_t *status_to_json(const struct question *q)
{
    json_t *out = json_object();
    put(out, "server", server_to_json(&q->view));
    put(out, "members", members_to_json(q));
    put(out, "figures", figures_to_json(&q->view));
    put(out, "history", history_to_json(&q->lists));
    return out;
}

/* ---- a znode --------------------------------------------------------------------------------- */

static json_t *stat_to_json(const struct znode_stat *stat)
{
    json_t *out = json_object();
    put_hex(out, "cZxid", stat->czxid);
    put_int64(out, "ctime", stat->ctime_ms);
    put_hex(out, "mZxid", stat->mzxid);
    put_int64(out, "mtime", stat->mtime_ms);
    put_hex(out, "pZxid", stat->pzxid);
    put_int64(out, "cversion", stat->cversion);
    put_int64(out, "dataVersion", stat->version);
    put_int64(out, "aclVersion", stat->aversion);
    put_hex(out, "ephemeralOwner", stat->ephemeral_owner);
    put_int64(out, "dataLength", stat->data_length);
    put_int64(out, "numChildren", stat->num_children);
    return out;
}

/* As text if it is some; else in hexadecimal. */
static void put_data(json_t *out, const struct znode_view *v)
{
    size_t len = buf_readable(&v->data);
    json_t *text = json_stringn(len > 0 ? (const char *)buf_head(&v->data) : "", len);
    put(out, "is_text", json_boolean(text != NULL));
    if (!text) {
        struct buf hex = BUF_EMPTY;
        for (size_t i = 0; i < v->data.len; i++) {
            buf_printf(&hex, "%02x", v->data.data[i]);
        }
        text = json_stringn((const char *)hex.data, hex.len);
        buf_fini(&hex);
    }
    put(out, "data", v->has_no_data ? json_null() : text);
    if (v->has_no_data) {
        json_decref(text);
    }
}

static void put_metadata(json_t *out, const struct acl *acl)
{
    char *id = xstrndup((const char *)acl->id.data, slice_size(acl->id));
    if (slice_eq_str(acl->scheme, METADATA_SCHEME) && metadata_is_entry(METADATA_SCHEME, id)) {
        char text[METADATA_TEXT_SIZE];
        struct metadata metadata = metadata_parse(id, acl->perms);
        metadata_describe(&metadata, text);
        put(out, "metadata", json_string(text));
    }
    free(id);
}

static json_t *acl_to_json(const struct znode_view *v)
{
    json_t *out = json_array();
    struct wire w;
    wire_init(&w, v->acl.data, v->acl.len);
    for (int32_t left = wire_int(&w); left > 0; left--) {
        struct acl acl;
        acl_decode(&w, &acl);
        json_t *id = json_stringn((const char *)acl.id.data, slice_size(acl.id));
        json_t *entry = json_object();
        put_int64(entry, "perms", acl.perms);
        put(entry, "scheme", json_stringn((const char *)acl.scheme.data, slice_size(acl.scheme)));
        put(entry, "id", id ? id : json_string("?"));
        put_metadata(entry, &acl);
        json_array_append_new(out, entry);
    }
    return out;
}

static json_t *children_to_json(const struct znode_view *v)
{
    json_t *out = json_array();
    struct wire w;
    wire_init(&w, v->children.data, v->children.len);
    for (int32_t i = 0; i < v->child_count; i++) {
        struct slice name = wire_slice(&w);
        int32_t count = wire_int(&w);
        json_t *child = json_object();
        /* A path is always valid UTF-8. */
        put(child, "name", json_stringn((const char *)name.data, slice_size(name)));
        put_int64(child, "children", count);
        json_array_append_new(out, child);
    }
    return out;
}

static void put_matches(json_t *out, const struct znode_search *search)
{
    json_t *paths = json_array();
    for (int i = 0; i < search->path_count; i++) {
        json_array_append_new(paths, json_string(search->paths[i]));
    }
    put_int64(out, "count", search->match_count);
    put(out, "paths", paths);
}

static json_t *too_large_to_json(void)
{
    return json_sprintf("the subtree has more than %d znodes or %d MiB; use zkcli export",
                        SUBTREE_COPY_ZNODES_MAX, SUBTREE_COPY_BYTES_MAX >> 20);
}

json_t *znode_to_json(const struct question *q)
{
    static const char *const logins[] = { [LOGIN_UNVERIFIED] = "unverified",
                                          [LOGIN_WRONG_PASSWORD] = "wrong password",
                                          [LOGIN_VERIFIED] = "verified" };
    const struct znode_view *v = q->znode;
    json_t *out = json_object();
    put(out, "path", json_string(v->path));
    put(out, "is_editor", json_boolean(v->is_editor));
    put(out, "login", v->user ? json_string(logins[v->login]) : json_null());
    if (!q->view.is_serving) {
        put(out, "error", json_string("not serving"));
    } else if (v->err == ZK_SESSION_CLOSED_REQUIRES_AUTH) {
        put(out, "error",
            json_string(
                "this server requires a login; this page can only log in by the scheme digest. If "
                "clients need a certificate, log in as the super user or an editor"));
    } else if (v->err != ZK_OK) {
        put(out, "error", json_string(v->err == ZK_NO_AUTH ? "no permission" : "no such znode"));
    } else if (v->search) {
        put_matches(out, v->search);
    } else if (v->subtree) {
        put(out, "error",
            v->subtree->is_too_large ? too_large_to_json() : json_string("the znode is ephemeral"));
    } else {
        put(out, "stat", stat_to_json(&v->stat));
        put_data(out, v);
        put(out, "acl", acl_to_json(v));
        put(out, "children", children_to_json(v));
        put(out, "has_more", json_boolean(v->has_more));
    }
    return out;
}
