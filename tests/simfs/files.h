/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_FILES_H
#define TESTS_SIMFS_FILES_H

/*
 * A few files that all programs of a run work with, and what each may rely on:
 *
 *      who reads a file gets a value that it has had, whole, and none that is older than what he has seen, or than what was
 *      closed on his machine before he opened it
 *      what was closed, or renamed to its name, without an error has been in the ensemble
 *      what could not be closed has never been there, unless the error says that nobody knows
 *      a line that was added is there once
 *
 * A new file is empty on its own machine until it is stored. With page_cache, a local writer can disturb a reader. What is
 * written to a file that is deleted on the same machine is not stored.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DIRS = 2, DIR_FILES = 3, FILES = DIRS * DIR_FILES };

extern const char *const dir_paths[DIRS];
extern const char *const file_paths[FILES];

/* What a process has seen: the number of the moment, for each file. */
struct view {
    const char *who;
    size_t seen[FILES];
    uint64_t created[FILES]; /* hash of its last read, if that was of a new file; else 0 */
};

/* Some are there when the run begins. */
void files_begin(void);
void view_begin(struct view *v, const char *who);

/* cat: 0 or -errno. */
int file_read(struct view *v, int file);
/* Opens it, and reads it from its beginning to its end several times. */
void file_read_again_and_again(struct view *v, int file);
/* echo > */
/* Reads it by sendfile. */
void file_send(int file);
void file_write(int file);
/* Writes another file, and renames it over this one. */
void file_replace(int file);
void file_remove(int file);
/* Somebody who has no mount. */
void file_change_elsewhere(int file);
/* He takes the right to read it, or to write it, from everybody, and gives all back with a change of which mounts hear. */
void file_close_elsewhere(int file);
void files_open_elsewhere(void);
enum { LINE_BYTES = 16 };

struct log_line {
    int fd; /* negative: the log could not be opened */
    char text[LINE_BYTES];
    bool is_written;
};

/* Appends a unique line to the log, and leaves the file open until log_end_line. */
struct log_line log_begin_line(void);
void log_end_line(const struct log_line *line);
/* Whether the ensemble has it. */
bool log_has_line(const struct log_line *line);

/* When nothing happens any more, the machine on which this runs shows all as it is. */
void files_check_calm(void);
/* The process knows the last state of the file. */
void files_check_known(const struct view *v, int file);
/* Nothing has come into the ensemble of which its writer was told that it has failed. */
void files_check_refused(void);
void log_check(void);

#endif
