/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_TREE_WALK_H
#define CLI_TREE_WALK_H

/*
 * The pipelined walk of all subtree commands. It returns a subtree's znodes in preorder, siblings by name, and reads ahead in a
 * window of that order, across directories. Its memory is proportional to the window times the depth. Concurrent changes may
 * or may not be seen. It sends only getChildren2, getACL and getData. Main thread.
 */
#include "cli/client.h"

enum walk_mode {
    WALK_NAMES,         /* lists each znode */
    WALK_WATCHED_NAMES, /* also leaves a child watch on each */
    WALK_CONTENTS,      /* reads ACL and data; leaves out the system subtree and the pins' parent */
};

/* The answers are valid only if rc is ZOK. */
struct walk_znode {
    char *path;
    int rc;              /* the first error of its requests, or CLIENT_INTERRUPTED */
    struct answer *acl;  /* only with WALK_CONTENTS; it was in force when the data were read */
    struct answer *data; /* only with WALK_CONTENTS, and not for an ephemeral */
    /* With sorted names. NULL for a leaf with WALK_CONTENTS, and for the parent of the pins
     * (client/libzookeeper/acl_pins.h) unless the walk starts there. */
    struct answer *children;
};

struct tree_walk;

/* Sends nothing yet. */
struct tree_walk *tree_walk_open(struct client *c, const char *root, enum walk_mode mode);
/* Returns the next znode, which is valid until the next call, or NULL at the end. Skips the descendants of one that failed.
 * After CLIENT_INTERRUPTED the walk can only be closed. */
const struct walk_znode *tree_walk_next(struct tree_walk *w);
void tree_walk_close(struct tree_walk *w);

/* dir/name, which the caller frees. */
char *tree_path_join(const char *dir, const char *name);

#endif
