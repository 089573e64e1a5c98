/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_MEMBERS_H
#define CLIENT_ZKC_ZKC_MEMBERS_H

/*
 * Learns the ensemble's members from /zookeeper/config, and passes them to zkc_discovery.h. The
 * znode is read on every connection, regardless of the chroot, because zkc_features.h needs it too.
 * If the option follows_members is set and the znode names a client port, the znode is also
 * watched. A member is verified before each use (zkc_discovery_verify). Only the I/O thread uses
 * this module, which is private to client/zkc.
 */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

struct zkc;

struct zkc_members {
    bool is_stale;      /* /zookeeper/config must be read again */
    bool is_watched;    /* reads of /zookeeper/config set a watch */
    bool is_unreported; /* the member list has changed since the last call of on_learned */
    /* The number of znodes that identify the ensemble (zkc_anchors.h) at the last call of
     * on_learned. */
    size_t reported_anchors;
    char *list; /* owned; the last result of member_list_parse, or NULL before the first */
};

/* Schedules a read of /zookeeper/config. Call it when a connection has been established. */
void zkc_members_on_connected(struct zkc *z);
/* Call this when all watches on a path have been removed. If the path could refer to
 * /zookeeper/config, the next zkc_members_refresh sets the watch on that znode again. */
void zkc_members_on_unwatched(struct zkc *z, const char *path);
/* Queues a read of /zookeeper/config if one is due. The handle must be connected. */
void zkc_members_refresh(struct zkc *z, zhandle_t *zh);
/* Calls the on_learned callback if the member list has changed. If that list is not empty, it also
 * does so when the number of znodes that identify the ensemble (zkc_anchors.h) has changed. Do not
 * call it from inside a libzookeeper call. */
void zkc_members_report(struct zkc *z);
void zkc_members_fini(struct zkc_members *m);

#endif
