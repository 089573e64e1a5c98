/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/commands.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/number.h"
#include "common/xalloc.h"
#include "server/admin/ensemble_json.h"
#include "server/admin/environment.h"
#include "server/admin/fourletter.h"
#include "server/admin/monitor.h"
#include "server/tree/digest_log.h"

/* What an answer is made from, and the object that it goes to. */
struct answer {
    const struct config *cfg;
    const struct question *q;
    const struct server_view *view;
    json_t *out;
};

static void put(json_t *out, const char *key, json_t *value)
{
    json_object_set_new(out, key, value);
}

static void put_int64(json_t *out, const char *key, int64_t value)
{
    put(out, key, json_integer(value));
}

static void put_text(json_t *out, const char *key, const char *text)
{
    put(out, key, text ? json_string(text) : json_null());
}

static void put_error(json_t *out, const char *text)
{
    put_text(out, "error", text);
}

/* Names of znodes are bytes, which JSON has no room for. */
static json_t *bytes_to_json(struct slice bytes)
{
    json_t *text = json_stringn((const char *)bytes.data, slice_size(bytes));
    return text ? text : json_string("(not UTF-8)");
}

/* As monitor_print_ratio: four places. */
static json_t *ratio_to_json(int64_t sum, int64_t count)
{
    struct buf text = BUF_EMPTY;
    monitor_print_ratio(sum, count, &text);
    buf_append(&text, "", 1);
    json_t *value = json_real(strtod((const char *)text.data, NULL));
    buf_fini(&text);
    return value;
}

/* ---- the server's figures -------------------------------------------------------------------- */

static void answer_ruok(const struct answer *a)
{
    (void)a;
}

static void answer_isro(const struct answer *a)
{
    put(a->out, "read_only", json_boolean(a->view->is_read_only));
}

static void answer_trace_mask(const struct answer *a)
{
    put_int64(a->out, "tracemask", a->view->trace_mask);
}

static void put_figure(void *arg, const struct figure *f)
{
    json_t *out = arg;
    switch (f->kind) {
    case FIGURE_GAUGE:
    case FIGURE_COUNTER:
        put_int64(out, f->name, f->number);
        break;
    case FIGURE_RATIO:
        put(out, f->name, ratio_to_json(f->number, f->count));
        break;
    case FIGURE_TIMES:
    case FIGURE_RANKED_TIMES:
        monitor_for_each_time(f, put_figure, out);
        break;
    case FIGURE_TEXT:
        put_text(out, f->name, f->text);
        break;
    }
}

static void answer_monitor(const struct answer *a)
{
    monitor_for_each(a->view, fourletter_version(), put_figure, a->out);
}

static json_t *message_sizes(int64_t last, int64_t min, int64_t max)
{
    json_t *out = json_object();
    put_int64(out, "last_buffer_size", last);
    put_int64(out, "min_buffer_size", min);
    put_int64(out, "max_buffer_size", max);
    return out;
}

static json_t *answer_sizes(const struct server_view *v)
{
    return message_sizes(v->answer_bytes_last, v->answer_bytes_min, v->answer_bytes_max);
}

static json_t *server_stats(const struct answer *a)
{
    const struct server_view *v = a->view;
    json_t *out = json_object();
    put_int64(out, "packets_sent", v->packets_sent);
    put_int64(out, "packets_received", v->packets_received);
    put_int64(out, "fsync_threshold_exceed_count", v->fsync_slow_count);
    put(out, "client_response_stats", answer_sizes(v));
    put_int64(out, "data_dir_size", environment_dir_bytes(a->cfg->data_dir));
    put_int64(out, "log_dir_size", environment_dir_bytes(a->cfg->log_dir));
    put(out, "provider_null", json_false());
    put_text(out, "server_state", v->mode);
    put_int64(out, "last_processed_zxid", v->last_zxid);
    put_int64(out, "outstanding_requests", v->outstanding_count);
    put(out, "avg_latency", ratio_to_json(v->latency_ms_sum, v->latency_count));
    put_int64(out, "max_latency", v->latency_ms_max);
    put_int64(out, "min_latency", v->latency_ms_min);
    put_int64(out, "num_alive_client_connections", v->connection_count);
    put_int64(out, "uptime", v->uptime_ms);
    put_int64(out, "auth_failed_count", v->auth_failed);
    return out;
}

static void answer_server_stats(const struct answer *a)
{
    put_text(a->out, "version", fourletter_version());
    put(a->out, "read_only", json_boolean(a->view->is_read_only));
    put(a->out, "server_stats", server_stats(a));
    if (a->view->has_ensemble && a->view->ensemble.is_leading) {
        const struct ensemble_view *e = &a->view->ensemble;
        put(a->out, "proposal_stats",
            message_sizes(e->proposal_bytes_last, e->proposal_bytes_min, e->proposal_bytes_max));
    }
    put(a->out, "client_response", answer_sizes(a->view));
    put_int64(a->out, "node_count", monitor_node_count(a->view));
}

