/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/quorum_config.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/xalloc.h"

/* ---- life ------------------------------------------------------------------------------------ */

struct quorum_config *quorum_config_new(void)
{
    struct quorum_config *c = xcalloc(1, sizeof(*c));
    c->refs = 1;
    return c;
}

struct quorum_config *quorum_config_new_alone(int64_t sid)
{
    struct quorum_config *c = quorum_config_new();
    c->servers = xcalloc(1, sizeof(*c->servers));
    c->servers[0] = (struct quorum_server){ .sid = sid, .weight = 1, .group = -1 };
    c->server_count = 1;
    c->voter_count = 1;
    c->text = xstrdup("");
    c->message = xstrdup("");
    return c;
}

struct quorum_config *quorum_config_ref(struct quorum_config *c)
{
    c->refs++;
    return c;
}

void quorum_server_fini(struct quorum_server *server)
{
    for (size_t i = 0; i < server->address_count; i++) {
        free(server->addresses[i].host);
    }
    free(server->addresses);
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        free(server->clients[i].host);
    }
}

void quorum_config_unref(struct quorum_config *c)
{
    if (!c || --c->refs > 0) {
        return;
    }
    for (size_t i = 0; i < c->server_count; i++) {
        quorum_server_fini(&c->servers[i]);
    }
    free(c->servers);
    free(c->text);
    free(c->message);
    free(c);
}

/* ---- asking ---------------------------------------------------------------------------------- */

const struct quorum_server *quorum_config_find(const struct quorum_config *c, int64_t sid)
{
    for (size_t i = 0; i < c->server_count; i++) {
        if (c->servers[i].sid == sid) {
            return &c->servers[i];
        }
    }
    return NULL;
}

bool quorum_config_is_voter(const struct quorum_config *c, int64_t sid)
{
    const struct quorum_server *server = quorum_config_find(c, sid);
    return server && !server->is_observer;
}

/* FNV-1a, of 8 bytes at a time. */
static uint64_t mix(uint64_t hash, int64_t value)
{
    return (hash ^ (uint64_t)value) * 0x100000001b3;
}

uint64_t quorum_config_votes(const struct quorum_config *c)
{
    uint64_t hash = 0xcbf29ce484222325;
    for (size_t i = 0; i < c->server_count; i++) {
        const struct quorum_server *server = &c->servers[i];
        hash = mix(mix(hash, server->sid), server->is_observer);
        hash = mix(mix(hash, c->has_groups ? server->weight : 1), server->group);
    }
    return hash;
}

bool quorum_config_equal(const struct quorum_config *a, const struct quorum_config *b)
{
    struct buf x = BUF_EMPTY;
    struct buf y = BUF_EMPTY;
    quorum_config_print(a, &x);
    quorum_config_print(b, &y);
    bool is_equal = x.len == y.len && (x.len == 0 || memcmp(x.data, y.data, x.len) == 0);
    buf_fini(&x);
    buf_fini(&y);
    return is_equal;
}

bool quorum_server_has_clients(const struct quorum_server *server)
{
    bool has = false;
    for (int i = 0; i < CLIENT_ENTRANCES; i++) {
        has = has || server->clients[i].port > 0;
    }
    return has;
}

bool quorum_config_same_address(const struct quorum_server *a, const struct quorum_server *b)
{
    if (a->address_count != b->address_count) {
        return false;
    }
    for (size_t i = 0; i < a->address_count; i++) {
        const struct quorum_address *x = &a->addresses[i];
        const struct quorum_address *y = &b->addresses[i];
        if (strcmp(x->host, y->host) != 0 || x->quorum_port != y->quorum_port ||
            x->election_port != y->election_port) {
            return false;
        }
    }
    return true;
}

/* ---- quorums --------------------------------------------------------------------------------- */

static bool has_majority(const struct quorum_config *c, quorum_has_fn *has, const void *arg)
{
    int32_t count = 0;
    for (size_t i = 0; i < c->server_count; i++) {
        count += !c->servers[i].is_observer && has(arg, c->servers[i].sid);
    }
    return 2 * count > c->voter_count;
}

struct group_votes {
    int64_t all;
    int64_t counted;
};

/* As in Apache, the weight of an observer that is in a group is part of the group's. */
static struct group_votes count_group(const struct quorum_config *c, int64_t group,
                                      quorum_has_fn *has, const void *arg)
{
    struct group_votes votes = { 0, 0 };
    for (size_t i = 0; i < c->server_count; i++) {
        const struct quorum_server *server = &c->servers[i];
        if (server->group == group) {
            votes.all += server->weight;
            votes.counted += !server->is_observer && has(arg, server->sid) ? server->weight : 0;
        }
    }
    return votes;
}

static bool is_first_of_group(const struct quorum_config *c, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (c->servers[i].group == c->servers[at].group) {
            return false;
        }
    }
    return true;
}

/* A group without votes is not counted. */
static bool has_hierarchical_quorum(const struct quorum_config *c, quorum_has_fn *has,
                                    const void *arg)
{
    int32_t groups = 0;
    int32_t won = 0;
    for (size_t i = 0; i < c->server_count; i++) {
        if (c->servers[i].group < 0 || !is_first_of_group(c, i)) {
            continue;
        }
        struct group_votes votes = count_group(c, c->servers[i].group, has, arg);
        groups += votes.all > 0;
        won += 2 * votes.counted > votes.all;
    }
    return 2 * won > groups;
}

bool quorum_config_has_quorum(const struct quorum_config *c, quorum_has_fn *has, const void *arg)
{
    return c->has_groups ? has_hierarchical_quorum(c, has, arg) : has_majority(c, has, arg);
}

static bool is_same_sid(const void *arg, int64_t sid)
{
    return *(const int64_t *)arg == sid;
}

bool quorum_config_is_quorum_alone(const struct quorum_config *c, int64_t sid)
{
    return quorum_config_has_quorum(c, is_same_sid, &sid);
}

/* How many of those who vote in both a quorum of c needs at least, if all that vote in c alone are in it. */
static int32_t least_shared(const struct quorum_config *c, int32_t shared)
{
    int32_t others = c->voter_count - shared;
    int32_t quorum = c->voter_count / 2 + 1;
    return quorum > others ? quorum - others : 0;
}

bool quorum_config_may_part(const struct quorum_config *a, const struct quorum_config *b)
{
    int32_t shared = 0;
    if (a->has_groups || b->has_groups) {
        return quorum_config_votes(a) != quorum_config_votes(b);
    }
    for (size_t i = 0; i < a->server_count; i++) {
        int64_t sid = a->servers[i].sid;
        shared += quorum_config_is_voter(a, sid) && quorum_config_is_voter(b, sid);
    }
    return least_shared(a, shared) + least_shared(b, shared) <= shared;
}
