/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_VOLUME_H
#define SERVER_STORE_VOLUME_H

/*
 * Handles a version-2 directory that is a mount point or a symbolic link, which this code calls a
 * volume (fsops.is_volume). A volume cannot be renamed, and its parent directory may be read-only
 * or on another file system. Old data is therefore kept inside the volume, and the volume's content
 * is replaced file by file. Because that is not atomic, a marker file exists during the
 * replacement, and a server refuses to start on a directory that has the marker.
 */
#include "server/store/fsops.h"

/* Returns the path at which old data from dir is kept: "dir.SUFFIX", or "dir/version-2.SUFFIX" if
 * dir is a mount point or a symbolic link. The caller frees the path. */
char *volume_aside_path(const struct fsops *fs, const char *dir, const char *suffix);

/* Returns true if dir contains a file, or cannot be listed. Subdirectories such as lost+found do
 * not count. This function always reads the real file system. */
bool volume_has_files(const char *dir);

/* Durably moves the files in dir to old_dir, and then the files in new_dir to dir. Subdirectories
 * are not moved. This function always works on the real file system. Returns 0 or -errno. After a
 * failure, the marker file that keeps a server from starting may remain in dir. */
int volume_replace(const char *dir, const char *new_dir, const char *old_dir);

/* Returns true if a call of volume_replace on dir was interrupted. */
bool volume_is_incomplete(const struct fsops *fs, const char *dir);

#endif
