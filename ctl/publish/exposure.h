/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_EXPOSURE_H
#define CTL_PUBLISH_EXPOSURE_H

/*
 * Refuses a change that would give a file's value more readers than its source has.
 *
 * The users who can read the target, as this mount shows it, are compared with the mode of the
 * source file and of each of its directories. The directories above the source do not count,
 * because a home directory is often private. --mode stands in for the mode of the source itself,
 * but can only narrow those of a directory's entries. A value that any of them keeps private also
 * needs a private ACL, unless its source has an open one, and a mount that stores a private mode.
 *
 * The permissions of a new file are not predicted, but read back from an empty temporary file.
 */
#include "ctl/publish/directory.h"
#include "ctl/publish/source.h"

/* These functions store nothing. If the change is not safe, they print each cause with its
 * remedies, and clear *is_safe. They return an error if the check fails, and print it unless it is
 * -ESTALE. */

/* `created` has the permissions for a new file, and is NULL if the file exists. */
int exposure_check_file(const struct ctl_options *o, const struct source *s,
                        const struct place *file, const struct protection *created, bool *is_safe);
int exposure_check_directory(const struct ctl_options *o, const struct source *s,
                             struct directory *d, const struct publish *sm, bool *is_safe);

#endif
