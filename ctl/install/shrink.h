/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_SHRINK_H
#define CTL_INSTALL_SHRINK_H

/*
 * Keeps a follower from taking part of a directory that is being removed. A missing source leaves
 * the last copy installed, so such a fragment would stay for good.
 *
 * A directory that has fewer entries than the last version is taken only once it has not shrunk for
 * two seconds. Ephemeral entries are not counted, so that an instance leaves a list of services at
 * once. A transaction and a switched link are atomic, and need no pause.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ctl/install/content.h"

enum shrink_state {
    SHRINK_STEADY,
    SHRINK_PAUSING,
    SHRINK_RESTED, /* the pause is over, and the mount has caught up with the leader since */
};

struct shrink {
    enum shrink_state state;
    /* The version that was last taken, or the installed copy until there is one. */
    struct shrink_version {
        size_t count;    /* of the entries below the top that are not ephemeral */
        uint64_t names;  /* a hash of all paths, or 0 for the installed copy */
        uint64_t origin; /* a hash of the source's resolved path */
        int64_t mzxid;   /* of the top directory */
    } taken;
    size_t lowest;    /* the lowest count during this pause */
    int64_t until_ms; /* the end of this pause */
};

/* `copy` is the path at which the follower installs the source as it is, or NULL. */
void shrink_init(struct shrink *s, const char *copy);
/* Works like content_read_watched, but returns -CTL_ESHRINKING if the caller must wait and read
 * again. Prints a line when such a pause begins. */
int shrink_read(struct shrink *s, struct content *out, const char *path, struct monitor *m);

#endif
