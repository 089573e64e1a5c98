/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/assert.h"
#include "common/number.h"
#include "common/properties.h"
#include "common/xalloc.h"
#include "server/core/quorum_config.h"

static const char server_form[] =
    "expected server.N=host:port:port[:participant|:observer][|...][;[[host:]port][;[host:]port]]";

/* Behind the version of a static one. For Java's Properties it is a comment. */
static const char since[] = "\n#since=";

static bool parse_port(const char *s, size_t len, int *out)
{
    int64_t port;
    if (!number_parse_digits(s, len, 10, 65535, &port)) {
        return false;
    }
    *out = (int)port;
    return true;
}

/* The N of `server.N`; false if the key has another prefix or N is no number. */
static bool parse_key(const char *key, const char *prefix, int64_t *number)
{
    size_t len = strlen(prefix);
    return strncmp(key, prefix, len) == 0 &&
           number_parse_digits(key + len, strlen(key + len), 10, INT64_MAX, number);
}

bool quorum_config_is_key(const char *key)
{
    int64_t number;
    return parse_key(key, "server.", &number) || parse_key(key, "weight.", &number) ||
           parse_key(key, "group.", &number);
}

static struct quorum_server *find_server(const struct quorum_config *c, int64_t sid)
{
    const struct quorum_server *found = quorum_config_find(c, sid);
    return found ? &c->servers[found - c->servers] : NULL;
}

/* Cuts the text up to the next ':' off *rest, or a bracketed address with the ':' behind it. */
static bool take_part(const char **rest, const char *end, const char **part, size_t *len)
{
    const char *p = *rest;
    if (p < end && *p == '[') {
        const char *close = memchr(p, ']', (size_t)(end - p));
        if (!close || (close + 1 < end && close[1] != ':')) {
            return false;
        }
        *part = p + 1;
        *len = (size_t)(close - p - 1);
        *rest = close + 1 < end ? close + 2 : end;
        return *len > 0;
    }
    const char *colon = p < end ? memchr(p, ':', (size_t)(end - p)) : NULL;
    *part = p;
    *len = (size_t)((colon ? colon : end) - p);
    *rest = colon ? colon + 1 : end;
    return *len > 0;
}

static bool equals(const char *part, size_t len, const char *word)
{
    return len == strlen(word) && strncasecmp(part, word, len) == 0;
}

/* A role may follow each address, but only one and the same. */
static bool parse_role(const char *part, size_t len, struct quorum_server *server, bool *has_role)
{
    bool is_observer = equals(part, len, "observer");
    if (!(is_observer || equals(part, len, "participant")) ||
        (*has_role && is_observer != server->is_observer)) {
        return false;
    }
    *has_role = true;
    server->is_observer = is_observer;
    return true;
}

/* No host has a character that would need an escape somewhere. */
static bool is_host(const char *part, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)part[i];
        bool is_alnum = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
        if (!is_alnum && !strchr("-._:%", c)) {
            return false;
        }
    }
    return true;
}

/* In its place by host, as Apache sorts them. */
static void insert_address(struct quorum_server *server, const struct quorum_address *address)
{
    server->addresses =
        xrealloc(server->addresses, (server->address_count + 1) * sizeof(*server->addresses));
    size_t at = server->address_count++;
    while (at > 0 && strcmp(server->addresses[at - 1].host, address->host) > 0) {
        server->addresses[at] = server->addresses[at - 1];
        at--;
    }
    server->addresses[at] = *address;
}

/* host:port:port[:role] */
static bool parse_address(const char *p, const char *end, struct quorum_server *server,
                          bool *has_role)
{
    const char *host;
    const char *part;
    size_t host_len;
    size_t len;
    struct quorum_address address = { NULL, 0, 0 };
    if (!take_part(&p, end, &host, &host_len) || !is_host(host, host_len) ||
        !take_part(&p, end, &part, &len) || !parse_port(part, len, &address.quorum_port) ||
        !take_part(&p, end, &part, &len) || !parse_port(part, len, &address.election_port)) {
        return false;
    }
    if (p < end && (!take_part(&p, end, &part, &len) || p < end ||
                    !parse_role(part, len, server, has_role))) {
        return false;
    }
    address.host = xstrndup(host, host_len);
    insert_address(server, &address);
    return true;
}

