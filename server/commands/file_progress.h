/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_FILE_PROGRESS_H
#define SERVER_COMMANDS_FILE_PROGRESS_H

/*
 * Tells on a terminal how much of a file has been read or written, as common/progress does:
 * `snapshot.1f: 43 %`. It sits below the readers and
 * writers of store/, as the file calls that they are given:
 *
 *      struct file_progress p;
 *      file_progress_init(&p);
 *      snapshot_read(&p.fs, ...);
 *      file_progress_fini(&p);
 *
 * One thread; p must not move in between.
 */
#include <stdint.h>

#include "common/progress.h"
#include "server/store/fsops.h"

struct file_progress {
    struct fsops fs; /* the real ones, and a look at the clock */
    struct progress line;
    char *name;   /* owned; of the file that was opened last, without its directory */
    int64_t size; /* of it, when it was opened; 0: it is being written */
};

void file_progress_init(struct file_progress *p);
void file_progress_fini(struct file_progress *p);

#endif
