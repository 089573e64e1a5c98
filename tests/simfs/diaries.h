/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_DIARIES_H
#define TESTS_SIMFS_DIARIES_H

/*
 * A directory with a file for each machine and one for somebody who has no mount. Each has one author, and nobody reads
 * them, so that their events can be counted. Who watches the directory may rely on this:
 *
 *      he hears of no creation, change or deletion twice
 *      of what is done on his own machine he hears from the kernel only, unless that has failed
 */

struct inotify_news;

extern const char diaries_path[];

/* The directory is there when the run begins. */
void diaries_begin(void);
/* Writes the diary of the machine on which this runs, or deletes it. */
void diary_change(void);
/* Does the same for him who has no mount. */
void diary_change_elsewhere(void);
/* Counts an event of the directory, for the only watcher of the machine on which this runs. */
void diaries_hear(const struct inotify_news *news);

#endif
