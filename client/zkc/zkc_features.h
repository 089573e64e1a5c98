/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_FEATURES_H
#define CLIENT_ZKC_ZKC_FEATURES_H

/*
 * The record of what the connected server supports beyond ZooKeeper 3.4.
 *
 * The protocol has no version exchange. A server rejects an unknown request and closes the connection, which puts the writes in
 * flight in doubt. So on each connection the first request of a feature is a trial: it is never in flight together with another
 * write. A second connection could not decide this, because a load balancer may send it to another member.
 *
 *      UNKNOWN ---first use---> ON_TRIAL ---reply---> PRESENT
 *         |                      ^    +---rejected---> ABSENT
 *         +--> SUSPECT --check---+
 *
 * /zookeeper/config saves the trial of ZKC_FEATURE_3_5. Its absence only raises a suspicion, since a standalone server that was
 * upgraded from 3.4 lacks it too.
 *
 * Pure; zkc_trial.h connects it with the session. Private to zkc*.c. Starts as all 0.
 */
#include <stdbool.h>

enum zkc_feature {
    ZKC_FEATURE_BASE,      /* what every server has */
    ZKC_FEATURE_3_5,       /* create2, createContainer, createTTL, removeWatches */
    ZKC_FEATURE_ADD_WATCH, /* 3.6, and not with WatchManagerOptimized */
    ZKC_FEATURE_WHO_AM_I,  /* 3.7; it is tried during the login, before any call */
    ZKC_FEATURE_COUNT,
};

enum zkc_support { ZKC_UNKNOWN, ZKC_SUSPECT, ZKC_ON_TRIAL, ZKC_PRESENT, ZKC_ABSENT };

struct zkc_features {
    enum zkc_support support[ZKC_FEATURE_COUNT];
    /* The ensemble may still have such a member. It copies /zookeeper/config from a newer leader, and leaves the quorum at the txn
     * of a create2 or a container. */
    bool has_met_3_4;
};

/* How a connection relates to the previous one. */
enum zkc_continuity {
    ZKC_OTHER_SERVER, /* or another session */
    ZKC_SAME_ADDRESS, /* whose server may have been upgraded */
    ZKC_REDIALED,     /* the same address, directly after a rejection */
};

/* Forgets what may not hold for the new connection. A lack of whoAmI is never forgotten. */
void zkc_features_on_connected(struct zkc_features *f, enum zkc_continuity continuity);
/* Takes whether the server has /zookeeper/config. */
void zkc_features_on_config(struct zkc_features *f, bool exists);
/* Call when a request of the feature has been sent. Returns whether it is the trial. */
bool zkc_features_on_sent(struct zkc_features *f, enum zkc_feature feature);
/* Ends the feature's trial, if it has one. */
void zkc_features_on_accepted(struct zkc_features *f, enum zkc_feature feature);
void zkc_features_on_rejected(struct zkc_features *f, enum zkc_feature feature);

bool zkc_features_lack(const struct zkc_features *f, enum zkc_feature feature);
/* Whether a request may be sent now. has_writes: some are in flight. */
bool zkc_features_allow(const struct zkc_features *f, enum zkc_feature feature, bool is_write,
                        bool has_writes);
/* Whether a request that only tests ZKC_FEATURE_3_5 is to be sent now. */
bool zkc_features_want_check(const struct zkc_features *f, bool has_writes);

#endif
