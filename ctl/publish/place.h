/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_PLACE_H
#define CTL_PUBLISH_PLACE_H

/* A path on a mount whose last names may not exist yet. */
#include <stdbool.h>
#include <sys/types.h>

/* All zero is good for place_fini. */
struct place {
    char *path;     /* absolute, without symbolic links */
    char *existing; /* the path, or its nearest ancestor that existed */
    char *znode;    /* the path in the ensemble, which a bind mount does not change */
    dev_t device;
};

/* Makes the mount of an absolute path show all that the ensemble has committed. */
int place_sync(const char *path);

/* Resolves an absolute path. A dangling link gives -ENOENT. */
int place_init(struct place *p, const char *path);
void place_fini(struct place *p);
/* Removes the empty directories of the path that place_init did not find. */
void place_remove_new_directories(const struct place *p);

#endif
