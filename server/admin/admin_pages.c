/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/admin_pages.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/number.h"
#include "common/unnamed_file.h"
#include "common/xalloc.h"
#include "server/admin/commands.h"
#include "server/admin/metrics.h"
#include "server/admin/page.h"
#include "server/admin/status.h"
#include "common/proto/opcode.h"

static const char text_plain[] = "text/plain; charset=utf-8";
static const char text_html[] = "text/html; charset=utf-8";
static const char application_json[] = "application/json";

enum {
    HTTP_BAD_REQUEST = 400,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_METHOD_NOT_ALLOWED = 405,
    HTTP_CONFLICT = 409,
    HTTP_TOO_LARGE = 413,
    HTTP_SERVICE_UNAVAILABLE = 503,
    HTTP_NO_ROOM = 507,
};

static void respond(struct http_request *r, int status, const char *type, const char *text)
{
    r->status = status;
    r->content_type = type;
    buf_append_str(&r->body, text);
}

static int append_json(const char *bytes, size_t len, void *arg)
{
    buf_append(arg, bytes, len);
    return 0;
}

/* Takes the value. */
static void respond_json(struct http_request *r, json_t *value)
{
    r->content_type = application_json;
    json_dump_callback(value, append_json, &r->body, JSON_INDENT(2) | JSON_REAL_PRECISION(15));
    buf_append_str(&r->body, "\n");
    json_decref(value);
}

/* ---- probes ---------------------------------------------------------------------------------- */

static void answer_live(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    respond(r, 0, text_plain, "live\n");
    http_request_done(r);
}

static void answer_ready(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    /* A load balancer would otherwise close the connections that a recess keeps. */
    bool is_ready = (q->view.is_serving && !q->view.is_read_only) || q->view.is_in_recess;
    respond(r, is_ready ? 0 : HTTP_SERVICE_UNAVAILABLE, text_plain,
            is_ready              ? "ready\n"
            : q->view.is_disk_bad ? "not ready: the disk fails or hangs\n"
                                  : "not ready: no leader, or not up to date with it\n");
    http_request_done(r);
}

static bool begin_live(struct http_request *r, const char *rest)
{
    (void)rest;
    r->q.answer = answer_live;
    return true;
}

static bool begin_ready(struct http_request *r, const char *rest)
{
    (void)rest;
    r->q.answer = answer_ready;
    return true;
}

/* ---- metrics --------------------------------------------------------------------------------- */

static void answer_metrics(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    r->content_type = METRICS_CONTENT_TYPE;
    metrics_print(&q->view, &r->body);
    http_request_done(r);
}

static bool begin_metrics(struct http_request *r, const char *rest)
{
    (void)rest;
    r->q.answer = answer_metrics;
    return true;
}

/* ---- commands -------------------------------------------------------------------------------- */

struct command_state {
    const struct admin_command *command;
};

/* Set to nothing, the commands stand at the port's root, as Apache's do. */
static const char *command_url(const struct config *cfg)
{
    return cfg->admin_command_url ? cfg->admin_command_url : "";
}

/* Of a command that not everybody may give. error: NULL: none. */
static void respond_command(struct http_request *r, int status, const char *error)
{
    json_t *out = json_object();
    json_object_set_new(out, "command",
                        json_string(r->q.shed       ? "shed_connections"
                                    : r->q.rollback ? "restore"
                                                    : "snapshot"));
    json_object_set_new(out, "error", error ? json_string(error) : json_null());
    if (r->q.shed && !error) {
        shed_print(r->q.shed, out);
    }
    r->status = status;
    respond_json(r, out);
}

static const char only_for_some[] =
    "only for the super user, or who has all permissions by name in the ACL of /";

static void demand_credentials(struct http_request *r)
{
    respond_command(r, HTTP_UNAUTHORIZED,
                    "needs the header Authorization: digest USER:PASSWORD, or ip, or x509 with a "
                    "certificate");
    r->headers[0] =
        (struct http_header){ "WWW-Authenticate", xstrdup("Basic realm=\"ZooKeeper\"") };
}

