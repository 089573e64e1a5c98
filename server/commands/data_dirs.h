/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_DATA_DIRS_H
#define SERVER_COMMANDS_DATA_DIRS_H

/*
 * The directories version-2 of a server that does not run, and how a tool gives them new content without
 * losing the old one:
 *
 *      version-2.before-20261217T160000Z    made and filled by the tool
 *      version-2                            what the server had
 *                        |  one exchange of names, which a crash cannot halve
 *                        v
 *      version-2.before-20261217T160000Z    what the server had
 *      version-2                            the new content
 *
 * A mount point or symbolic link keeps its place, and the files are moved instead (store/volume.h).
 */
#include <stdbool.h>
#include <stddef.h>

#include "server/config/config.h"

struct data_dir {
    char *path;     /* owned; .../version-2 */
    char *new_path; /* owned; NULL until data_dirs_prepare */
    int lock_fd;    /* keeps servers out; < 0: path does not exist */
    bool is_volume; /* a mount point or a symbolic link */
    bool is_blank;  /* path does not exist, or is a volume without files */
};

struct data_dirs {
    struct data_dir dirs[2]; /* of dataDir and of dataLogDir */
    size_t count;            /* 1 if they are the same */
};

/* Makes sure that no server, ours or Apache's, runs on them, and that none of ours can start. False: it has said
 * why not. */
bool data_dirs_claim(const struct config *cfg, struct data_dirs *d);
/* Removes what was prepared and not put in place. */
void data_dirs_release(struct data_dirs *d);

/* An empty directory for each, to be filled. False: it has said why not. */
bool data_dirs_prepare(struct data_dirs *d);
/* Puts them in place, and says where the old ones are. Snapshots before logs: new snapshots with old logs are
 * refused by a server, or give what it had. */
bool data_dirs_replace(struct data_dirs *d);

#endif
