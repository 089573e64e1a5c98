/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_ACL_H
#define SERVER_TREE_ACL_H

/*
 * Access control lists: who may (client-protocol 8), and a table that keeps each distinct list once.
 * Caller identities are a vec of struct id, as QuorumPacket.authinfo carries them. Pure: turning a
 * password into an id is the connection layer's work (server/net/auth.h).
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/htable.h"
#include "common/list.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"

/* Which schemes there are besides world and ip. */
struct acl_schemes {
    bool with_x509;
    bool without_digest; /* DigestAuthenticationProvider.enabled=false */
    bool with_sasl;
};

/* How a server reads its lists. Zeros: as they are written. */
struct acl_rules {
    bool skip;                 /* skipACL=yes: whatever they say */
    const char *any_sasl_user; /* borrowed; letAnySaslUserDoX: who stands for all with an id of the scheme sasl; NULL: nobody */
};

/* Whether the list gives any of perms to a caller with these ids. */
bool acl_permits(struct acl_rules rules, struct vec acl, int32_t perms, struct vec ids);

/* Appends the list, count first, as getACL returns it to a caller with these ids: password hashes need ADMIN. */
void acl_put_visible(struct buf *out, struct acl_rules rules, struct vec acl, struct vec ids);

/* Whether (super, "") is among the ids, which passes every check. */
bool acl_is_super(struct vec ids);

/* Appends the list as it is stored to out, count first, and at most about bytes_max: each entry once, every one
 * checked, and then scheme "auth" replaced by the caller's authenticated ids. Returns ZK_INVALID_ACL, or
 * ZK_MARSHALLING_ERROR if an id is null or the list would be longer; out is unchanged then. */
enum zk_err acl_fix_up(struct vec acl, struct vec ids, struct acl_schemes schemes, size_t bytes_max,
                       struct buf *out);

/* Returns the encoded list that gives everybody all permissions. */
struct vec acl_open(void);
/* Returns the encoded list that lets everybody read. */
struct vec acl_read_only(void);
/* Returns the encoded list that only super passes. */
struct vec acl_none(void);

/* Id -1 is the open list of the built-in nodes, which no map holds. */
enum { ACL_ID_OPEN = -1 };

/* A list that the tree and what is pending (core/overlay.h) have in common: it may be long. */
struct acl_list {
    int64_t refs;
    struct vec acl; /* raw points behind this struct */
};

/* Returns a copy of the list, with one reference. */
struct acl_list *acl_list_new(struct vec acl);
void acl_list_unref(struct acl_list *l);

struct acl_entry {
    struct hlink by_content;
    struct hlink by_id;
    struct list all;  /* in order of id */
    int64_t id;
    int64_t refcount; /* znodes that use it */
    struct acl_list *list;
};

struct acl_table {
    struct htable by_content;
    struct list all; /* struct acl_entry.all */
    struct htable by_id;
    int64_t last_id;
    uint64_t hash_seed;
};

void acl_table_init(struct acl_table *t, uint64_t hash_seed);
void acl_table_fini(struct acl_table *t);
/* Takes a reference on the list, which is added if it is new, and returns its id. */
int64_t acl_table_ref(struct acl_table *t, struct vec acl);
/* Takes one more reference on the list with this id. False if there is none. */
bool acl_table_ref_id(struct acl_table *t, int64_t id);
void acl_table_unref(struct acl_table *t, int64_t id);
/* Returns the list with this id. */
struct vec acl_table_get(const struct acl_table *t, int64_t id);
/* Returns the same as one that can be shared; NULL stands for acl_open(). */
struct acl_list *acl_table_get_list(const struct acl_table *t, int64_t id);
/* Puts a list of a snapshot under its id, without a reference. False if the id is absurd or taken. */
bool acl_table_load(struct acl_table *t, int64_t id, struct vec acl);
/* Drops the lists that nothing refers to. */
void acl_table_sweep(struct acl_table *t);
/* Appends the ACL map of a snapshot: the count, then each id and its list. */
void acl_table_encode(const struct acl_table *t, struct buf *out);

#endif
