/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_features.h"

#include "common/assert.h"

void zkc_features_on_connected(struct zkc_features *f, enum zkc_continuity continuity)
{
    enum zkc_support *support = f->support;
    if (support[ZKC_FEATURE_3_5] != ZKC_ABSENT || continuity != ZKC_REDIALED) {
        support[ZKC_FEATURE_3_5] = f->has_met_3_4 ? ZKC_SUSPECT : ZKC_UNKNOWN;
    }
    if (support[ZKC_FEATURE_ADD_WATCH] != ZKC_ABSENT || continuity == ZKC_OTHER_SERVER) {
        support[ZKC_FEATURE_ADD_WATCH] = ZKC_UNKNOWN;
    }
}

void zkc_features_on_config(struct zkc_features *f, bool exists)
{
    if (f->support[ZKC_FEATURE_3_5] == ZKC_UNKNOWN) {
        f->support[ZKC_FEATURE_3_5] = exists ? ZKC_PRESENT : ZKC_SUSPECT;
    }
}

bool zkc_features_lack(const struct zkc_features *f, enum zkc_feature feature)
{
    return f->support[feature] == ZKC_ABSENT ||
           (feature > ZKC_FEATURE_3_5 && f->support[ZKC_FEATURE_3_5] == ZKC_ABSENT);
}

static bool is_decided(const struct zkc_features *f, enum zkc_feature feature)
{
    return feature == ZKC_FEATURE_BASE || f->support[feature] == ZKC_PRESENT ||
           zkc_features_lack(f, feature);
}

static bool has_trial(const struct zkc_features *f)
{
    return f->support[ZKC_FEATURE_3_5] == ZKC_ON_TRIAL ||
           f->support[ZKC_FEATURE_ADD_WATCH] == ZKC_ON_TRIAL;
}

bool zkc_features_on_sent(struct zkc_features *f, enum zkc_feature feature)
{
    if (is_decided(f, feature)) {
        return false;
    }
    zk_assert(!has_trial(f));
    f->support[feature] = ZKC_ON_TRIAL;
    return true;
}

void zkc_features_on_accepted(struct zkc_features *f, enum zkc_feature feature)
{
    if (f->support[feature] == ZKC_ON_TRIAL) {
        f->support[feature] = ZKC_PRESENT;
    }
}

void zkc_features_on_rejected(struct zkc_features *f, enum zkc_feature feature)
{
    zk_assert(feature != ZKC_FEATURE_BASE);
    f->support[feature] = ZKC_ABSENT;
    f->has_met_3_4 = f->has_met_3_4 || feature == ZKC_FEATURE_3_5;
}

bool zkc_features_allow(const struct zkc_features *f, enum zkc_feature feature, bool is_write,
                        bool has_writes)
{
    bool is_testing = has_trial(f) || f->support[ZKC_FEATURE_3_5] == ZKC_SUSPECT;
    return is_decided(f, feature) ? !(is_write && is_testing) : !is_testing && !has_writes;
}

bool zkc_features_want_check(const struct zkc_features *f, bool has_writes)
{
    return f->support[ZKC_FEATURE_3_5] == ZKC_SUSPECT && !has_trial(f) && !has_writes;
}
