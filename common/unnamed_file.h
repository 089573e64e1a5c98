/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_UNNAMED_FILE_H
#define COMMON_UNNAMED_FILE_H

/* Creates temporary files that have no name. Such a file disappears when it is closed, even if the
 * process crashes. Any thread may call these functions. */

/* Creates an unnamed file on the file system of dir, and opens it for reading and writing. Returns
 * its descriptor, or -errno. */
int unnamed_file_open(const char *dir);
/* Returns a path in /proc through which this process can reopen the file that fd refers to. The
 * caller frees the path. */
char *unnamed_file_path(int fd);

#endif