static void answer_dirs(const struct answer *a)
{
    put_int64(a->out, "datadir_size", environment_dir_bytes(a->cfg->data_dir));
    put_int64(a->out, "logdir_size", environment_dir_bytes(a->cfg->log_dir));
}

static void answer_watch_summary(const struct answer *a)
{
    put_int64(a->out, "num_connections", a->view->data_watch_connections);
    put_int64(a->out, "num_paths", a->view->data_watch_paths);
    put_int64(a->out, "num_total_watches", a->view->data_watch_count);
}

static void answer_last_snapshot(const struct answer *a)
{
    json_t *zxid = json_sprintf("%" PRIx64, a->view->snapshot_zxid);
    put(a->out, "zxid", zxid);
    put_int64(a->out, "timestamp", a->view->snapshot_wall_ms / 1000);
}

/* ---- configuration and environment ----------------------------------------------------------- */

static void put_dir(json_t *out, const char *key, const char *dir)
{
    put(out, key, json_sprintf("%s/version-2", dir));
}

static void answer_configuration(const struct answer *a)
{
    const struct config *cfg = a->cfg;
    put_int64(a->out, "client_port", a->view->client_port);
    put_dir(a->out, "data_dir", cfg->data_dir);
    put_dir(a->out, "data_log_dir", cfg->log_dir);
    put_int64(a->out, "tick_time", cfg->tick_time_ms);
    put_int64(a->out, "max_client_cnxns", cfg->client_cnxns_max);
    put_int64(a->out, "min_session_timeout", cfg->session_timeout_ms_min);
    put_int64(a->out, "max_session_timeout", cfg->session_timeout_ms_max);
    put_int64(a->out, "server_id", a->view->server_id);
    put_int64(a->out, "client_port_listen_backlog", cfg->client_port_backlog);
}

/* Without its secrets, which the file has. */
static void answer_initial_configuration(const struct answer *a)
{
    struct buf text = BUF_EMPTY;
    config_print(a->cfg, &text);
    char *config = buf_take_str(&text);
    put_text(a->out, "initial_configuration", config);
    free(config);
}

