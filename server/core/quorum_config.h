/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_QUORUM_CONFIG_H
#define SERVER_CORE_QUORUM_CONFIG_H

/*
 * One configuration of an ensemble (ZooKeeper's QuorumVerifier): who belongs to it, where each server
 * listens, who votes and how much a vote weighs; and its text, which stands for it in NEWLEADER, in
 * notifications, in /zookeeper/config and in dynamic configuration files (quorum-protocol 1):
 *
 *      server.N=ADDRESS[|ADDRESS]...:ROLE[;[HOST:CLIENT_PORT][;HOST:SECURE_CLIENT_PORT]]
 *      group.G=N[:N]...        all voters, or there are no groups
 *      weight.N=VOTES          of everybody in a group
 *      version=HEX             0: static; else the zxid of the txn, or epoch start, that made it
 *      #since=HEX              of a static one that is in force: the start of the epoch that has made it so (ZAB-21)
 *
 *      ADDRESS = HOST:QUORUM_PORT:ELECTION_PORT     an IPv6 HOST stands in brackets
 *      ROLE    = participant | observer             when read: may be left out, or follow any ADDRESS
 *
 * Written by one server in the order of its sids. Servers are compared as text, never by resolved
 * address (E7). Immutable once finished, then shared by reference count. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

/* Ids may be of any size. The lowest byte stands at the top of session ids, where 255 marks a TTL node's owner: with
 * those, ids end at 254, as Apache's do. */
enum { QUORUM_SERVERS_MAX = 255, QUORUM_TTL_SID_MAX = 254 };

/* One way to reach a server. */
struct quorum_address {
    char *host; /* a name or an address, without brackets */
    int quorum_port;
    int election_port;
};

/* The ways by which clients come to a server. */
enum client_entrance_kind {
    CLIENT_ENTRANCE_PLAIN,  /* clientPort; with client.portUnification for TLS, too */
    CLIENT_ENTRANCE_SECURE, /* secureClientPort: TLS only; Apache's servers have it in the line since 3.10 */
    CLIENT_ENTRANCES,
};

struct client_address {
    char *host; /* NULL: all addresses */
    int port;   /* 0: not part of the configuration */
};

struct quorum_server {
    int64_t sid;
    struct quorum_address *addresses; /* at least one; by host */
    size_t address_count;
    bool is_observer;
    struct client_address clients[CLIENT_ENTRANCES];
    int64_t weight; /* of its vote */
    int64_t group;  /* -1: there are no groups */
};

struct quorum_config {
    int32_t refs;
    struct quorum_server *servers; /* by sid, ascending */
    size_t server_count;
    int32_t voter_count;
    bool has_groups;
    bool has_weights; /* it says so; all weights without groups are 1 */
    bool names_version; /* the text that was read has a line for it */
    bool is_static;     /* from the members' files: everybody is shown version 0 */
    int64_t version;    /* the larger is the later one */
    char *text;         /* NULL before it is finished */
    char *message;      /* what other servers are sent: of a static one, with the line `#since', which Apache's skip */
};

/* ---- life ---- */

/* Returns an empty configuration, with one reference. */
struct quorum_config *quorum_config_new(void);
/* Returns that of a server without an ensemble: no address, and an empty text. */
struct quorum_config *quorum_config_new_alone(int64_t sid);
struct quorum_config *quorum_config_ref(struct quorum_config *c);
/* Gives a reference back. NULL is fine. */
void quorum_config_unref(struct quorum_config *c);
/* Frees what the server's entry owns. */
void quorum_server_fini(struct quorum_server *server);

/* ---- reading; where they fail, *error says in a constant string what was expected ---- */

/* Whether the key is `server.N`, `weight.N` or `group.G`. */
bool quorum_config_is_key(const char *key);
/* Takes a `server.N` entry; the last of several for one N counts. Ignores the other keys. */
bool quorum_config_add(struct quorum_config *c, const char *key, const char *value,
                       const char **error);
/* Takes a `weight.N` or `group.G` entry; all servers must be in c. Ignores `server.N`. */
bool quorum_config_annotate(struct quorum_config *c, const char *key, const char *value,
                            const char **error);
/* Checks that the entries fit together, and makes the text. c is immutable from here on. */
bool quorum_config_finish(struct quorum_config *c, int64_t version, const char **error);
/* Reads a whole text, and returns it finished; NULL if it is malformed. version -1: as the text says. */
struct quorum_config *quorum_config_parse(const char *text, size_t len, int64_t version,
                                          const char **error);

/* Returns a finished configuration of this version with the members, roles and weights of c. Their addresses are those
 * in places, where that has them; places may be NULL. */
struct quorum_config *quorum_config_derive(const struct quorum_config *c,
                                           const struct quorum_config *places, int64_t version,
                                           bool is_static);

/* Returns a finished configuration whose only member is this server, as a voter. */
struct quorum_config *quorum_config_new_sole(const struct quorum_server *server, int64_t version,
                                             bool is_static);

/* Appends the text without the line of the version. */
void quorum_config_print(const struct quorum_config *c, struct buf *out);
/* Appends the ids of all members, each behind a space. */
void quorum_config_print_sids(const struct quorum_config *c, struct buf *out);
/* Appends one server's value, as its line has it. */
void quorum_config_print_server(const struct quorum_server *server, struct buf *out);

/* ---- asking ---- */

/* Returns the member with this id, or NULL. */
const struct quorum_server *quorum_config_find(const struct quorum_config *c, int64_t sid);
/* Whether sid is a member with a vote. */
bool quorum_config_is_voter(const struct quorum_config *c, int64_t sid);
/* Returns the version that clients and Apache's servers see: the mzxid of /zookeeper/config. */
static inline int64_t quorum_config_shown_version(const struct quorum_config *c)
{
    return c->is_static ? 0 : c->version;
}
/* Returns a hash of the members, their roles, weights and groups, but not of their addresses. */
uint64_t quorum_config_votes(const struct quorum_config *c);
/* Whether both have the same members, addresses, roles, weights and groups, whatever their versions. */
bool quorum_config_equal(const struct quorum_config *a, const struct quorum_config *b);
/* Whether the configuration says where clients find the server. */
bool quorum_server_has_clients(const struct quorum_server *server);
/* Whether the server is found at the same addresses by both entries. */
bool quorum_config_same_address(const struct quorum_server *a, const struct quorum_server *b);

/* Says whether sid is one of those that are counted. */
typedef bool quorum_has_fn(const void *arg, int64_t sid);
/* Whether the voters of whom has says yes make a quorum: more than half of them; or, with groups, more than half of the
 * groups that have votes, each with more than half of its votes. */
bool quorum_config_has_quorum(const struct quorum_config *c, quorum_has_fn *has, const void *arg);
/* Returns whether this server is a quorum by itself, as the only voter or by its weight. */
bool quorum_config_is_quorum_alone(const struct quorum_config *c, int64_t sid);
/* Whether a quorum of a and one of b can have no server in common, so that each has a leader of its own. With groups
 * that is so whenever they differ. */
bool quorum_config_may_part(const struct quorum_config *a, const struct quorum_config *b);

#endif
