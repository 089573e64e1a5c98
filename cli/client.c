/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/buf.h"
#include "common/clock.h"
#include "common/hosts.h"
#include "common/proto/pin_path.h"
#include "common/xalloc.h"
#include "cli/cli.h"
#include "cli/client_parts.h"
#include "cli/interrupt.h"
#include "common/proto/opcode.h"
#include "client/libzookeeper/private_calls.h"
#include "client/libzookeeper/transport.h"

enum { SIDE_LOOK_MS = 2000, SIDE_RETRY_MS = 2000, DELAY_MS = 3000, NEXT_MS = 2000 };

/* A watch event, or a new state of the session. It waits in the same queue as the answers, which have a client. */
struct arrived_event {
    struct queue_item item;
    struct client *client; /* NULL */
    int type;
    int state;
    bool is_refused; /* a login */
    char *path;
};
_Static_assert(offsetof(struct arrived_event, client) == offsetof(struct answer, client),
               "both kinds of arrivals begin alike");

/* ---- events ---------------------------------------------------------------------------------- */

void client_on_watch(zhandle_t *zh, int type, int state, const char *path, void *ctx)
{
    (void)zh;
    struct client *c = ctx;
    if (type == ZOO_SESSION_EVENT) {
        return; /* on_session hears of it once */
    }
    struct arrived_event *event = xcalloc(1, sizeof(*event));
    event->type = type;
    event->state = state;
    event->path = xstrdup(path);
    thread_queue_push(&c->arrivals, &event->item);
}

static void on_session(zhandle_t *zh, int type, int state, const char *path, void *ctx)
{
    (void)zh;
    (void)path;
    struct client *c = ctx;
    if (type == ZOO_SESSION_EVENT) {
        struct arrived_event *event = xcalloc(1, sizeof(*event));
        event->type = type;
        event->state = state;
        thread_queue_push(&c->arrivals, &event->item);
    }
}

static void on_received(void *arg, const void *data, size_t len)
{
    struct client *c = arg;
    event_zxids_receive(&c->event_zxids, data, len);
}

/* libzookeeper would go on trying. */
static void on_refused(void *arg)
{
    struct client *c = arg;
    struct arrived_event *event = xcalloc(1, sizeof(*event));
    event->type = ZOO_SESSION_EVENT;
    event->state = ZOO_AUTH_FAILED_STATE;
    event->is_refused = true;
    thread_queue_push(&c->arrivals, &event->item);
}

static const char *event_state_name(int state)
{
    return state == ZOO_CONNECTED_STATE         ? "SyncConnected"
           : state == ZOO_READONLY_STATE        ? "ConnectedReadOnly"
           : state == ZOO_EXPIRED_SESSION_STATE ? "Expired"
           : state == ZOO_AUTH_FAILED_STATE     ? "AuthFailed"
                                                : "Disconnected";
}

static const char *event_type_name(int type)
{
    return type == EVENT_NODE_CREATED        ? "NodeCreated"
           : type == EVENT_NODE_DELETED      ? "NodeDeleted"
           : type == EVENT_NODE_DATA_CHANGED ? "NodeDataChanged"
                                             : "NodeChildrenChanged";
}

void client_tell(struct client *c, int type, const char *path, int64_t zxid)
{
    c->on_event(c->arg, "SyncConnected", event_type_name(type), path, zxid);
}

static void on_node_event(struct client *c, int type, const char *path)
{
    bool is_child_event = type == EVENT_NODE_CHILDREN_CHANGED;
    unsigned gone = is_child_event               ? WATCH_CHILDREN
                    : type == EVENT_NODE_DELETED ? WATCH_DATA | WATCH_CHILDREN
                                                 : WATCH_DATA;
    int64_t zxid = event_zxids_take(&c->event_zxids, type, c->chroot, path);
    watch_list_remove(&c->watches, path, gone);
    if (!watch_list_covers(&c->watches, path, is_child_event)) {
        client_tell(c, type, path, zxid);
    }
}

static void on_arrived_event(struct client *c, const struct arrived_event *event)
{
    if (!c->zh) {
        return; /* of a session that has been closed */
    }
    if (event->path) {
        on_node_event(c, event->type, event->path);
        return;
    }
    c->connections += event->state == ZOO_CONNECTED_STATE || event->state == ZOO_READONLY_STATE;
    if (event->is_refused || (event->state == ZOO_AUTH_FAILED_STATE && !c->is_adding_auth)) {
        c->is_refused = true;
    }
    c->is_expired |=
        event->state == ZOO_EXPIRED_SESSION_STATE || event->state == ZOO_AUTH_FAILED_STATE;
    c->on_event(c->arg, event_state_name(event->state), "None", NULL, EVENT_ZXID_UNKNOWN);
}

