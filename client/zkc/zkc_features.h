/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_FEATURES_H
#define CLIENT_ZKC_ZKC_FEATURES_H

/*
 * Records which features beyond ZooKeeper 3.4 the connected server supports.
 *
 * The protocol has no version exchange. A server rejects an unknown request and closes the
 * connection, so the outcome of the writes in flight is unknown. Therefore, on each connection, the
 * first request that uses a feature is a "trial", which is never in flight together with another
 * write. A second connection could not run the trial, because a load balancer may route it to
 * another member.
 *
 *      UNKNOWN ---first use---> ON_TRIAL ---reply---> PRESENT
 *         |                      ^    +---rejected---> ABSENT
 *         +--> SUSPECT --check---+
 *
 * If /zookeeper/config exists, ZKC_FEATURE_3_5 needs no trial, unless the mount has met a 3.4
 * server before (has_met_3_4). If the znode is missing, the feature is only SUSPECT, because a
 * standalone server that was upgraded from 3.4 lacks that znode too.
 *
 * The module does no I/O, and zkc_trial.h connects it to the session. It is private to client/zkc.
 * Zero-initialise the struct before use.
 */
#include <stdbool.h>

enum zkc_feature {
    ZKC_FEATURE_BASE,      /* the requests that every server supports */
    ZKC_FEATURE_3_5,       /* create2, createContainer, createTTL, removeWatches */
    ZKC_FEATURE_ADD_WATCH, /* needs ZooKeeper 3.6, and is unavailable with WatchManagerOptimized */
    /* The whoAmI request, which needs ZooKeeper 3.7. Support for it is tested during the login,
     * before any other request is sent. */
    ZKC_FEATURE_WHO_AM_I,
    ZKC_FEATURE_COUNT,
};

enum zkc_support { ZKC_UNKNOWN, ZKC_SUSPECT, ZKC_ON_TRIAL, ZKC_PRESENT, ZKC_ABSENT };

struct zkc_features {
    enum zkc_support support[ZKC_FEATURE_COUNT];
    /* True once any server has turned out to run ZooKeeper 3.4. The flag stays set, because the
     * ensemble may still have such a member. A 3.4 member can look newer, since it copies
     * /zookeeper/config from a newer leader. It drops out of the quorum when it receives the
     * transaction of a create2 or a container. */
    bool has_met_3_4;
};

/* Describes how a new connection relates to the previous connection. */
enum zkc_continuity {
    ZKC_OTHER_SERVER, /* a different address, or a different session */
    ZKC_SAME_ADDRESS, /* the same address, although its server may have been upgraded */
    ZKC_REDIALED,     /* the same address, directly after the server rejected a request */
};

/* Forgets what is known about the previous server's features, as far as it may not apply to the
 * server of the new connection. The fact that a server lacks whoAmI is never forgotten. */
void zkc_features_on_connected(struct zkc_features *f, enum zkc_continuity continuity);
/* Records whether the server has /zookeeper/config, which indicates ZooKeeper 3.5 or later. */
void zkc_features_on_config(struct zkc_features *f, bool exists);
/* Records that a request that uses the feature has been sent. Returns true if support for the
 * feature is not known yet, so that the reply to this request will decide it. */
bool zkc_features_on_sent(struct zkc_features *f, enum zkc_feature feature);
/* Marks the feature as supported if a request was testing it. */
void zkc_features_on_accepted(struct zkc_features *f, enum zkc_feature feature);
void zkc_features_on_rejected(struct zkc_features *f, enum zkc_feature feature);

bool zkc_features_lack(const struct zkc_features *f, enum zkc_feature feature);
/* Returns true if a request that uses the feature may be sent now. has_writes is true if write
 * requests are in flight. */
bool zkc_features_allow(const struct zkc_features *f, enum zkc_feature feature, bool is_write,
                        bool has_writes);
/* Returns true if the caller should now send a request whose only purpose is to test for
 * ZKC_FEATURE_3_5. */
bool zkc_features_want_check(const struct zkc_features *f, bool has_writes);

#endif
