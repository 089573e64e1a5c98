/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_SOURCE_H
#define CTL_PUBLISH_SOURCE_H

/* Describes where the value of `zkfsctl publish` comes from, and who can read it there. */
#include <sys/stat.h>

#include "ctl/base/program.h"
#include "ctl/core/dir_value.h"
#include "ctl/publish/place.h"

/* It is safe to pass a zeroed struct to source_fini. */
struct source {
    char *path;            /* absolute; /dev/stdin if standard input has no name */
    bool is_saved;         /* it is one of the values in the history of --history */
    bool shares_mount;     /* it is on the mount of the published path */
    struct dir_value file; /* for a single file, one entry with its permissions */
};

void source_init(struct source *s, const char *operand, const struct place *target,
                 const struct place *history);
void source_fini(struct source *s);

/* Fills in s->file. A pipe gets every permission, since its mode says nothing about its value. */
void source_set_file(struct source *s, const struct stat *st);
/* If the source is on a mount, reads the ACLs and stored modes of `entries`, which are s->file or
 * those of a source directory. Prints the cause of a failure. */
int source_read_acls(const struct source *s, struct dir_value *entries);

#endif