static void on_arrived_answer(struct client *c, struct answer *a)
{
    a->has_arrived = true;
    a->connection = c->connections;
    if (a->watched && (a->rc == ZOK || (a->rc == ZNONODE && a->watches_absence))) {
        watch_list_add(&c->watches, a->watched, a->watch_kind);
    }
    if (a->is_abandoned) {
        answer_free(a);
    }
}

static void take_queue(struct client *c)
{
    struct queue_item *next;
    for (struct queue_item *it = thread_queue_pop_all(&c->arrivals); it; it = next) {
        next = it->next;
        struct answer *answer = (struct answer *)it;
        if (answer->client) {
            on_arrived_answer(c, answer);
        } else {
            struct arrived_event *event = (struct arrived_event *)it;
            on_arrived_event(c, event);
            free(event->path);
            free(event);
        }
    }
}

static void close_handle(struct client *c)
{
    zhandle_t *zh = c->zh;
    c->zh = NULL;
    libzookeeper_close_threaded(zh);
}

/* A session whose login was refused ends, or libzookeeper would try again for ever. */
static void take_arrivals(struct client *c)
{
    take_queue(c);
    if (c->is_refused && c->zh) {
        close_handle(c);
        take_queue(c);
    }
}

static void on_side_event(void *arg, int32_t type, struct slice path, int64_t zxid)
{
    struct client *c = arg;
    size_t skip = strlen(c->chroot);
    if (slice_size(path) < skip) {
        return;
    }
    char *own = xstrndup((const char *)path.data + skip, slice_size(path) - skip);
    client_tell(c, type, *own ? own : "/", zxid);
    free(own);
}

/* ---- the session ----------------------------------------------------------------------------- */

static void warn_of_pins(const char *text)
{
    fprintf(stderr, "zkcli: warning: %s\n", text);
}

void client_init(struct client *c, client_on_event on_event, void *arg)
{
    *c = (struct client){
        .chroot = xstrdup(""), .timeout_ms = 30000, .on_event = on_event, .arg = arg
    };
    if (thread_queue_init(&c->arrivals) != 0 || event_zxids_init(&c->event_zxids) != 0) {
        perror("zkcli: cannot create an event queue");
        exit(CLI_MISUSED);
    }
    const struct sync_session_settings side = { .session_timeout_ms = 30000,
                                                .reply_timeout_ms = SIDE_TIMEOUT_S * 1000,
                                                .frame_bytes_max = 1 << 26,
                                                .allows_read_only = true,
                                                .on_event = on_side_event,
                                                .arg = c };
    sync_session_init(&c->side, &side);
    acl_pins_init(&c->pins, &c->security, warn_of_pins);
    zoo_set_debug_level(0);
}

static void forget_ephemerals(struct client *c)
{
    for (size_t i = 0; i < c->ephemeral_count; i++) {
        free(c->ephemeral[i]);
    }
    free(c->ephemeral);
    c->ephemeral = NULL;
    c->ephemeral_count = 0;
}

void client_close(struct client *c)
{
    sync_session_close(&c->side);
    if (c->zh) {
        close_handle(c);
    }
    take_arrivals(c);
    acl_pins_reset(&c->pins);
    watch_list_clear(&c->watches);
    forget_ephemerals(c);
    c->is_expired = c->is_refused = c->is_adding_auth = false;
}

void client_fini(struct client *c)
{
    client_close(c);
    sync_session_fini(&c->side);
    acl_pins_fini(&c->pins);
    thread_queue_fini(&c->arrivals);
    transport_set_plan(NULL);
    event_zxids_fini(&c->event_zxids);
    tls_context_unref(c->tls);
    security_fini(&c->security);
    free(c->addresses);
    hosts_free(c->servers, c->server_count);
    free(c->hosts);
    free(c->chroot);
}

bool client_is_pin_root(const struct client *c, const char *path)
{
    size_t len = strlen(c->chroot);
    return strncmp(PIN_ROOT, c->chroot, len) == 0 && strcmp(&PIN_ROOT[len], path) == 0;
}

