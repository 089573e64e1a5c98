/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_DEFERRED_OP_H
#define FUSEFS_CORE_OPS_DEFERRED_OP_H

/*
 * A FUSE operation that has had no effect yet, and is restarted when its prerequisite is there: a znode (create_barrier.h),
 * the result of a process query, or a read of a znode.
 */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/actions.h"
#include "fusefs/core/events.h"
#include "fusefs/core/step/request.h"

struct handle;
struct inode;

/* Where a lock file with a scratch name is created; see ops_memfile.c. */
enum lock_file_place { LOCK_FILE_UNDECIDED, LOCK_FILE_IN_ENSEMBLE, LOCK_FILE_IN_MEMORY };

/* The results that a deferred operation has collected. */
struct query_results {
    unsigned known;                  /* a bit for each enum proc_query_kind */
    int64_t found[PROC_QUERY_COUNT]; /* proc_query.found of those */
    bool has_read;                   /* the operation's one read of a znode is done, */
    int read_rc;                     /* with this result */
    uint64_t awaited_ino;            /* of the file whose create it has waited for, */
    int create_rc;                   /* with this result */
    bool has_cleared_privileges;     /* see chmod_defers_write */
    bool has_awaited_store;          /* see deferred_op_await_store */
    bool has_awaited_size;           /* see ops_getattr.c */
    enum lock_file_place lock_file;
};

struct deferred_op {
    struct request r;
    struct op op; /* its strings and bytes are in copies */
    struct query_results results;
    char copies[];
};

/* Keeps the request with a copy of its operation. Without memory it answers ENOMEM and returns NULL. */
struct deferred_op *deferred_op_new(struct request *r, const struct op *op, enum request_kind kind);

/* Runs the operation again unless its request has been answered or given up, and frees it. */
void deferred_op_resume(struct deferred_op *take);

/* The callback for a write that the operation waits for. It resumes the operation, or fails it with the write's error. */
void deferred_op_on_stored(void *take, int rc);

/* Defers the operation for the writer's store (file/early_reader.h), and returns true. An operation waits only once. */
bool deferred_op_await_store(struct request *r, const struct op *op, struct handle *writer);

/* Returns true if the result of this query about the caller is known, and stores it in *found, which may be NULL. Otherwise
 * defers the operation, which has to return now. The query's thread is filled in here. */
bool deferred_op_query(struct request *r, const struct op *op, struct proc_query question,
                       int64_t *found);

/* Does the same for a query without arguments. */
bool deferred_op_query_kind(struct request *r, const struct op *op, enum proc_query_kind kind,
                            int64_t *found);

/* Does the same for the present ACL of the node, which no watch covers. *rc is the result of fetch_perms. */
bool deferred_op_query_acl(struct request *r, const struct op *op, struct inode *node, int *rc);

/* Do the same for its data (fetch_value), and for the names of its children (fetch_node). */
bool deferred_op_query_value(struct request *r, const struct op *op, struct inode *node, int *rc);
bool deferred_op_query_names(struct request *r, const struct op *op, struct inode *node, int *rc);

#endif
