/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_RELOADS_H
#define TESTS_SIMFS_RELOADS_H

/*
 * A configuration file for each machine, which only a program of that machine saves, and a watcher beside it that reloads the file.
 * One kind of watcher hears every MODIFY. The other also hears ATTRIB, but drops an event that closely follows its last reload, as
 * chokidar does. Each must end on the stored value, whether it reads the file or only calls stat.
 * The mount must not repeat the CLOSE_WRITE of a save that has succeeded.
 */
#include <stdbool.h>

struct inotify_news;

extern const char reloads_path[];

/* Creates the directory and the files. */
void reloads_begin(void);

/* The others act for the machine on which they run. */

/* Saves a value whose length differs from that of the previous saves. */
void reloads_save(void);
/* Loads the file. False: there was no server. */
bool reloads_load(void);
/* Takes an event of the directory, and returns whether the watcher reloads. */
bool reloads_hear(const struct inotify_news *news);
/* Compares the last load with the ensemble, once the mount is idle. */
void reloads_check(void);

#endif
