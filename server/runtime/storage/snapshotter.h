/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_STORAGE_SNAPSHOTTER_H
#define SERVER_RUNTIME_STORAGE_SNAPSHOTTER_H

/*
 * Takes a snapshot while the server runs. Each loop iteration encodes a slice of the tree's point-in-time image and passes it to
 * the snapshot thread, which writes the file and then purges old ones.
 *
 *      begin --> turn, turn, ... --> finish --> snapshot thread --> on disk --> purge
 *
 * To keep latency low, a slice takes well under a millisecond and is followed by a pause. No slice is encoded while the disk has
 * a backlog. Loop thread.
 */
#include <stdbool.h>
#include <stdint.h>

#include "server/core/peer.h"
#include "server/store/snap_thread.h"
#include "server/tree/image.h"

struct snapshotter {
    struct peer *peer;          /* borrowed */
    struct snap_thread *thread; /* borrowed */
    struct tree_image image;    /* attached to the tree while is_walking */
    bool is_walking;            /* nodes are still to be encoded */
    bool is_writing;            /* from begin until the thread has reported */
    bool is_awaited;            /* no pauses */
    int64_t bytes;              /* handed to the thread */
    int64_t due_ms;             /* the next slice */
    int64_t serial;             /* how many this thread was given */
    int64_t began_ms;
    int64_t zxid; /* of the one that is being written */
    struct snapshotter_stats {
        struct summary times_ms;
        int64_t last_zxid; /* of the newest that is whole; the owner sets what was there before */
        int64_t last_wall_ms; /* when it was written; before: loaded */
    } stats;
};

void snapshotter_init(struct snapshotter *s, struct peer *peer, struct snap_thread *thread);
/* Gives an unfinished snapshot up; nothing that the thread still reports of it concerns anybody. */
void snapshotter_abandon(struct snapshotter *s);

/* Begins one of this moment, unless one is being written. is_awaited: the server does nothing else until
 * it is there. */
void snapshotter_begin(struct snapshotter *s, bool is_awaited);
/* The next slice, if it is due. log_bytes: logged since the beginning. True: there is more to do at once, so
 * the loop must not wait. Else, while is_walking, the next one is due at due_ms. */
bool snapshotter_turn(struct snapshotter *s, int64_t now_ms, int64_t log_bytes);
/* The thread has reported the end of one (store_event.serial). False: it had been abandoned. */
bool snapshotter_ended(struct snapshotter *s, int64_t serial, bool written);

#endif
