/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_DIRECTORY_H
#define CTL_PUBLISH_DIRECTORY_H

/*
 * The operations of a publisher whose value is a directory. The state machine sees only names and
 * bytes (core/dir_value.h), so this module remembers the versions that were read, and chooses the
 * protection of each entry that is created. The first of these models that has the entry decides:
 *
 *   1. the published directory, for a copy in the history;
 *   2. the entries that this publisher has removed, for a restore;
 *   3. the newest copy in the history that has the entry;
 *   4. the source for the mode, and the directory above the entry for the ACL.
 *
 * Each function prints the cause of a failure, except for -ESTALE, after which the caller loads
 * again.
 */
#include "ctl/core/dir_value.h"
#include "ctl/core/publish_sm.h"
#include "ctl/publish/place.h"

/* The caller sets the members before source, and zeroes the rest. */
struct directory {
    const struct place *place; /* of the published directory */
    const struct place *history;
    int mode; /* of new files, from --mode; -1: none */

    struct dir_value source;
    struct dir_value current; /* as directory_load has read it */
    struct dir_value removed; /* the entries that the store deletes, with their protection */
    size_t bytes_max;         /* of one request */
};

void directory_fini(struct directory *d);

/* Reads a local directory, or the latest version of a directory on a mount, and encodes it. */
int directory_read_input(const char *path, struct dir_value *entries, struct file_value *out);
/* Checks that the mount has transactions, that the source fits one, and that --mode is stored. */
int directory_check_source(struct directory *d);
/* Reads the published directory, which may be missing. */
int directory_load(struct directory *d, struct file_value *out);
/* Remembers what a restore will need. Fails if the store of the source could not be taken back. */
int directory_prepare_restore(struct directory *d);
/* Replaces the loaded version, or creates the directory, by one transaction. */
int directory_store(struct directory *d, const struct publish_round *round,
                    const struct file_value *value);
/* Creates a copy for the history at this path, with its protection, by one transaction. */
int directory_write_copy(const struct directory *d, const struct publish_round *round,
                         const struct file_value *value, const char *path);
/* Warns of each file that is more widely readable than --mode. Without that option, it warns of
 * each new file that is more widely readable than its source, but only at a terminal. */
void directory_warn_if_exposed(const struct directory *d);

#endif
