/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_NEW_FILE_H
#define SERVER_COMMANDS_NEW_FILE_H

/*
 * A file that is whole or not there: written as PATH.tmp, synced, given its name, and the name synced.
 * It belongs to whom its directory belongs to, so that a server can read what root has written.
 */
#include <stddef.h>
#include <stdint.h>

#include "server/store/fsops.h"

struct new_file {
    const struct fsops *fs;
    char *path;     /* owned */
    char *tmp_path; /* owned */
    int fd;
    int64_t offset; /* in the file, of what is in pending */
    struct buf pending;
};

/* 0; -EEXIST if there is one of that name; or -errno. On success end it with commit or abort. */
int new_file_open(const struct fsops *fs, const char *path, struct new_file *f);
/* The same for a file that will hold bytes of the open file like_fd: see create_like in fsops.h. */
int new_file_open_like(const struct fsops *fs, const char *path, int like_fd, struct new_file *f);
int new_file_write(struct new_file *f, const void *data, size_t len);
/* Both free what f owns. A failed commit leaves nothing behind. */
int new_file_commit(struct new_file *f);
void new_file_abort(struct new_file *f);

/* The directory that path lies in; the caller frees it. */
char *path_dir(const char *path);

#endif
