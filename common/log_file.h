/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_LOG_FILE_H
#define COMMON_LOG_FILE_H

/* Reads a log file in the format that log.h writes. A program that starts a server uses this to
 * find out why the server exited. */
#include <sys/types.h>

/* Finds the last ERROR line that begins at or after the offset `from` in the log file. Returns its
 * message without the time, level and module, or NULL if there is no such line or the file cannot
 * be read. The caller frees the result. */
char *log_file_last_error(const char *path, off_t from);

#endif
