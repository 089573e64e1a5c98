/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_SAVES_H
#define TESTS_SIMFS_SAVES_H

/*
 * Writers that share their descriptor with child processes, some in a directory that another client renames. Each file has one
 * writer, so every stored version can be accounted for:
 *
 *      a version is what had been written at a storing close (fusefs/core/file/opener.h), an fsync, or the last close
 *      a file that is standard output has no version before the opener's last close
 *      if a storing close or an fsync succeeds, that version has been stored
 *      versions are stored in the order in which they were written
 *      without a fault every call succeeds, and a read after the last close gets the whole file
 *      stat gives a writer the size of what it has written, and an unknown caller at least that
 *      no version is empty, unless nothing could be written or the create could not be deferred
 */

enum { SAVERS_PER_MACHINE = 2 };

struct saver;

void saves_begin(void);

/* Gives the running process a file and two children. */
struct saver *saver_new(void);

/* Writes the file once. It may be deleted first. */
void saver_save(struct saver *s);

/* Opens one of the files, for reading or writing, and changes nothing. */
void saves_visit(void);

/* Another client renames the directory. A little later it renames it back, or creates a new one. */
void saves_rename_directory(void);

/* Checks the history of each file. */
void saves_check(void);

/* Checks that the machine on which this runs shows the last versions. */
void saves_check_calm(void);

#endif