static void give_backup(struct http_request *r, const struct backup *b)
{
    r->headers[0] = (struct http_header){ "last_zxid", xasprintf("0x%" PRIx64, b->zxid) };
    r->headers[1] = (struct http_header){ "snapshot_size", xasprintf("%" PRId64, b->bytes) };
    if (b->is_kept) {
        close(b->fd);
        respond_command(r, 0, NULL);
        return;
    }
    r->has_file = true;
    r->fd = b->fd;
    r->file_bytes = b->bytes;
    r->content_type = "application/octet-stream";
    r->headers[2] =
        (struct http_header){ "Content-Disposition",
                              xasprintf("attachment; filename=\"snapshot.%" PRIx64 "\"", b->zxid) };
}

static void answer_backup(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    const struct backup *b = q->backup;
    if (b->error == -EACCES) {
        respond_command(r, HTTP_FORBIDDEN, only_for_some);
    } else if (b->error < 0) {
        respond_command(r, HTTP_SERVICE_UNAVAILABLE,
                        b->error == -EAGAIN ? "not serving" : "no snapshot could be written");
    } else {
        give_backup(r, b);
    }
    http_request_done(r);
}

/* Apache has it since 3.9. */
static bool begin_backup(struct http_request *r)
{
    const struct config *cfg = r->arg;
    struct backup *b = xcalloc(1, sizeof(*b));
    const char *streaming = http_request_argument(r, "streaming");
    b->is_kept = streaming && strcasecmp(streaming, "true") != 0;
    r->q.backup = b;
    r->q.answer = answer_backup;
    if (!cfg->admin_snapshot_enabled) {
        respond_command(r, HTTP_SERVICE_UNAVAILABLE, "admin.snapshot.enabled is false");
        return false;
    }
    if (!http_request_asker(r, &b->asker)) {
        demand_credentials(r);
        return false;
    }
    return true;
}

static void answer_shed(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    bool is_allowed = q->shed->is_allowed;
    respond_command(r, is_allowed ? 0 : HTTP_FORBIDDEN, is_allowed ? NULL : only_for_some);
    http_request_done(r);
}

/* Apache has it since 3.10. */
static bool begin_shed(struct http_request *r)
{
    struct shed *shed = shed_parse(&r->upload);
    r->q.answer = answer_shed;
    r->q.shed = shed ? shed : xcalloc(1, sizeof(*shed));
    struct http_origin site = http_request_site(r);
    if (http_origin_is_foreign(&site) || !http_request_asker(r, &r->q.shed->asker)) {
        demand_credentials(r);
        return false;
    }
    if (!shed) {
        respond_command(r, HTTP_BAD_REQUEST, "expected {\"percentage\": N}, from 0 to 100");
    }
    return shed != NULL;
}

static void respond_rollback(struct http_request *r)
{
    json_t *out = json_object();
    rollback_print(r->q.rollback, out);
    r->status = rollback_status(r->q.rollback);
    respond_json(r, out);
}

static void answer_rollback(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    respond_rollback(r);
    http_request_done(r);
}

/* The snapshot may be large, so that it goes to a file, which is gone when it is closed. */
static void answer_greeting(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    const struct config *cfg = r->arg;
    if (q->rollback->outcome == ROLLBACK_DONE) {
        r->upload_fd = unnamed_file_open(cfg->data_dir);
        if (r->upload_fd < 0) {
            respond_command(r, HTTP_NO_ROOM, "cannot write to dataDir");
        }
    } else {
        respond_rollback(r);
    }
    http_request_done(r);
}

/* Apache has it since 3.9. */
static bool greet_rollback(struct http_request *r)
{
    const struct config *cfg = r->arg;
    struct http_origin site = http_request_site(r);
    r->q.rollback = rollback_new();
    r->q.answer = answer_greeting;
    if (!cfg->admin_restore_enabled) {
        respond_command(r, HTTP_SERVICE_UNAVAILABLE, "admin.restore.enabled is false");
        return false;
    }
    if (http_origin_is_foreign(&site) || !http_request_asker(r, &r->q.rollback->asker)) {
        demand_credentials(r);
        return false;
    }
    return true;
}

static bool begin_rollback(struct http_request *r)
{
    if (r->is_cut) {
        respond_command(r, HTTP_NO_ROOM, "no room for it in dataDir");
        return false;
    }
    r->q.rollback->fd = r->upload_fd;
    r->upload_fd = -1;
    r->q.answer = answer_rollback;
    return true;
}

