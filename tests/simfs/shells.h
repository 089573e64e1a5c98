/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_SHELLS_H
#define TESTS_SIMFS_SHELLS_H

/*
 * A shell on each machine, which rewrites, appends to and creates files, and ignores the result of
 * close. Its open or its write must fail if the save is hopeless when it begins:
 *
 *      another client has taken away the right to write or to create
 *      the file would exceed a hard quota
 *      the line to the server is broken, whether or not the mount has noticed
 */
#include <stdbool.h>

/* Each file in this directory has a hard quota of its own. */
#define SHELLS_LIMITED_NAME "limited"
enum { SHELLS_QUOTA_BYTES = 40 };

void shells_begin(void);
/* Puts one obstacle in the way of a save on the machine on which it runs, and tries that save. */
void shells_save(void);
/* Returns true if the path has a quota. */
bool shells_has_quota(const char *path);

#endif