/* [[host:]port] */
static bool parse_client(const char *p, const char *end, struct client_address *client)
{
    const char *part;
    size_t len;
    if (p == end) {
        return true;
    }
    if (!take_part(&p, end, &part, &len)) {
        return false;
    }
    if (p < end) {
        if (!is_host(part, len)) {
            return false;
        }
        client->host = equals(part, len, "0.0.0.0") ? NULL : xstrndup(part, len);
        if (!take_part(&p, end, &part, &len) || p < end) {
            return false;
        }
    }
    return parse_port(part, len, &client->port);
}

static bool parse_server(const char *value, struct quorum_server *server)
{
    const char *semicolon = strchr(value, ';');
    const char *end = semicolon ? semicolon : value + strlen(value);
    const char *p = value;
    bool has_role = false;
    for (;;) {
        const char *bar = memchr(p, '|', (size_t)(end - p));
        if (!parse_address(p, bar ? bar : end, server, &has_role)) {
            return false;
        }
        if (!bar) {
            break;
        }
        p = bar + 1;
    }
    if (!semicolon) {
        return true;
    }
    const char *second = strchrnul(semicolon + 1, ';');
    return parse_client(semicolon + 1, second, &server->clients[CLIENT_ENTRANCE_PLAIN]) &&
           (*second == '\0' || parse_client(second + 1, second + strlen(second),
                                            &server->clients[CLIENT_ENTRANCE_SECURE]));
}

static void insert_server(struct quorum_config *c, const struct quorum_server *server)
{
    struct quorum_server *old = find_server(c, server->sid);
    if (old) {
        quorum_server_fini(old);
        *old = *server;
        return;
    }
    c->servers = xrealloc(c->servers, (c->server_count + 1) * sizeof(*c->servers));
    size_t at = c->server_count++;
    while (at > 0 && c->servers[at - 1].sid > server->sid) {
        c->servers[at] = c->servers[at - 1];
        at--;
    }
    c->servers[at] = *server;
}

bool quorum_config_add(struct quorum_config *c, const char *key, const char *value,
                       const char **error)
{
    struct quorum_server server = { .weight = 1, .group = -1 };
    if (!parse_key(key, "server.", &server.sid)) {
        return true;
    }
    if (c->server_count == QUORUM_SERVERS_MAX && !find_server(c, server.sid)) {
        *error = "there are more than 255 servers";
        return false;
    }
    if (!parse_server(value, &server)) {
        quorum_server_fini(&server);
        *error = server_form;
        return false;
    }
    insert_server(c, &server);
    return true;
}

static bool set_group(struct quorum_config *c, int64_t group, const char *value,
                      const char **error)
{
    const char *p = value;
    const char *end = value + strlen(value);
    do {
        const char *part;
        size_t len;
        int64_t sid;
        if (!take_part(&p, end, &part, &len) ||
            !number_parse_digits(part, len, 10, INT64_MAX, &sid)) {
            *error = "expected group.G=N[:N]...";
            return false;
        }
        struct quorum_server *server = find_server(c, sid);
        if (!server) {
            *error = "the group names a server that has no server.N line";
            return false;
        }
        if (server->group >= 0 && server->group != group) {
            *error = "a server is in two groups";
            return false;
        }
        server->group = group;
        c->has_groups = true;
    } while (p < end);
    return true;
}

bool quorum_config_annotate(struct quorum_config *c, const char *key, const char *value,
                             const char **error)
{
    int64_t number;
    if (parse_key(key, "group.", &number)) {
        return set_group(c, number, value, error);
    }
    if (!parse_key(key, "weight.", &number)) {
        return true;
    }
    struct quorum_server *server = find_server(c, number);
    if (!server) {
        return true; /* its line was left when the server went */
    }
    if (!number_parse_digits(value, strlen(value), 10, INT32_MAX, &server->weight)) {
        *error = "expected a weight of 0 or more";
        return false;
    }
    c->has_weights = true;
    return true;
}

/* ---- writing ---------------------------------------------------------------------------------- */

