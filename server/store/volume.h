/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_VOLUME_H
#define SERVER_STORE_VOLUME_H

/*
 * A version-2 that is a mount point or a symbolic link (fsops.is_volume). It cannot be renamed, and its parent may be
 * another file system or read-only. So old data are kept inside it, and its content is replaced file by file. That is
 * not atomic: a marker file exists meanwhile, and no server starts on a directory that has one.
 */
#include "server/store/fsops.h"

/* Where old data of dir are kept: "dir.SUFFIX", or "dir/version-2.SUFFIX" on a volume. The caller frees it. */
char *volume_aside_path(const struct fsops *fs, const char *dir, const char *suffix);

/* Whether dir holds a file, not counting subdirectories such as lost+found. Reads the real file system. */
bool volume_has_files(const char *dir);

/* Moves the files of dir to old_dir, then those of new_dir to dir, durably. Subdirectories stay. Works on the real
 * file system. 0 or -errno; after a failure the marker may remain. */
int volume_replace(const char *dir, const char *new_dir, const char *old_dir);

/* Whether a volume_replace of dir was interrupted. */
bool volume_is_incomplete(const struct fsops *fs, const char *dir);

#endif
