/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SUBTREE_H
#define CLI_SUBTREE_H

/*
 * A subtree as a stream of records in the order of an export, for export, import, diff and cp:
 *
 *      subtree_file.c --+                  +-- subtree_diff.c
 *                       +-- subtree_join --+
 *      subtree_live.c --+                  +-- import_plan.c --> spool.c --> import_apply.c
 *
 * A function that returns another status than CLI_OK has printed the cause. Main thread.
 */
#include "cli/cli.h"
#include "cli/export_record.h"
#include "common/progress.h"

#define SUBTREE_MASKED_NOT_COMPARED                                                                \
    "passwords not compared: the ACL is masked without the admin permission"

/* The state of one command. */
struct subtree_job {
    struct cli *cli;
    struct progress progress;
    size_t ephemerals;  /* that were left out */
    bool is_incomplete; /* a znode has been named on standard error */
};

struct subtree {
    struct subtree_job *job;
    const char *root; /* borrowed; the path by which messages name the record "/" */
    const struct export_record *record; /* the current one; NULL at the end */
    bool keeps_ephemerals;              /* else they are counted and skipped */
    enum cli_status (*read)(struct subtree *s);
    void (*close)(struct subtree *s);
};

void subtree_job_begin(struct subtree_job *job, struct cli *cli);
/* Prints the number of ephemerals. Returns status, but CLI_FAILED for an incomplete success. */
enum cli_status subtree_job_end(struct subtree_job *job, enum cli_status status);
/* cli_refuse, on a line without the progress indicator. */
enum cli_status subtree_job_refuse(struct subtree_job *job, int rc, const char *path);

/* Reads ahead with many requests in flight; concurrent changes may or may not be seen. If root does not exist, the first read
 * fails, or with may_be_missing finds the end. */
struct subtree *subtree_open_live(struct subtree_job *job, const char *root, bool may_be_missing);
/* name "-" is standard input. NULL: the cause has been printed. */
struct subtree *subtree_open_file(struct subtree_job *job, const char *name, const char *root);
/* Moves to the first or next record. */
enum cli_status subtree_next(struct subtree *s);
/* The absolute path of a relative one, which the caller frees. */
char *subtree_path(const struct subtree *s, struct slice path);
/* Prints "zkcli: PATH: text", and marks the job as incomplete. */
void subtree_warn(const struct subtree *s, struct slice path, const char *text);

/* a or b is NULL if that side lacks the path. */
typedef enum cli_status (*subtree_join_fn)(void *arg, struct slice path,
                                           const struct export_record *a,
                                           const struct export_record *b);
/* Calls fn for each path of either side, in order, but not for those below an unreadable or ephemeral znode. */
enum cli_status subtree_join(struct subtree *a, struct subtree *b, subtree_join_fn fn, void *arg);

/* Prints what changes from old to new. CLI_FAILED if anything does. */
enum cli_status subtree_diff(struct subtree *old, struct subtree *new);

#endif
