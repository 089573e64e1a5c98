/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_SERVED_H
#define SERVER_STORE_SERVED_H

/*
 * Keeps the empty file dataDir/hasServed, which says that this member has had a leader. The file is
 * beside myid, so it outlasts the loss of version-2. A member that finds it without any history is
 * not new, and starts in doubt (D9).
 *
 * Some installations let the server write only inside version-2. They get no such file, which is no
 * error. Unless they say otherwise, the functions return 0 or -errno.
 */
#include "server/store/fsops.h"

#define SERVED_NAME "hasServed"

/* Returns 1 if the file exists, 0 if it does not, or -errno. */
int served_exists(const struct fsops *fs, const char *data_dir);
/* Durably creates the file. Syncs nothing if it exists. */
int served_record(const struct fsops *fs, const char *data_dir);
/* Durably removes the file. */
int served_forget(const struct fsops *fs, const char *data_dir);

#endif