static void put_host(struct buf *out, const char *host)
{
    buf_printf(out, strchr(host, ':') ? "[%s]" : "%s", host);
}

void quorum_config_print_sids(const struct quorum_config *c, struct buf *out)
{
    for (size_t i = 0; i < c->server_count; i++) {
        buf_printf(out, " %" PRId64, c->servers[i].sid);
    }
}

void quorum_config_print_server(const struct quorum_server *server, struct buf *out)
{
    for (size_t i = 0; i < server->address_count; i++) {
        const struct quorum_address *address = &server->addresses[i];
        buf_append_str(out, i > 0 ? "|" : "");
        put_host(out, address->host);
        buf_printf(out, ":%d:%d", address->quorum_port, address->election_port);
    }
    buf_append_str(out, server->is_observer ? ":observer" : ":participant");
    int written = 0; /* separators */
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        const struct client_address *client = &server->clients[i];
        if (client->port > 0) {
            for (; written <= i; written++) {
                buf_append_str(out, ";");
            }
            put_host(out, client->host ? client->host : "0.0.0.0");
            buf_printf(out, ":%d", client->port);
        }
    }
}

/* All members on the line of the first one, since a key counts only once. */
static void print_group(const struct quorum_config *c, size_t first, struct buf *out)
{
    int64_t group = c->servers[first].group;
    for (size_t i = 0; i < first; i++) {
        if (c->servers[i].group == group) {
            return;
        }
    }
    buf_printf(out, "group.%" PRId64 "=%" PRId64, group, c->servers[first].sid);
    for (size_t i = first + 1; i < c->server_count; i++) {
        if (c->servers[i].group == group) {
            buf_printf(out, ":%" PRId64, c->servers[i].sid);
        }
    }
    buf_append_str(out, "\n");
}

void quorum_config_print(const struct quorum_config *c, struct buf *out)
{
    for (size_t i = 0; i < c->server_count; i++) {
        buf_printf(out, "server.%" PRId64 "=", c->servers[i].sid);
        quorum_config_print_server(&c->servers[i], out);
        buf_append_str(out, "\n");
    }
    for (size_t i = 0; i < c->server_count; i++) {
        if (c->servers[i].group >= 0) {
            print_group(c, i, out);
        }
    }
    for (size_t i = 0; i < c->server_count; i++) {
        if (c->servers[i].group >= 0) {
            buf_printf(out, "weight.%" PRId64 "=%" PRId64 "\n", c->servers[i].sid,
                       c->servers[i].weight);
        }
    }
}

/* ---- as a whole ------------------------------------------------------------------------------- */

bool quorum_config_finish(struct quorum_config *c, int64_t version, const char **error)
{
    zk_assert(!c->text);
    for (size_t i = 0; i < c->server_count; i++) {
        const struct quorum_server *server = &c->servers[i];
        c->voter_count += !server->is_observer;
        if (server->group < 0 && !server->is_observer && c->has_groups) {
            *error = "there are groups, but a voting server is in none of them";
            return false;
        }
    }
    if (c->has_weights && !c->has_groups) {
        *error = "there are weights, but no groups that they count in";
        return false;
    }
    c->version = version;
    struct buf text = BUF_EMPTY;
    quorum_config_print(c, &text);
    buf_printf(&text, "version=%" PRIx64, c->is_static ? 0 : (uint64_t)version);
    c->text = buf_take_str(&text);
    c->message = c->is_static ? xasprintf("%s%s%" PRIx64, c->text, since, (uint64_t)version)
                              : xstrdup(c->text);
    return true;
}

static struct quorum_server copy_server(const struct quorum_server *from,
                                        const struct quorum_server *place)
{
    struct quorum_server server = *from;
    server.addresses = xcalloc(place->address_count, sizeof(*server.addresses));
    server.address_count = place->address_count;
    for (size_t i = 0; i < place->address_count; i++) {
        server.addresses[i] = place->addresses[i];
        server.addresses[i].host = xstrdup(place->addresses[i].host);
    }
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        const struct client_address *client = &place->clients[i];
        server.clients[i].host = client->host ? xstrdup(client->host) : NULL;
        server.clients[i].port = client->port;
    }
    return server;
}

