/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ZNODE_VIEW_H
#define SERVER_ADMIN_ZNODE_VIEW_H

/* A copy of one znode and some of its children, for whoever may read it. Any thread, one at a
 * time. */
#include <stdbool.h>

#include "common/buf.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"
#include "server/admin/subtree_copy.h"
#include "server/admin/znode_search.h"

/* So many names at once; a directory may have a million. */
enum { ZNODE_VIEW_CHILDREN = 500 };

/* Any password yields a digest id, so it can only be checked against an id of the same user. */
enum login_state { LOGIN_UNVERIFIED, LOGIN_WRONG_PASSWORD, LOGIN_VERIFIED };

struct znode_view {
    /* What is asked: */
    char *path;
    char *after; /* the child behind which to go on; NULL: from the first one */
    char *user;  /* with the password an id of the scheme digest; NULL: world:anyone */
    char *password;
    struct znode_search *search;  /* owned; if set, it replaces the fields after err */
    struct subtree_copy *subtree; /* likewise */
    /* The answer: */
    enum login_state login;
    bool is_editor; /* the user may change znodes over HTTP, as far as ACLs let him */
    enum zk_err err; /* ZK_OK, or there is no more than this */
    struct znode_stat stat;
    struct buf data; /* not with has_no_data */
    bool has_no_data; /* null, which is not the same as empty */
    struct buf acl;      /* as getACL returns it */
    struct buf children; /* a string, its name, and an int, how many it has, each */
    int32_t child_count; /* of children */
    bool has_more;
};

/* NULL is fine. */
void znode_view_free(struct znode_view *v);

#endif