static void answer_command(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    const struct command_state *state = r->state;
    respond_json(r, admin_command_answer(state->command, r->arg, q));
    http_request_done(r);
}

static bool is_named(const char *name, const char *long_name, const char *short_name)
{
    return strcmp(name, long_name) == 0 || strcmp(name, short_name) == 0;
}

static bool begin_command(struct http_request *r, const char *name)
{
    if (*name == '\0') {
        respond(r, 0, text_html, "");
        admin_commands_print_links(command_url(r->arg), &r->body);
        return false;
    }
    if (is_named(name, "snapshot", "snap")) {
        return begin_backup(r);
    }
    if (is_named(name, "restore", "rest") || is_named(name, "shed_connections", "shed")) {
        respond(r, HTTP_METHOD_NOT_ALLOWED, text_plain, "this command needs POST\n");
        return false;
    }
    const struct admin_command *command = admin_command_find(name);
    if (!command) {
        respond_json(r, admin_command_unknown(name));
        return false;
    }
    struct command_state *state = xcalloc(1, sizeof(*state));
    state->command = command;
    r->state = state;
    r->q.answer = answer_command;
    r->q.visitor = xcalloc(1, sizeof(*r->q.visitor));
    http_request_credentials(r, &r->q.visitor->user, &r->q.visitor->password);
    admin_command_ask(command, http_request_argument(r, "traceMask"), &r->q);
    return true;
}

/* ---- the status page ------------------------------------------------------------------------- */

static void answer_status(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    respond_json(r, status_to_json(q));
    http_request_done(r);
}

static bool begin_status(struct http_request *r, const char *rest)
{
    (void)rest;
    r->q.wanted = STATUS_LISTS;
    r->q.answer = answer_status;
    return true;
}

static void answer_znode(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    respond_json(r, znode_to_json(q));
    http_request_done(r);
}

static int export_status(const struct question *q)
{
    const struct znode_view *v = q->znode;
    if (!q->view.is_serving) {
        return HTTP_SERVICE_UNAVAILABLE;
    }
    if (v->err != ZK_OK) {
        return v->err == ZK_NO_NODE ? HTTP_NOT_FOUND : HTTP_FORBIDDEN;
    }
    if (v->subtree->is_too_large) {
        return HTTP_TOO_LARGE;
    }
    return v->subtree->record_count == 0 ? HTTP_CONFLICT : 0; /* the znode is ephemeral */
}

static void answer_export(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    const struct subtree_copy *copy = q->znode->subtree;
    r->status = export_status(q);
    if (r->status != 0) {
        answer_znode(q);
        return;
    }
    int32_t masked = subtree_copy_print(copy, slice_of_str(q->znode->path), &r->body);
    r->content_type = "application/jsonl";
    r->headers[0] = (struct http_header){
        "Export-Counts",
        xasprintf("{\"znodes\": %d, \"ephemerals\": %d, \"unreadable\": %d, \"masked\": %d}",
                  copy->record_count - copy->unreadable_count, copy->ephemeral_count,
                  copy->unreadable_count, masked)
    };
    r->headers[1] = (struct http_header){ "Export-Quotas", xasprintf("%d", copy->quota_count) };
    http_request_done(r);
}

static bool begin_znode(struct http_request *r, const char *rest)
{
    const char *path = http_request_argument(r, "path");
    const char *after = http_request_argument(r, "after");
    struct znode_view *v = xcalloc(1, sizeof(*v));
    v->path = xstrdup(path ? path : "/");
    v->after = after ? xstrdup(after) : NULL;
    http_request_credentials(r, &v->user, &v->password);
    r->q.znode = v;
    r->q.answer = answer_znode;
    if (strcmp(rest, "search") == 0) {
        const char *name = http_request_argument(r, "name");
        v->search = znode_search_new(name ? name : "");
    } else if (strcmp(rest, "export") == 0) {
        v->subtree = xcalloc(1, sizeof(*v->subtree));
        r->q.answer = answer_export;
    }
    return true;
}

/* ---- changes from the status page ------------------------------------------------------------ */

static void respond_edit(struct http_request *r, int status, const char *error)
{
    json_t *out = json_object();
    json_object_set_new(out, "error", error ? json_string(error) : json_null());
    r->status = status;
    respond_json(r, out);
}

