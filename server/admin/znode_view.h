/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ZNODE_VIEW_H
#define SERVER_ADMIN_ZNODE_VIEW_H

/* A copy of one znode and some of its children, for whoever may read it. Any thread, one at a
 * time. */
#include <stdbool.h>

#include "common/buf.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"

/* So many names at once; a directory may have a million. */
enum { ZNODE_VIEW_CHILDREN = 500 };

struct znode_view {
    /* What is asked: */
    char *path;
    char *after; /* the child behind which to go on; NULL: from the first one */
    char *user;  /* with the password an id of the scheme digest; NULL: world:anyone */
    char *password;
    /* The answer: */
    bool is_editor; /* the user may change znodes over HTTP, as far as ACLs let him */
    enum zk_err err; /* ZK_OK, or there is no more than this */
    struct znode_stat stat;
    struct buf data; /* not with has_no_data */
    bool has_no_data; /* null, which is not the same as empty */
    struct buf acl;      /* struct acl each, as a record */
    int32_t acl_count;
    struct buf children; /* a string, its name, and an int, how many it has, each */
    int32_t child_count; /* of children */
    bool has_more;
};

/* NULL is fine. */
void znode_view_free(struct znode_view *v);

#endif
