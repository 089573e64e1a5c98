/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_UPDATE_PLAN_H
#define FUSEFS_CORE_CONTROL_UPDATE_PLAN_H

/*
 * Turns a list that was written to D/.zk/update (base/update_list.h) into the steps of one multi.
 * The kernel has only checked that the user may write the control file. So this module plays the
 * list on a model of the znodes that it names, and makes the checks that the kernel would have made
 * for ordinary calls. It sends no request: control_update.c fills in the model, and sends the steps.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "client/base/ensemble.h"
#include "common/htable.h"
#include "common/list.h"
#include "common/proto/metadata.h"
#include "fusefs/core/base/update_list.h"
#include "fusefs/core/tree/inode.h"

struct core;

/* The user on whose behalf a list is applied. */
struct update_user {
    uid_t uid;
    gid_t gid;
    pid_t thread;
};

enum update_presence {
    UPDATE_ABSENT,
    UPDATE_STORED, /* the znode existed when it was read */
    UPDATE_NEW,    /* an earlier item of the list creates the znode */
};

/* A znode that the list names, or a directory on the way from D to such a znode. */
struct update_node {
    struct hlink by_path;
    struct list link;           /* in update_plan.nodes */
    struct update_node *parent; /* NULL for D */
    void *reader;               /* belongs to the caller, for its requests */

    /* The caller fills in these fields from its reads. */
    int rc; /* ZOK, ZNONODE, or why the znode could not be read */
    struct Stat stat;
    struct ACL_vector acl; /* owned */
    enum inode_kind kind;  /* INODE_FILE or INODE_DIR */

    /* The state of the znode after the items that have been played so far. */
    enum update_presence presence;
    struct metadata metadata;
    int32_t version;
    bool is_touched; /* a step sets the directory's null data, which changes its mzxid */

    char path[];
};

struct update_plan {
    struct core *core;
    struct update_user user;
    struct update_list list;
    struct htable by_path;
    struct list nodes;            /* struct update_node, owned; a parent precedes its children */
    struct update_node *dir;      /* D */
    struct update_node **targets; /* owned array; the node of each item */

    struct zkc_step *steps; /* owned; they borrow their paths, contents and ACLs from the plan */
    int *lines;             /* owned; for each step, the line that has caused it */
    int step_count;
};

/* Parses the text, which must outlive the plan, and makes a node for each znode that must be read.
 * dir is the path of D. The caller calls update_plan_fini even after a fault. */
struct update_fault update_plan_init(struct update_plan *plan, struct core *core,
                                     struct update_user user, const char *dir, const char *text,
                                     size_t len);
void update_plan_fini(struct update_plan *plan);

/* Checks the list against the nodes, and fills in the steps. It also records the ACLs of the files
 * that the list deletes (file/former_acl.h). Call it once, after every node has been read. */
struct update_fault update_plan_build(struct update_plan *plan);

#endif