static void answer_edit(struct question *q)
{
    static const struct {
        enum zk_err err;
        int status;
        const char *text;
    } answers[] = {
        { ZK_OK, 0, NULL },
        { ZK_AUTH_FAILED, HTTP_FORBIDDEN, "this user and password may not change anything here" },
        { ZK_NO_AUTH, HTTP_FORBIDDEN, "no permission" },
        { ZK_BAD_ARGUMENTS, HTTP_BAD_REQUEST, "no path of a znode" },
        { ZK_MARSHALLING_ERROR, HTTP_TOO_LARGE, "too large" },
        { ZK_NO_NODE, HTTP_NOT_FOUND, "no such znode" },
        { ZK_BAD_VERSION, HTTP_CONFLICT, "somebody else has changed it meanwhile" },
        { ZK_NODE_EXISTS, HTTP_CONFLICT, "it exists already" },
        { ZK_NOT_EMPTY, HTTP_CONFLICT, "it has children" },
        { ZK_NO_CHILDREN_FOR_EPHEMERALS, HTTP_CONFLICT, "an ephemeral znode has no children" },
        { ZK_INVALID_ACL, HTTP_CONFLICT, "the server rejects the parent's ACL for a new znode" },
        { ZK_QUOTA_EXCEEDED, HTTP_CONFLICT, "over the quota" },
    };
    struct http_request *r = (struct http_request *)q;
    const struct znode_edit *e = q->edit;
    size_t i = 0;
    size_t count = sizeof(answers) / sizeof(answers[0]);
    while (i < count && answers[i].err != e->err) {
        i++;
    }
    if (!e->is_answered) {
        respond_edit(r, HTTP_SERVICE_UNAVAILABLE, "no answer: look whether it was carried out");
    } else if (i == count) {
        respond_edit(r, HTTP_CONFLICT, "refused");
    } else {
        respond_edit(r, answers[i].status, answers[i].text);
    }
    http_request_done(r);
}

/* Whoever may change something may send as much as a znode has. */
static void answer_editor(struct question *q)
{
    struct http_request *r = (struct http_request *)q;
    const struct config *cfg = r->arg;
    if (q->edit->err == ZK_OK) {
        r->upload_bytes_max = (size_t)cfg->jute_maxbuffer;
        http_request_done(r);
    } else {
        answer_edit(q);
    }
}

/* Neither PUT nor DELETE can be sent by a page of another site unless we agree to it, which is asked for with OPTIONS. */
static bool greet_edit(struct http_request *r)
{
    struct znode_edit *e = xcalloc(1, sizeof(*e));
    struct http_origin site = http_request_site(r);
    r->q.edit = e;
    r->q.answer = answer_editor;
    if (http_origin_is_foreign(&site) || !http_request_credentials(r, &e->user, &e->password)) {
        respond_edit(r, HTTP_FORBIDDEN, "only for this server's own page, with user and password");
        return false;
    }
    e->is_greeting = true;
    return true;
}

/* PUT with a version changes a znode, without one makes it. */
static bool begin_edit(struct http_request *r)
{
    const char *path = http_request_argument(r, "path");
    const char *version = http_request_argument(r, "version");
    struct znode_edit *e = r->q.edit;
    e->is_greeting = false;
    e->is_answered = false;
    e->type = r->method == HTTP_DELETE ? OP_DELETE : version ? OP_SET_DATA : OP_CREATE;
    int64_t number = -1;
    bool is_valid = !version || number_parse(version, 10, INT32_MIN, INT32_MAX, &number);
    e->version = (int32_t)number;
    e->path = xstrdup(path ? path : "");
    e->data =
        r->upload.len > 0 ? (struct slice){ r->upload.data, (int32_t)r->upload.len } : SLICE_EMPTY;
    http_request_address(r, &e->address);
    r->q.answer = answer_edit;
    if (r->is_cut) {
        respond_edit(r, HTTP_TOO_LARGE, "too large");
        return false;
    }
    if (!is_valid) {
        respond_edit(r, HTTP_BAD_REQUEST, "invalid version");
        return false;
    }
    return true;
}

static bool begin_page(struct http_request *r)
{
    r->content_type = text_html;
    r->policy = page_print(&r->body);
    return false;
}

/* ---- which is where -------------------------------------------------------------------------- */

