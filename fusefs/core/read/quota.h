/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_QUOTA_H
#define FUSEFS_CORE_READ_QUOTA_H

/*
 * Finds out how much room a hard quota leaves at a path.
 *
 * Most paths have no quota, and that should cost no request. The mount therefore keeps one watched
 * listing of /zookeeper/quota, which names the top-level znodes that can have a quota on or below
 * them. For any other path, it reads the limits and the usage of all ancestors in one round trip.
 */
#include <stdbool.h>
#include <stdint.h>

struct core;
struct listing;

struct quotas {
    bool is_listed;
    unsigned changes;      /* the value of zkc_state.quota_changes when the listing was requested */
    struct listing *names; /* the listing, or NULL if the server has refused it */
};

/* What may still be added below a hard quota. A quota that is exceeded has negative room. */
struct quota_room {
    /* ZOK, ZNONODE if no hard quota applies, or the error of a read. The other members are valid
     * only with ZOK, and are INT64_MAX if the quota does not limit them. */
    int rc;
    int64_t count;
    int64_t bytes;
};

typedef void (*quota_room_fn)(void *arg, struct quota_room room);

void quotas_fini(struct quotas *q);

/* Returns true if it is known without a request that no quota applies to the path. */
bool quota_is_ruled_out(const struct core *core, const char *path);
/* Reads the room at a path. `done` may be called before the function returns. */
void quota_read_room(struct core *core, const char *path, quota_room_fn done, void *arg);
/* Works like quota_read_room, but first tries to rule a quota out, for which it renews the listing
 * if necessary. */
void quota_find_room(struct core *core, const char *path, quota_room_fn done, void *arg);

#endif