struct quorum_config *quorum_config_derive(const struct quorum_config *c,
                                           const struct quorum_config *places, int64_t version,
                                           bool is_static)
{
    const char *error;
    struct quorum_config *new = quorum_config_new();
    new->has_groups = c->has_groups;
    new->has_weights = c->has_weights;
    new->is_static = is_static;
    for (size_t i = 0; i < c->server_count; i++) {
        const struct quorum_server *from = &c->servers[i];
        const struct quorum_server *place = places ? quorum_config_find(places, from->sid) : NULL;
        struct quorum_server server = copy_server(from, place ? place : from);
        insert_server(new, &server);
    }
    bool ok = quorum_config_finish(new, version, &error);
    zk_assert(ok);
    return new;
}

struct quorum_config *quorum_config_new_sole(const struct quorum_server *server, int64_t version,
                                             bool is_static)
{
    struct quorum_server voter = *server;
    voter.is_observer = false;
    voter.weight = 1;
    voter.group = -1;
    const struct quorum_config sole = { .servers = &voter, .server_count = 1 };
    return quorum_config_derive(&sole, NULL, version, is_static);
}

/* Java's Long.parseLong(text, 16). */
static bool parse_version(const char *text, int64_t *out)
{
    uint64_t value = 0;
    size_t len = strlen(text);
    for (size_t i = 0; i < len; i++) {
        const char *digits = "0123456789abcdef";
        const char *digit = strchr(digits, text[i] | (text[i] > '9' ? 0x20 : 0));
        if (!digit) {
            return false;
        }
        value = value << 4 | (uint64_t)(digit - digits);
    }
    *out = (int64_t)value;
    return len > 0 && len <= 16 && *out >= 0;
}

struct pass {
    struct quorum_config *c;
    int64_t version; /* -1: none has been seen */
    const char **error;
};

/* -1: it does not say. */
static int64_t parse_since(const char *text, size_t len)
{
    int64_t version = -1;
    const char *at = memmem(text, len, since, strlen(since));
    if (at) {
        at += strlen(since);
        size_t left = len - (size_t)(at - text);
        const char *end = memchr(at, '\n', left);
        char *digits = xstrndup(at, end ? (size_t)(end - at) : left);
        version = parse_version(digits, &version) ? version : -1;
        free(digits);
    }
    return version;
}

static bool take_server(struct pass *p, const char *key, const char *value)
{
    if (strcmp(key, "version") == 0) {
        bool ok = parse_version(value, &p->version);
        p->c->names_version = true;
        *p->error = ok ? *p->error : "expected version=HEX";
        return ok;
    }
    if (!quorum_config_is_key(key)) {
        *p->error = "expected only server.N, group.G, weight.N and version";
        return false;
    }
    return quorum_config_add(p->c, key, value, p->error);
}

static bool take_annotation(struct pass *p, const char *key, const char *value)
{
    return quorum_config_annotate(p->c, key, value, p->error);
}

static bool for_each_entry(struct pass *p, const char *text, size_t len,
                           bool (*take)(struct pass *, const char *, const char *))
{
    struct properties_reader r;
    bool ok = true;
    int status = 1;
    properties_init(&r, text, len);
    while (ok && (status = properties_next(&r, p->error)) > 0) {
        ok = take(p, properties_key(&r), properties_value(&r));
    }
    properties_fini(&r);
    return ok && status == 0;
}

struct quorum_config *quorum_config_parse(const char *text, size_t len, int64_t version,
                                          const char **error)
{
    struct pass p = { quorum_config_new(), -1, error };
    int64_t since_version = parse_since(text, len);
    p.c->is_static = since_version >= 0 && version < 0;
    if (!for_each_entry(&p, text, len, take_server) ||
        !for_each_entry(&p, text, len, take_annotation) ||
        !quorum_config_finish(p.c,
                              version >= 0     ? version
                              : p.c->is_static ? since_version
                              : p.version >= 0 ? p.version
                                               : 0,
                              error)) {
        quorum_config_unref(p.c);
        return NULL;
    }
    return p.c;
}