/* What stands behind the prefix and a slash, "" if nothing does; NULL: it is another path. */
static const char *rest_of(const char *url, const char *prefix)
{
    size_t len = strlen(prefix);
    if (strncmp(url, prefix, len) != 0 || (url[len] != '/' && url[len] != '\0')) {
        return NULL;
    }
    return url[len] == '/' ? url + len + 1 : url + len;
}

static bool begin_none(struct http_request *r)
{
    respond(r, HTTP_NOT_FOUND, text_plain, "there is no such page\n");
    return false;
}

/* Whether it is this command of those that change something, by either of its names. */
static bool is_posted(const struct http_request *r, const char *long_name, const char *short_name)
{
    const char *name = rest_of(r->url, command_url(r->arg));
    return r->method == HTTP_POST && name && is_named(name, long_name, short_name);
}

static bool refuse_method(struct http_request *r)
{
    respond(r, HTTP_METHOD_NOT_ALLOWED, text_plain, "only GET and HEAD are known here\n");
    return false;
}

static bool is_name(const char *name, size_t len, const char *known)
{
    return strlen(known) == len && strncasecmp(name, known, len) == 0;
}

/* Whether a browser may call this server so: by its host's name, by that of a member, or as admin.hosts says. */
static bool is_own_name(const struct config *cfg, const char *name, size_t len)
{
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof(host) - 1);
    if (is_name(name, len, host)) {
        return true;
    }
    for (size_t i = 0; i < cfg->members->server_count; i++) {
        const struct quorum_server *server = &cfg->members->servers[i];
        for (size_t j = 0; j < server->address_count; j++) {
            if (is_name(name, len, server->addresses[j].host)) {
                return true;
            }
        }
    }
    const char *at = cfg->admin_hosts ? cfg->admin_hosts : "";
    for (; *at; at += strspn(at, ", ")) {
        size_t known_len = strcspn(at, ", ");
        if ((known_len == len && strncasecmp(at, name, len) == 0) ||
            (known_len == 1 && *at == '*')) {
            return true;
        }
        at += known_len;
    }
    return false;
}

/* A site can make its own name mean this address, and then read our pages as its own. */
static bool is_misled(const struct http_request *r)
{
    struct http_origin site = http_request_site(r);
    size_t len = 0;
    const char *name = http_origin_claimed_name(&site, &len);
    return name && !is_own_name(r->arg, name, len);
}

static bool refuse_host(struct http_request *r)
{
    respond(r, HTTP_FORBIDDEN, text_plain,
            "This server is not known by the name in the address. Use its IP address, or add the "
            "name to admin.hosts in zoo.cfg.\n");
    return false;
}

static bool is_edit(const struct http_request *r)
{
    const struct config *cfg = r->arg;
    return cfg->admin_editors && (r->method == HTTP_PUT || r->method == HTTP_DELETE) &&
           strcmp(r->url, "/znode") == 0;
}

bool admin_pages_greet(struct http_request *r)
{
    if (is_misled(r)) {
        return false;
    }
    return is_edit(r) ? greet_edit(r) : is_posted(r, "restore", "rest") && greet_rollback(r);
}

bool admin_pages_begin(struct http_request *r)
{
    const struct config *cfg = r->arg;
    const struct {
        const char *path;
        bool (*begin)(struct http_request *r, const char *rest);
    } pages[] = {
        { "/status", begin_status }, { "/znode", begin_znode }, { "/metrics", begin_metrics },
        { "/live", begin_live },     { "/ready", begin_ready }, { command_url(cfg), begin_command },
    };
    if (is_misled(r)) {
        return refuse_host(r);
    }
    if (is_posted(r, "shed_connections", "shed")) {
        return begin_shed(r);
    }
    if (r->q.rollback) {
        return begin_rollback(r);
    }
    if (r->method != HTTP_GET) {
        return is_edit(r) ? begin_edit(r) : refuse_method(r);
    }
    if (strcmp(r->url, "/") == 0) {
        return begin_page(r);
    }
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        const char *rest = rest_of(r->url, pages[i].path);
        if (rest) {
            return pages[i].begin(r, rest);
        }
    }
    return begin_none(r);
}

bool metrics_pages_begin(struct http_request *r)
{
    if (r->method != HTTP_GET) {
        return refuse_method(r);
    }
    return strcmp(r->url, "/metrics") == 0 ? begin_metrics(r, "") : begin_none(r);
}
