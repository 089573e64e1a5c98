/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/learner_parts.h"

#include "server/core/zab_config.h"

enum { NOBODY = -1 };

static bool is_found_where_it_was(const struct quorum_config *old, const struct quorum_config *new,
                                  int64_t sid)
{
    const struct quorum_server *x = quorum_config_find(old, sid);
    const struct quorum_server *y = quorum_config_find(new, sid);
    return x && y && !y->is_observer && quorum_config_same_address(x, y);
}

/* c is in force. leader: who leads on; NOBODY: it was not said. True: this server stays what it is;
 * false: it has taken another role, or follows another server. */
static bool activate_config(struct zab *z, struct quorum_config *c, int64_t leader)
{
    struct learner *l = &z->learner;
    struct quorum_config *old = quorum_config_ref(z->ensemble.active);
    bool was_observer = z->role == STATE_OBSERVING;
    zab_enforce_config(z, c);
    bool stays = is_found_where_it_was(old, z->ensemble.active, l->leader_sid);
    quorum_config_unref(old);
    if (leader == NOBODY && !stays) {
        zab_look(z, "the leader's address changed, or it is no longer a voter");
        return false;
    }
    leader = leader == NOBODY ? l->leader_sid : leader;
    if (leader != l->leader_sid) {
        zab_follow_designated(z, leader, "another server was designated to lead");
        return false;
    }
    if (z->ensemble.is_observer != was_observer) {
        zab_follow_designated(
            z, leader, was_observer ? "not an observer any more" : "an observer from now on");
        return false;
    }
    return true;
}

/* The last one seen, if it is committed. False: as above. */
bool learner_settle_config(struct zab *z, int64_t leader)
{
    return !ensemble_is_pending(&z->ensemble) || !zab_config_is_committed(z) ||
           activate_config(z, z->ensemble.last_seen, leader);
}

/* R4: what NEWLEADER named is in force, though a change behind it waits for its quorums, and though its own txn may be in
 * no log: an earlier leader could not complete it, and the members are those of this one's epoch. */
bool learner_settle_config_of_newleader(struct zab *z)
{
    struct learner *l = &z->learner;
    bool is_in_force = l->config && !zab_config_is_committed(z) &&
                       l->config->version > z->ensemble.active->version;
    return is_in_force ? activate_config(z, l->config, NOBODY) : learner_settle_config(z, NOBODY);
}