/* Lines with key=value become members. */
static void put_lines(json_t *out, const char *prefix, struct buf *text)
{
    char *all = buf_take_str(text);
    char *rest = NULL;
    for (char *line = strtok_r(all, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *value = strchr(line, '=');
        if (value && line[0] != '#') {
            *value = '\0';
            char *key = xasprintf("%s%s", prefix, line);
            put_text(out, key, value + 1);
            free(key);
        }
    }
    free(all);
}

static void answer_environment(const struct answer *a)
{
    struct buf text = BUF_EMPTY;
    environment_print(fourletter_version(), &text);
    put_lines(a->out, "", &text);
}

/* What Apache keeps in Java's properties is the configuration here. */
static void answer_system_properties(const struct answer *a)
{
    struct buf text = BUF_EMPTY;
    config_print(a->cfg, &text);
    put_lines(a->out, "zookeeper.", &text);
}

/* ---- lists ----------------------------------------------------------------------------------- */

/* In brief: without what is its session's. */
static json_t *connection_to_json(const struct connection_view *c, bool is_brief)
{
    json_t *out = json_object();
    put_text(out, "remote_socket_address", c->address);
    put_int64(out, "interest_ops", c->is_reading);
    put_int64(out, "outstanding_requests", c->queued);
    put_int64(out, "packets_received", c->received);
    put_int64(out, "packets_sent", c->sent);
    if (is_brief || c->session_id == 0) {
        return out;
    }
    put_int64(out, "session_id", c->session_id);
    put_text(out, "last_operation", c->last_op);
    put_int64(out, "established", c->established_wall_ms);
    put_int64(out, "session_timeout", c->session_timeout_ms);
    put_int64(out, "last_cxid", c->last_cxid);
    put_int64(out, "last_zxid", c->last_zxid);
    put_int64(out, "last_response_time", c->last_response_ms);
    put_int64(out, "last_latency", c->latency_ms_last);
    put_int64(out, "min_latency", c->latency_ms_min);
    put_int64(out, "avg_latency", c->latency_ms_avg);
    put_int64(out, "max_latency", c->latency_ms_max);
    return out;
}

static json_t *connections(const struct server_lists *lists, bool is_secure, bool is_brief)
{
    json_t *out = json_array();
    const struct connection_view *all = (const void *)lists->connections.data;
    for (size_t i = 0; i < server_lists_connection_count(lists); i++) {
        if (all[i].is_secure == is_secure) {
            json_array_append_new(out, connection_to_json(&all[i], is_brief));
        }
    }
    return out;
}

static void put_connections(const struct answer *a, bool is_brief)
{
    put(a->out, "connections", connections(&a->q->lists, false, is_brief));
    put(a->out, "secure_connections", connections(&a->q->lists, true, is_brief));
}

static void answer_connections(const struct answer *a)
{
    put_connections(a, false);
}

static void answer_stats(const struct answer *a)
{
    answer_server_stats(a);
    put_connections(a, true);
}

/* The array under this key, which is made if it is not there. */
static json_t *array_at(json_t *object, const char *key)
{
    json_t *array = json_object_get(object, key);
    if (!array) {
        array = json_array();
        json_object_set_new(object, key, array);
    }
    return array;
}

static json_t *array_at_number(json_t *object, int64_t number)
{
    char key[32];
    snprintf(key, sizeof(key), "%" PRId64, number);
    return array_at(object, key);
}

static json_t *paths_by_session(const struct path_list *list)
{
    json_t *out = json_object();
    struct session_path *sorted = path_list_sort(list, BY_SESSION);
    for (size_t i = 0; i < list->count; i++) {
        json_array_append_new(array_at_number(out, sorted[i].session_id),
                              bytes_to_json(sorted[i].path));
    }
    free(sorted);
    return out;
}

static void answer_dump(const struct answer *a)
{
    const struct server_lists *lists = &a->q->lists;
    const struct session_view *sessions = (const void *)lists->sessions.data;
    json_t *by_expiry = json_object();
    for (size_t i = 0; a->view->expires_sessions && i < server_lists_session_count(lists); i++) {
        json_array_append_new(array_at_number(by_expiry, sessions[i].expires_ms),
                              json_integer(sessions[i].id));
    }
    put(a->out, "expiry_time_to_session_ids", by_expiry);
    put(a->out, "session_id_to_ephemeral_paths", paths_by_session(&lists->ephemerals));
}

static void answer_watches(const struct answer *a)
{
    put(a->out, "session_id_to_watched_paths", paths_by_session(&a->q->lists.watches));
}

static void answer_watches_by_path(const struct answer *a)
{
    const struct path_list *list = &a->q->lists.watches;
    json_t *out = json_object();
    struct session_path *sorted = path_list_sort(list, BY_PATH);
    for (size_t i = 0; i < list->count; i++) {
        json_t *path = bytes_to_json(sorted[i].path);
        json_array_append_new(array_at(out, json_string_value(path)),
                              json_integer(sorted[i].session_id));
        json_decref(path);
    }
    free(sorted);
    put(a->out, "path_to_session_ids", out);
}

static void answer_hash(const struct answer *a)
{
    enum { DIGEST_VERSION = 2 };
    const struct zxid_digest *all = (const void *)a->q->lists.digests.data;
    json_t *out = json_array();
    for (size_t i = 0; i < a->q->lists.digests.len / sizeof(*all); i++) {
        json_t *one = json_object();
        put_int64(one, "zxid", all[i].zxid);
        put_int64(one, "digest_version", DIGEST_VERSION);
        put_int64(one, "digest", (int64_t)all[i].digest);
        json_array_append_new(out, one);
    }
    put(a->out, "digests", out);
}

/* ---- the ensemble ---------------------------------------------------------------------------- */

static void answer_leader(const struct answer *a)
{
    if (a->view->has_ensemble) {
        ensemble_put_leader(a->view, a->out);
    } else {
        put_error(a->out, "server is not initialized");
    }
}

static void answer_observers(const struct answer *a)
{
    int64_t count = a->view->has_ensemble ? a->view->ensemble.synced_observer_count : 0;
    put_int64(a->out, "synced_observers", count);
    put(a->out, "observers", ensemble_observers(&a->q->lists));
}

static void answer_voting_view(const struct answer *a)
{
    put(a->out, "current_config", ensemble_voting_view(a->view));
}

static void answer_zabstate(const struct answer *a)
{
    if (a->view->has_ensemble) {
        ensemble_put_zabstate(a->view, a->out);
        return;
    }
    put(a->out, "voting", json_false());
    put_text(a->out, "zabstate", "");
}

/* ---- by name --------------------------------------------------------------------------------- */

/* Apache's, in the order in which it lists them. */
static const struct admin_command {
    const char *names[4]; /* the first one is the name, the others are aliases */
    bool needs_serving;
    unsigned wanted;
    enum question_action action;
    void (*answer)(const struct answer *a);
} commands[] = {
    { { "configuration", "conf", "config" }, true, 0, ACT_NOT, answer_configuration },
    { { "connection_stat_reset", "crst" }, true, 0, ACT_RESET_CONNECTIONS, answer_ruok },
    { { "connections", "cons" }, true, LIST_CONNECTIONS, ACT_NOT, answer_connections },
    { { "dirs" }, true, 0, ACT_NOT, answer_dirs },
    { { "dump" }, true, LIST_SESSIONS | LIST_EPHEMERALS, ACT_NOT, answer_dump },
    { { "environment", "env", "envi" }, false, 0, ACT_NOT, answer_environment },
    { { "get_trace_mask", "gtmk" }, false, 0, ACT_NOT, answer_trace_mask },
    { { "hash" }, true, LIST_DIGESTS, ACT_NOT, answer_hash },
    { { "initial_configuration", "icfg" }, false, 0, ACT_NOT, answer_initial_configuration },
    { { "is_read_only", "isro" }, true, 0, ACT_NOT, answer_isro },
    { { "last_snapshot", "lsnp" }, true, 0, ACT_NOT, answer_last_snapshot },
    { { "leader", "lead" }, true, 0, ACT_NOT, answer_leader },
    { { "monitor", "mntr" }, true, 0, ACT_NOT, answer_monitor },
    /* Observers have no figures here that could be reset. */
    { { "observer_connection_stat_reset", "orst" }, true, 0, ACT_NOT, answer_ruok },
    { { "observers", "obsr" }, true, LIST_LEARNERS, ACT_NOT, answer_observers },
    { { "ruok" }, false, 0, ACT_NOT, answer_ruok },
    { { "server_stats", "srvr" }, true, 0, ACT_NOT, answer_server_stats },
    { { "set_trace_mask", "stmk" }, false, 0, ACT_SET_TRACE_MASK, answer_trace_mask },
    { { "stat_reset", "srst" }, true, 0, ACT_RESET_SERVER, answer_ruok },
    { { "stats", "stat" }, true, LIST_CONNECTIONS, ACT_NOT, answer_stats },
    { { "system_properties", "sysp" }, false, 0, ACT_NOT, answer_system_properties },
    { { "voting_view" }, true, 0, ACT_NOT, answer_voting_view },
    { { "watch_summary", "wchs" }, true, 0, ACT_NOT, answer_watch_summary },
    { { "watches", "wchc" }, true, LIST_WATCHES, ACT_NOT, answer_watches },
    { { "watches_by_path", "wchp" }, true, LIST_WATCHES, ACT_NOT, answer_watches_by_path },
    { { "zabstate" }, true, 0, ACT_NOT, answer_zabstate },
};
enum { COMMANDS = sizeof(commands) / sizeof(commands[0]) };

const struct admin_command *admin_command_find(const char *name)
{
    for (size_t i = 0; i < COMMANDS; i++) {
        for (const char *const *known = commands[i].names; *known; known++) {
            if (strcmp(*known, name) == 0) {
                return &commands[i];
            }
        }
    }
    return NULL;
}

void admin_commands_print_links(const char *url, struct buf *out)
{
    for (size_t i = 0; i < COMMANDS; i++) {
        const char *name = commands[i].names[0];
        buf_printf(out, "<a href=\"%s/%s\">%s</a>\n<br/>\n", url, name, name);
    }
}

void admin_command_ask(const struct admin_command *c, const char *argument, struct question *q)
{
    q->wanted = c->wanted;
    q->action = c->action;
    if (c->action == ACT_SET_TRACE_MASK &&
        !(argument && number_parse(argument, 10, INT64_MIN, INT64_MAX, &q->trace_mask))) {
        q->action = ACT_NOT;
    }
}

json_t *admin_command_answer(const struct admin_command *c, const struct config *cfg,
                             const struct question *q)
{
    json_t *out = json_object();
    const struct answer a = { cfg, q, &q->view, out };
    if (c->needs_serving && !q->view.is_serving) {
        put_error(out, "This ZooKeeper instance is not currently serving requests");
    } else if (c->action == ACT_SET_TRACE_MASK && q->action == ACT_NOT) {
        put_error(out, "setTraceMask requires long traceMask argument");
    } else {
        c->answer(&a);
    }
    put_text(out, "command", c->names[0]);
    if (!json_object_get(out, "error")) {
        put_error(out, NULL);
    }
    return out;
}

json_t *admin_command_unknown(const char *name)
{
    json_t *out = json_object();
    json_t *error = json_sprintf("Unknown command: %s", name);
    put_text(out, "command", error ? name : "");
    put(out, "error", error ? error : json_string("Unknown command, and no UTF-8"));
    return out;
}
