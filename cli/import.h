/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_IMPORT_H
#define CLI_IMPORT_H

/*
 * Makes a live subtree equal to a source (docs/dev/export.md). import_plan reads both to their ends and lists the
 * writes; only then import_apply sends them. So a refusal writes nothing, and a second run plans what the first has left.
 */
#include "cli/export_acl.h"
#include "cli/spool.h"
#include "cli/subtree.h"
#include "common/htable.h"

/* The name of a child that exists only within a multi. */
#define IMPORT_CHILD ".zkcli-import"

/* What becomes of a znode that exists with other data or another ACL. */
enum import_existing {
    IMPORT_REFUSE,
    IMPORT_KEEP,
    IMPORT_OVERWRITE,
};

struct import_options {
    enum import_existing existing;
    bool deletes;
    bool is_dry_run;
    bool skips_counters;
    struct vec acl;    /* of created znodes, without metadata; without entries, the source's */
    int32_t batch_max; /* operations in a multi */
};

enum import_kind {
    IMPORT_CREATE,
    IMPORT_SET,
    IMPORT_DELETE,
    IMPORT_SET_ACL,
    IMPORT_CHECK,
    IMPORT_COUNT, /* raises a sequence counter: creates and deletes a child, `number` times */
    IMPORT_TOUCH, /* a set of the same data, which may fail: setACL fires no watch, and mounts must see a new mode */
};

struct import_op {
    enum import_kind kind;
    struct slice path; /* absolute, with a NUL behind it */
    struct slice data;
    struct vec acl;
    int32_t number; /* the expected version */
};

/* A multi cannot contain setACL. */
enum import_phase { IMPORT_NARROW, IMPORT_CONTENT, IMPORT_COUNTERS, IMPORT_PHASES };

/* Starts as all zeros. */
struct import_plan {
    struct spool phase[IMPORT_PHASES]; /* of encoded struct import_op; empty in a dry run */
    /* The final ACLs, by depth. They follow the phases, deepest first: a final ACL may hide a subtree from a second run. */
    struct spool *final_acls;
    size_t depth_count;
    size_t operations;
    size_t created;
    size_t updated;
    size_t deleted;
    size_t kept;          /* differ from the source, and IMPORT_KEEP leaves them alone */
    size_t finished;      /* by an interrupted import, and no longer readable */
    size_t modes_removed; /* znodes that lose their metadata entry, because the source has none */
};

void import_plan_fini(struct import_plan *plan);

void import_op_encode(struct buf *out, const struct import_op *op);
struct import_op import_op_decode(struct wire *w);
/* Whether the value of this create fits only a setData, so that the znode is created with null data first. */
bool import_op_is_split(const struct client *c, const struct import_op *create);

/* target is live. A dry run prints the changes instead of listing them in plan. */
enum cli_status import_plan(struct import_plan *plan, struct subtree *source,
                            struct subtree *target, const struct import_options *options);
enum cli_status import_apply(struct import_plan *plan, struct subtree_job *job, int32_t batch_max);
/* Prints why a spool failed with this -errno. */
enum cli_status import_refuse_spool(struct subtree_job *job, int err);

/* Sends count encoded operations, as a multi if there are several. */
struct answer *import_send(struct client *c, const struct buf *ops, int32_t count);
/* The index of the operation that a has failed at. */
int32_t import_failed_index(const struct answer *a, int32_t count);

/* Asks the server what an ACL permits this session, by a multi that always fails and so changes nothing. */
struct acl_probe {
    struct client *client;
    struct htable results; /* by ACL */
};

void acl_probe_init(struct acl_probe *probe, struct client *client);
void acl_probe_fini(struct acl_probe *probe);
/* path is missing, and its parent exists. Returns ZOK, or the error of creating path with this ACL. *may_fill: the session
 * could then read it, and create and delete its children. */
int acl_probe_run(struct acl_probe *probe, const char *path, struct vec acl, bool *may_fill);

#endif
