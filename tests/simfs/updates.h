/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_UPDATES_H
#define TESTS_SIMFS_UPDATES_H

/*
 * Programs change a directory through its control file .zk/update. Each list sets two files, and
 * creates a third one. The simulator checks these guarantees:
 *
 *      a list is applied at most once, and as a whole, even if the program repeats its fsync
 *      a list whose fsync has succeeded is applied, and its mount shows it at once if connected
 *      a list that was refused with an error other than EIO or EINTR is not applied
 */

/* Creates the directory, before the run begins. */
void updates_begin(void);
/* Applies one list, as the running process. */
void updates_apply(void);
/* Checks the history of the files, once all programs have ended. */
void updates_check(void);

#endif
