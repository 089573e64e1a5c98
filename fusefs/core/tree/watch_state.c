/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/watch_state.h"

/* clang-format off */

/* Abbreviations of the states, for use in the transition tables below. */
enum {
    NONE = WATCH_NONE, DATA = WATCH_DATA, LIST = WATCH_CHILDREN, BOTH = WATCH_BOTH,
    STRAY = WATCH_STRAY, DATA_S = WATCH_DATA_STRAY,
    UNARMED = WATCH_UNARMED, ARMING = WATCH_ARMING, ARMING_M = WATCH_ARMING_MANY,
    OUTDATED = WATCH_OUTDATED, ARMED = WATCH_ARMED, ARMED_M = WATCH_ARMED_MANY,
};

/* The transition table for a znode's own watches. Each row is an event, each column is the current
 * state, and each cell is the next state. */
static const uint8_t own_after[][WATCH_OWN_COUNT] = {
    /*                           NONE   DATA    LIST   BOTH    STRAY   DATA_S */
    [WATCH_DATA_KNOWN]       = { DATA,  DATA,   BOTH,  BOTH,   DATA_S, DATA_S },
    [WATCH_CHILDREN_KNOWN]   = { LIST,  BOTH,   LIST,  BOTH,   LIST,   BOTH   },
    [WATCH_CHILDREN_DROPPED] = { STRAY, DATA_S, STRAY, DATA_S, STRAY,  DATA_S },
    [WATCH_DATA_FIRED]       = { NONE,  NONE,   LIST,  LIST,   STRAY,  STRAY  },
    [WATCH_CHILDREN_FIRED]   = { NONE,  DATA,   NONE,  DATA,   NONE,   DATA   },
    [WATCH_ALL_FIRED]        = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
    [WATCH_UNUSED]           = { NONE,  DATA,   STRAY, DATA_S, STRAY,  DATA_S },
    [WATCH_FORGOTTEN]        = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
    [WATCH_DEAD]             = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
};

/* The transition table for the watches on a directory's children. A lost session is not an event
 * here: the children's watches are then set again one by one, and the directory's state does not
 * change. */
static const uint8_t below_after[][WATCH_BELOW_COUNT] = {
    /*                        UNARMED  ARMING    ARMING_M  OUTDATED  ARMED    ARMED_M */
    [WATCH_UNUSED]        = { UNARMED, ARMING,   ARMING_M, OUTDATED, UNARMED, UNARMED },
    [WATCH_FORGOTTEN]     = { UNARMED, OUTDATED, OUTDATED, OUTDATED, UNARMED, UNARMED },
    [WATCH_DEAD]          = { UNARMED, ARMING,   ARMING,   ARMING,   UNARMED, UNARMED },
    [WATCH_WANTED]        = { ARMING,  ARMING,   ARMING_M, OUTDATED, ARMED,   ARMED_M },
    [WATCH_TOO_MANY]      = { UNARMED, ARMING_M, ARMING_M, OUTDATED, ARMED_M, ARMED_M },
    [WATCH_ARMING_DONE]   = { UNARMED, ARMED,    ARMED_M,  ARMING,   ARMED,   ARMED_M },
    [WATCH_ARMING_FAILED] = { UNARMED, UNARMED,  UNARMED,  ARMING,   ARMED,   ARMED_M },
};
/* clang-format on */

static void set_own(struct watch_state *c, uint8_t own)
{
    const struct watch_state before = *c;
    struct watch_totals *totals = c->totals;
    c->own = own;
    if (totals) {
        c->session = totals->session;
        totals->data = totals->data + watch_has_data(*c) - watch_has_data(before);
        totals->children = totals->children + watch_has_children(*c) - watch_has_children(before);
    }
}

enum watch_action watch_state_step(struct watch_state *c, enum watch_state_event event)
{
    const struct watch_state before = *c;
    if (event <= WATCH_DEAD) {
        set_own(c, own_after[event][watch_own_of(before)]);
    }
    if (event >= WATCH_UNUSED) {
        c->below = below_after[event][before.below];
    }
    bool is_changed = c->below != before.below;
    switch (event) {
    case WATCH_DATA_FIRED:
    case WATCH_ALL_FIRED:
        return WATCH_READ_DATA;
    case WATCH_CHILDREN_FIRED:
        return watch_has_stray(before) ? WATCH_NO_ACTION : WATCH_READ_CHILDREN;
    case WATCH_TOO_MANY:
        return is_changed ? WATCH_RELEASE_CHILDREN : WATCH_NO_ACTION;
    case WATCH_WANTED:
    case WATCH_ARMING_DONE:
    case WATCH_ARMING_FAILED:
        return is_changed && c->below == WATCH_ARMING ? WATCH_READ_EACH : WATCH_NO_ACTION;
    default:
        return WATCH_NO_ACTION;
    }
}
