/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_MEMBERS_H
#define CLIENT_ZKC_ZKC_MEMBERS_H

/*
 * Follows /zookeeper/config, and passes the members to zkc_discovery.h. It is read on each connection, regardless of the chroot,
 * because zkc_features.h needs it too. With follows_members it is watched if it names a client port.
 * A member is verified before each use (zkc_discovery_verify). I/O thread only. Private to zkc*.c.
 */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

struct zkc;

struct zkc_members {
    bool is_stale;   /* it is to be read */
    bool is_watched; /* ... with a watch */
    bool is_unreported; /* list has changed since the last on_learned */
    size_t reported_anchors; /* their count at that time */
    char *list;      /* owned; the last result of member_list_parse; NULL: none yet */
};

/* Call when a connection is established. */
void zkc_members_on_connected(struct zkc *z);
/* Call when all watches of a path have been removed. */
void zkc_members_on_unwatched(struct zkc *z, const char *path);
/* Queues the read if one is due. The handle is connected. */
void zkc_members_refresh(struct zkc *z, zhandle_t *zh);
/* Calls on_learned if the members, or the number of anchors, have changed. Outside calls into the library. */
void zkc_members_report(struct zkc *z);
void zkc_members_fini(struct zkc_members *m);

#endif
