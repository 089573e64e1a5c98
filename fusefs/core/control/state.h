/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_STATE_H
#define FUSEFS_CORE_CONTROL_STATE_H

/* What control/ keeps in each inode and handle. Types only, so that lower layers can embed them. */
#include <stddef.h>
#include <stdint.h>

struct control_deferred;
struct service;

/* control_made.h: a znode that was created through the control directory, or the control file that stands for it. */
struct inode_made {
    unsigned holders;        /* of the znode: open control files that stand for it */
    unsigned
        sweeps; /* of a directory: searches for remains that are under way, see control_create.h */
    struct control_deferred *create; /* of the file; NULL: none is pending */
    struct service *service;         /* of the file: see control_service.h; NULL: not recreated */
};

/* control_made.h: such a control file. */
struct handle_made {
    int64_t session_id; /* that owns its znode; 0: it is not ephemeral */
    size_t cursor;      /* bytes of the name that have been read */
};

#endif
