/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/diaries.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/inotify.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/inotify_model.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

enum { ELSEWHERE = MACHINES_MAX, DIARIES };
enum happening { MADE, WRITTEN, DELETED, HAPPENINGS };

const char diaries_path[] = "/diaries";
/* Each is named by the number of its author. */
static const char *const paths[DIARIES] = { "/diaries/0", "/diaries/1", "/diaries/2" };
static const char text[] = "dear diary\n";

static int failures[MACHINES_MAX]; /* calls of its author that have failed, or are under way */
static int heard[MACHINES_MAX][DIARIES][HAPPENINGS];

void diaries_begin(void)
{
    ensemble_create(diaries_path, NULL, -1, 0);
}

/* ---- authors ----------------------------------------------------------------------------------------------------------- */

/* The text is always the same, so the file need not be emptied first. */
static bool write_diary(const char *path)
{
    int fd = call_open(path, O_CREAT | (chance_one_in(2) ? O_WRONLY : O_RDWR) |
                                 (chance_one_in(2) ? O_TRUNC : 0));
    if (fd < 0) {
        return false;
    }
    bool is_written = call_write(fd, text, sizeof(text) - 1) == sizeof(text) - 1;
    return call_close(fd) == 0 && is_written;
}

void diary_change(void)
{
    int author = process_current()->machine->index;
    const char *path = paths[author];
    bool deletes = ensemble_entry(path)->is_there && chance_one_in(4);
    failures[author]++;
    bool is_done = deletes ? call_unlink(path) == 0 : write_diary(path);
    timeline_note("diary     %s %s: %d", deletes ? "deleted" : "written", path, is_done);
    failures[author] -= is_done;
}

void diary_change_elsewhere(void)
{
    const char *path = paths[ELSEWHERE];
    if (chance_one_in(4)) {
        ensemble_delete(path, -1);
    } else if (ensemble_set(path, text, sizeof(text) - 1, -1) != ZOK) {
        ensemble_create(path, text, sizeof(text) - 1, 0);
    }
}

/* ---- watchers ---------------------------------------------------------------------------------------------------------- */

/* Returns how often that has happened in the ensemble. */
static int count_in_ensemble(const char *path, enum happening what)
{
    const struct entry *e = ensemble_entry(path);
    int counts[HAPPENINGS] = { 0 };
    for (size_t i = 1; i < e->count; i++) {
        counts[e->moments[i].is_there ? WRITTEN : DELETED]++;
        counts[MADE] += !e->moments[i - 1].is_there;
    }
    return counts[what];
}

void diaries_hear(const struct inotify_news *news)
{
    static const char *const words[HAPPENINGS] = { "made", "written", "deleted" };
    int machine = process_current()->machine->index;
    int author = atoi(news->name);
    if (!news->is_of_helper || !(news->mask & (IN_CREATE | IN_CLOSE_WRITE | IN_DELETE))) {
        return;
    }
    enum happening what = news->mask & IN_CREATE   ? MADE
                          : news->mask & IN_DELETE ? DELETED
                                                   : WRITTEN;
    int most = author == machine ? failures[author] : count_in_ensemble(paths[author], what);
    /* The event that a daemon was raising when it ended is raised again. */
    most += process_current()->machine->takeovers;
    if (++heard[machine][author][what] > most) {
        timeline_fail("machine %d tells %d times that %s was %s, and %d would be the most", machine,
                      heard[machine][author][what], paths[author], words[what], most);
    }
}
