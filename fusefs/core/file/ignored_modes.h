/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_IGNORED_MODES_H
#define FUSEFS_CORE_FILE_IGNORED_MODES_H

/*
 * Warns of files that other users can read only because the mount has allow_other, but lacks the
 * option posix and so ignores a private mode.
 *
 * Programs such as sed, rsync and tar give a file a private mode only while they write it. A file
 * is therefore logged only if it still exists a few seconds later, and has not been given a public
 * mode since. Only the daemon's first such line has the level WARN, and the number of lines is
 * limited for each directory and for each day.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct inode;
struct op;

enum {
    IGNORED_MODES_SETTLE_MS = 3000, /* how long a file must keep its private mode */
    IGNORED_MODES_PENDING_MAX = 256,
    IGNORED_MODES_PER_DAY = 20,
    IGNORED_MODES_PER_DIR = 5, /* so that one busy directory cannot use up a day's warnings */
};

/* A file whose private mode may still be temporary. The times are monotonic. */
struct private_file {
    char *path; /* owned */
    unsigned mode;
    /* The file was created with O_EXCL, as by mkstemp, and has had no chmod since it got contents.
     * Such a file is not logged after a rename, because its mode was probably never meant to last.
     * rsync, for example, omits its chmod if the mount already shows the final mode. */
    bool is_provisional;
    int64_t noted_ms;
    int64_t due_ms;
};

/* Hashes of the path of a file that has been logged, and of the path of its directory. */
struct logged_file {
    uint64_t path;
    uint64_t dir;
};

/* Initialize this structure to all zeros. */
struct ignored_modes {
    struct private_file pending[IGNORED_MODES_PENDING_MAX];
    size_t pending_count;
    bool has_timer;
    struct logged_file logged[IGNORED_MODES_PER_DAY];
    size_t logged_count;
    int64_t first_logged_ms;
};

void ignored_modes_fini(struct ignored_modes *all);

/* Returns true if the mount lets users read a file whom this mode would keep out. */
bool ignored_modes_exposes(const struct core *core, unsigned mode);
/* Logs the file at once, unless it has been logged before or a limit has been reached. */
void ignored_modes_warn(struct core *core, const char *path, unsigned mode);

/* These two functions record the mode, private or not, that a program has requested. */
void ignored_modes_note_create(struct core *core, const struct op *op, const struct inode *dir);
void ignored_modes_note_chmod(struct core *core, const struct inode *inode, unsigned mode);
/* Forgets the deleted files below the path. Call this before a rename of that path, because the
 * rename drops the inodes that show which files still exist. */
void ignored_modes_forget_deleted(struct core *core, const char *top);
/* Records that the file or directory at the path `from` is now `name` in the directory `dir`. */
void ignored_modes_note_rename(struct core *core, const char *from, const char *dir,
                               const char *name);

#endif
