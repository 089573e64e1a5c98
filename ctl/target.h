/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_TARGET_H
#define CTL_TARGET_H

/*
 * The local file that follow installs. Its working files are hidden siblings, from which a later start learns what a crash
 * interrupted:
 *
 *      .zkfsctl-new.NAME         the candidate
 *      .zkfsctl-old.NAME         a hard link of the previous file, from the install until the verification or the rollback
 *      .zkfsctl-unverified.NAME  exists from the install until a reload and its verification have succeeded
 *      .zkfsctl-a.NAME, -b       two versions of a directory; NAME is a symbolic link to one
 *      .zkfsctl-source.NAME      the copy of a directory that --render reads
 */
#include <stdbool.h>

#include "ctl/content.h"

struct target {
    char *path;
    char *candidate, *previous, *unverified, *source;
    char *versions[2];
    const char *staged; /* the candidate, or one of the versions; NULL: none */
};

/* A symbolic link that zkfsctl has not made is resolved. */
void target_init(struct target *t, const char *path);
void target_fini(struct target *t);

bool target_exists(const struct target *t);
/* Whether exactly this is installed, and has been verified. */
bool target_has(const struct target *t, const struct content *c);
/* Whether an install was interrupted, and the previous file awaits target_restore. */
bool target_is_interrupted(const struct target *t);

/* Writes the candidate, and sets staged. A file does not replace a directory (-EISDIR), nor a directory a file (-ENOTDIR) or a
 * directory with entries that zkfsctl has not made (-ENOTEMPTY). */
int target_stage(struct target *t, const struct content *c);
/* Removes the candidate, if there is one. */
void target_unstage(struct target *t);
/* Renames the candidate into place. */
int target_install(struct target *t);
/* Renames the previous file back: -ENOENT if there was none. */
int target_restore(const struct target *t);
/* Records that what is installed has been verified. */
void target_confirm(const struct target *t);

#endif
