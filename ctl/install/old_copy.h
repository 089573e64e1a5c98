/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_OLD_COPY_H
#define CTL_INSTALL_OLD_COPY_H

/* Examines the copy of a directory that a new version has replaced. A job that works in a removed copy would find no files,
 * and succeed. */
#include <stdbool.h>

/* Whether /proc shows a process that has its working directory or an open file in the copy. */
bool old_copy_is_in_use(const char *path);

/* Whether the command line of a process names a file of the copy through the link. An interpreter resolves the path of its script
 * once, and closes the file. */
bool old_copy_is_named(const char *path, const char *link);

/* Whether the copy has an entry that its successor protects better, or gives to another owner. True if unknown. */
bool old_copy_exposes(const char *path, const char *successor);

#endif