void client_keep_auth(struct client *c, const char *scheme, const char *auth)
{
    c->is_adding_auth = false;
    auth_list_add(&c->security.auths, scheme, auth);
    if (sync_session_is_open(&c->side)) {
        sync_session_auth(&c->side, scheme, auth);
    }
}

/* Finds the addresses that the servers have now. */
static void look_up(struct client *c, const char *hosts)
{
    free(c->addresses);
    c->addresses = NULL;
    c->address_count = 0;
    hosts_free(c->servers, c->server_count);
    c->servers = hosts_split(hosts, &c->server_count);
    for (size_t i = 0; i < c->server_count; i++) {
        struct address *found;
        size_t count;
        /* AI_ADDRCONFIG does not count the loopback interface. */
        if (address_find(&c->servers[i], AI_ADDRCONFIG, &found, &count) == NULL ||
            address_find(&c->servers[i], 0, &found, &count) == NULL) {
            c->addresses =
                xrealloc(c->addresses, (c->address_count + count) * sizeof(*c->addresses));
            memcpy(c->addresses + c->address_count, found, count * sizeof(*found));
            c->address_count += count;
            free(found);
        }
    }
}

/* With the files as they are now, or as they were when they could last be read. */
static void plan_transport(struct client *c)
{
    free(security_reload_tls(&c->security, &c->tls));
    transport_set_plan(&(struct transport_plan){ .tls = c->tls,
                                                 .security = &c->security,
                                                 .may_wait = true,
                                                 .on_refused = on_refused,
                                                 .on_received = on_received,
                                                 .arg = c,
                                                 .addresses = c->addresses,
                                                 .count = c->address_count });
}

/* The addresses as libzookeeper takes them, which the caller frees. */
static char *list_addresses(const struct client *c)
{
    struct buf list = BUF_EMPTY;
    for (size_t i = 0; i < c->address_count; i++) {
        buf_printf(&list, "%s%s", i > 0 ? "," : "", c->addresses[i].text);
    }
    buf_append_str(&list, c->chroot);
    return buf_take_str(&list);
}

/* Waits for the name server. */
static bool begin_session(struct client *c)
{
    char *hosts = NULL;
    char *error = NULL;
    if (hosts_parse(c->hosts, &hosts, &error) != 0) {
        free(error);
        return false;
    }
    look_up(c, hosts);
    free(hosts);
    plan_transport(c);
    if (c->address_count == 0) {
        return false;
    }
    char *list = list_addresses(c);
    c->zh = zookeeper_init(list, on_session, c->timeout_ms, NULL, c,
                           c->accepts_read_only ? ZOO_READONLY : 0);
    free(list);
    if (c->zh) {
        zoo_set_servers_resolution_delay(c->zh, -1); /* by default with each answer */
    }
    for (size_t i = 0; c->zh && i < c->security.auths.count; i++) {
        const struct auth *auth = &c->security.auths.entry[i];
        if (strcmp(auth->scheme, "sasl") != 0) { /* it logs in before the session begins */
            zoo_add_auth(c->zh, auth->scheme, auth->credentials, (int)strlen(auth->credentials),
                         NULL, NULL);
        }
    }
    return c->zh != NULL;
}

bool client_connect(struct client *c, const char *hosts)
{
    char *own = xstrdup(hosts); /* may be c->hosts */
    client_close(c);
    free(c->hosts);
    c->hosts = own;
    const char *slash = strchr(own, '/');
    free(c->chroot);
    c->chroot = xstrdup(slash && slash[1] ? slash : "");
    return begin_session(c);
}

void client_renew(struct client *c)
{
    take_arrivals(c);
    if (c->is_refused || (c->zh && c->is_expired)) {
        client_close(c);
        begin_session(c);
    }
}

bool client_is_open(const struct client *c)
{
    return c->zh != NULL || c->is_refused;
}

static bool is_connected(const struct client *c)
{
    int state = c->zh ? zoo_state(c->zh) : 0;
    return state == ZOO_CONNECTED_STATE || state == ZOO_READONLY_STATE;
}

bool client_wait_connected(struct client *c, int timeout_ms)
{
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    while (!is_connected(c)) {
        int64_t left_ms = deadline_ms - clock_now_ms();
        if (left_ms <= 0 || !c->zh || is_unrecoverable(c->zh) || interrupt_take()) {
            return false;
        }
        client_turn(c, -1, (int)left_ms);
    }
    return true;
}

/* A server that serves nobody without an identity has ended this one with the probe. What is asked next may be an addauth, or
 * is to have the same answer, and not that of a broken connection. */
