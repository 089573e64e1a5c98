/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_LOG_REPLACE_H
#define SERVER_COMMANDS_LOG_REPLACE_H

/* Puts a repaired log file in the place of a damaged one, and keeps the original. */
#include <stdbool.h>
#include <stdint.h>

/* Returns an unused path beside the log at `path`, such as damaged-after-4.log.1 for the zxid 4.
 * Unlike a name that begins with "log.", no server reads it. The caller frees the result. */
char *log_replace_aside_path(const char *path, int64_t zxid);

/* Gives the log at `path` the second name kept_path, and renames new_path to `path`, so that `path`
 * always leads to one of the two files. Fails if a zkserver runs on the directory. After a failure,
 * it prints an error, removes new_path, and returns false. */
bool log_replace(const char *path, const char *new_path, const char *kept_path);

#endif
