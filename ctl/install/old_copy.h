/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_OLD_COPY_H
#define CTL_INSTALL_OLD_COPY_H

/* Helps to decide whether the old local copy of a directory can be removed after a new version has
 * replaced it. If the copy were removed while a job was working in it, the job would find no files
 * and might wrongly report success. */
#include <stdbool.h>

/* Returns true if /proc shows a process that has its working directory or an open file in the copy.
 * Only the first DESCRIPTORS_MAX descriptors of each process are checked. */
bool old_copy_is_in_use(const char *path);

/* Returns true if the command line of a process names a file of the copy by a path through the
 * symbolic link `link`. This finds running scripts, whose interpreter resolves the path once and
 * then closes the file. */
bool old_copy_is_named(const char *path, const char *link);

/* Returns true if an entry of the old copy has fewer read or search permissions for the group or
 * other users, or a different owner or group, in the new copy at `successor`. Also returns true if
 * the old copy cannot be examined. */
bool old_copy_exposes(const char *path, const char *successor);

#endif
