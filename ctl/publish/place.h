/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_PLACE_H
#define CTL_PUBLISH_PLACE_H

/* Resolves a path on a zkfs mount to its znode, even if the last components of the path do not
 * exist yet. */
#include <stdbool.h>
#include <sys/types.h>

/* A resolved path. It is safe to pass a zeroed struct to place_fini. */
struct place {
    char *path;     /* the absolute path, without symbolic links */
    char *existing; /* the path itself if it existed, or else its nearest existing ancestor */
    char *znode;    /* the path in ZooKeeper, which a bind mount does not change */
    dev_t device;
    bool stores_modes; /* the mount has -o posix */
};

/* Syncs the mount that contains this absolute path, so that it shows every change that the ensemble
 * has committed. */
int place_sync(const char *path);

/* Resolves an absolute path into p. Returns -ENOENT for a dangling symbolic link. */
int place_init(struct place *p, const char *path);
void place_fini(struct place *p);
/* Removes the directories along the path that did not exist when place_init ran, if they are
 * empty. */
void place_remove_new_directories(const struct place *p);

#endif