static void await_next_connection(struct client *c, unsigned ended)
{
    int64_t deadline_ms = clock_now_ms() + NEXT_MS;
    for (int64_t left_ms = NEXT_MS; left_ms > 0 && c->connections == ended;
         left_ms = deadline_ms - clock_now_ms()) {
        client_turn(c, -1, (int)left_ms);
    }
}

bool client_reach(struct client *c, void (*on_delay)(void *arg))
{
    int64_t delay_ms = clock_now_ms() + DELAY_MS;
    size_t servers = c->address_count;
    if (is_connected(c)) {
        return true;
    }
    do {
        struct answer *probe = client_exists(c, "/", false); /* only to hear of the next failure */
        /* Nothing is to follow before its answer: an Apache server without a quorum refuses a change at once, in front of what
         * was asked before, and libzookeeper takes that for the end. */
        while (!probe->has_arrived) {
            int64_t left_ms = delay_ms - clock_now_ms();
            if (on_delay && left_ms <= 0) {
                on_delay(c->arg);
                on_delay = NULL;
            }
            client_turn(c, -1, on_delay ? (int)left_ms : -1);
            if (interrupt_take()) {
                servers = 1;
                break;
            }
        }
        if (probe->has_arrived && probe->rc == ZSESSIONCLOSEDREQUIRESASLAUTH) {
            await_next_connection(c, probe->connection);
        }
        answer_free(probe);
    } while (!is_connected(c) && !c->is_refused && --servers > 0);
    return is_connected(c);
}

const char *client_state(const struct client *c)
{
    if (!c->zh) {
        return c->is_refused ? "AUTH_FAILED" : "CLOSED";
    }
    int state = zoo_state(c->zh);
    return state == ZOO_CONNECTED_STATE         ? "CONNECTED"
           : state == ZOO_READONLY_STATE        ? "CONNECTEDREADONLY"
           : state == ZOO_ASSOCIATING_STATE     ? "ASSOCIATING"
           : state == ZOO_AUTH_FAILED_STATE     ? "AUTH_FAILED"
           : state == ZOO_EXPIRED_SESSION_STATE ? "CLOSED"
                                                : "CONNECTING";
}

/* ---- waiting --------------------------------------------------------------------------------- */

bool client_has_persistent_watches(const struct client *c)
{
    for (size_t i = 0; i < c->watches.count; i++) {
        if (c->watches.entry[i].kinds & (WATCH_PERSISTENT | WATCH_RECURSIVE)) {
            return true;
        }
    }
    return false;
}

/* The side session lives as long as it has watches. */
static void care_for_side(struct client *c)
{
    if (!client_has_persistent_watches(c) ||
        (sync_session_is_open(&c->side) && sync_session_process_events(&c->side))) {
        return;
    }
    int64_t now_ms = clock_now_ms();
    if (is_connected(c) && now_ms - c->side_tried_ms >= SIDE_RETRY_MS) {
        c->side_tried_ms = now_ms;
        client_open_side(c);
    }
}

bool client_turn(struct client *c, int fd, int timeout_ms)
{
    zk_assert(c->batch == BATCH_NONE);
    if (client_has_persistent_watches(c) && (timeout_ms < 0 || timeout_ms > SIDE_LOOK_MS)) {
        timeout_ms = SIDE_LOOK_MS;
    }
    struct pollfd fds[] = { { .fd = thread_queue_fd(&c->arrivals), .events = POLLIN },
                            { .fd = c->side.fd, .events = POLLIN },
                            { .fd = fd, .events = POLLIN } };
    if (interrupt_poll(fds, 3, timeout_ms) < 0) {
        return false;
    }
    take_arrivals(c);
    care_for_side(c);
    return fds[2].revents != 0;
}

int client_wait(struct client *c, struct answer *a, int64_t deadline_ms)
{
    take_arrivals(c);
    while (!a->has_arrived) {
        int64_t left_ms = deadline_ms ? deadline_ms - clock_now_ms() : INT32_MAX;
        if (left_ms <= 0) {
            return CLIENT_TOO_LATE;
        }
        client_turn(c, -1, deadline_ms ? (int)left_ms : -1);
        if (!a->has_arrived && interrupt_take()) {
            return CLIENT_INTERRUPTED;
        }
    }
    return a->rc != ZOK && c->is_refused ? ZAUTHFAILED : a->rc;
}
