/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_PROBE_H
#define CLIENT_ZKC_ZKC_PROBE_H

/*
 * Queries one server on a separate connection. A probe can block for seconds, so only the threads of
 * zkc_discovery.h call these. The host name in the settings is taken from the address. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc_anchors.h"

struct address;
struct connection_plan;

/* Whether the server is part of a quorum: the four-letter word isro. */
bool zkc_probe_is_writable(const struct address *address, const struct connection_plan *plan);

/* Whether a server answers the four-letter word ruok. It does so without its disk and its leader, and also if it refuses the word. */
bool zkc_probe_is_alive(const struct address *address, const struct connection_plan *plan);

/* Gets the ensemble's last zxid through a temporary session. It syncs with the leader first, so a lagging follower
 * reports the same as the others. 0 or -errno. */
int zkc_probe_zxid(const struct address *address, const struct connection_plan *plan,
                   int64_t *zxid);

/* What only the mount's own ensemble knows. */
struct zkc_evidence {
    struct zkc_anchors anchors;
    clientid_t session; /* id 0: none */
    int session_timeout_ms;
    bool allows_read_only;
};

/* Both take over fd, a socket that is connected to the address, and return 0 if the server belongs to the mount's ensemble.
 * Otherwise they return an error of zkc_rotation.h.
 *
 * The first looks for any of the anchors, in a temporary session. */
int zkc_probe_anchors(int fd, const struct address *address, const struct connection_plan *plan,
                      const char *chroot, const struct zkc_evidence *evidence);
/* The second resumes the session, and disconnects. "Expired" proves nothing, because any other ensemble says so too. */
int zkc_probe_session(int fd, const struct address *address, const struct connection_plan *plan,
                      const struct zkc_evidence *evidence);

/* Checks that a quorum serves at the address: a temporary session syncs with the leader. A learned server must also have one
 * of the anchors. Calls on_success before it closes the session, which takes another transaction. */
void zkc_probe_quorum(const struct address *address, const struct connection_plan *plan,
                      const char *chroot, const struct zkc_evidence *evidence,
                      void (*on_success)(void *arg), void *arg);

#endif
