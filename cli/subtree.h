/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SUBTREE_H
#define CLI_SUBTREE_H

/*
 * Reads a subtree, from an export file or from the servers, as a stream of records. There is one
 * record for each znode, in the sort order of an export. The commands export, import, diff and cp
 * are built on these streams.
 *
 * subtree_file.c and subtree_live.c produce the streams, and subtree_join pairs the records of two
 * streams by path. The pairs go either to subtree_diff.c, which prints the differences, or to
 * import_plan.c, which plans the writes that import_apply.c sends.
 *
 * A function that returns a status other than CLI_OK has already printed the cause. Call these
 * functions only on the main thread.
 */
#include "cli/cli.h"
#include "cli/export_record.h"
#include "common/progress.h"

#define SUBTREE_MASKED_NOT_COMPARED                                                                \
    "passwords not compared: the ACL is masked without the admin permission"

/* The state of one run of export, import, diff or cp. */
struct subtree_job {
    struct cli *cli;
    struct progress progress;
    size_t ephemerals;  /* the number of ephemeral znodes that were left out */
    bool is_incomplete; /* a warning about some znode has been printed on standard error */
};

struct subtree {
    struct subtree_job *job;
    /* The absolute path of the subtree's root (borrowed). Records have relative paths, so messages
     * put this path in front of them. */
    const char *root;
    const struct export_record *record; /* the current record, or NULL at the end of the subtree */
    bool keeps_ephemerals; /* if false, subtree_next counts and skips ephemeral znodes */
    enum cli_status (*read)(struct subtree *s);
    void (*close)(struct subtree *s);
};

void subtree_job_begin(struct subtree_job *job, struct cli *cli);
/* Ends the job, and prints how many ephemeral znodes were left out, if any. Returns status, except
 * that CLI_OK becomes CLI_FAILED if the job is marked as incomplete. */
enum cli_status subtree_job_end(struct subtree_job *job, enum cli_status status);
/* Clears the progress indicator, and then reports a failed request with cli_refuse. */
enum cli_status subtree_job_refuse(struct subtree_job *job, int rc, const char *path);

/* Opens the subtree at the path `root` on the servers. The reader keeps many requests in flight,
 * and may or may not see concurrent changes. If the root does not exist, the first read normally
 * fails. If may_be_missing is true, a missing root reads as an empty subtree instead. */
struct subtree *subtree_open_live(struct subtree_job *job, const char *root, bool may_be_missing);
/* Opens an export file, or standard input if name is "-". If the file cannot be opened, prints the
 * cause and returns NULL. */
struct subtree *subtree_open_file(struct subtree_job *job, const char *name, const char *root);
/* Advances s->record to the next record, or to the first record on the first call. */
enum cli_status subtree_next(struct subtree *s);
/* Converts a path that is relative to the subtree's root into an absolute path. The caller frees
 * the result. */
char *subtree_path(const struct subtree *s, struct slice path);
/* Prints the warning "zkcli: PATH: text", and marks the job as incomplete. */
void subtree_warn(const struct subtree *s, struct slice path, const char *text);

/* The callback of subtree_join. a and b are the records that the two subtrees have at path, and
 * either is NULL if its subtree lacks the path. */
typedef enum cli_status (*subtree_join_fn)(void *arg, struct slice path,
                                           const struct export_record *a,
                                           const struct export_record *b);
/* Walks two subtrees side by side, and calls fn in sort order for each path that exists in either
 * of them. Skips the paths below an unreadable or ephemeral znode. */
enum cli_status subtree_join(struct subtree *a, struct subtree *b, subtree_join_fn fn, void *arg);

/* Prints the differences between the subtrees old and new. Returns CLI_FAILED if they differ. */
enum cli_status subtree_diff(struct subtree *old, struct subtree *new);

#endif
