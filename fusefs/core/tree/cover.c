/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/cover.h"

/* clang-format off */

/* Short names for the tables. */
enum {
    NONE = COVER_NONE, DATA = COVER_DATA, KIDS = COVER_KIDS, BOTH = COVER_BOTH,
    STRAY = COVER_STRAY, DATA_S = COVER_DATA_STRAY,
    LOOSE = COVER_LOOSE, ASKED = COVER_ASKED, ASKED_M = COVER_ASKED_MANY,
    OUTDATED = COVER_OUTDATED, ARMED = COVER_ARMED, ARMED_M = COVER_ARMED_MANY,
};

/* What each event makes of the znode's own watches. */
static const uint8_t own_after[][COVER_OWN_COUNT] = {
    /*                       NONE   DATA    KIDS   BOTH    STRAY   DATA_S */
    [COVER_DATA_KNOWN]   = { DATA,  DATA,   BOTH,  BOTH,   DATA_S, DATA_S },
    [COVER_KIDS_KNOWN]   = { KIDS,  BOTH,   KIDS,  BOTH,   KIDS,   BOTH   },
    [COVER_KIDS_DROPPED] = { STRAY, DATA_S, STRAY, DATA_S, STRAY,  DATA_S },
    [COVER_DATA_FIRED]   = { NONE,  NONE,   KIDS,  KIDS,   STRAY,  STRAY  },
    [COVER_KIDS_FIRED]   = { NONE,  DATA,   NONE,  DATA,   NONE,   DATA   },
    [COVER_ALL_FIRED]    = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
    [COVER_SESSION_LOST] = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
    [COVER_UNUSED]       = { NONE,  DATA,   STRAY, DATA_S, STRAY,  DATA_S },
    [COVER_FORGOTTEN]    = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
    [COVER_DEAD]         = { NONE,  NONE,   NONE,  NONE,   NONE,   NONE   },
};

/* What it makes of those of the children. After a lost session they are set again one by one, and the directory stays
 * armed. */
static const uint8_t below_after[][COVER_BELOW_COUNT] = {
    /*                          LOOSE  ASKED     ASKED_M   OUTDATED  ARMED    ARMED_M */
    [COVER_UNUSED]          = { LOOSE, ASKED,    ASKED_M,  OUTDATED, LOOSE,   LOOSE   },
    [COVER_FORGOTTEN]       = { LOOSE, OUTDATED, OUTDATED, OUTDATED, LOOSE,   LOOSE   },
    [COVER_DEAD]            = { LOOSE, ASKED,    ASKED,    ASKED,    LOOSE,   LOOSE   },
    [COVER_WANTED]          = { ASKED, ASKED,    ASKED_M,  OUTDATED, ARMED,   ARMED_M },
    [COVER_TOO_MANY]        = { LOOSE, ASKED_M,  ASKED_M,  OUTDATED, ARMED_M, ARMED_M },
    [COVER_CHILDREN_KNOWN]  = { LOOSE, ARMED,    ARMED_M,  ASKED,    ARMED,   ARMED_M },
    [COVER_CHILDREN_FAILED] = { LOOSE, LOOSE,    LOOSE,    ASKED,    ARMED,   ARMED_M },
};
/* clang-format on */

enum cover_move cover_step(struct cover *c, enum cover_event event)
{
    const struct cover before = *c;
    if (event <= COVER_DEAD) {
        c->own = own_after[event][before.own];
    }
    if (event >= COVER_UNUSED) {
        c->below = below_after[event][before.below];
    }
    bool is_news = c->below != before.below;
    switch (event) {
    case COVER_DATA_FIRED:
    case COVER_ALL_FIRED:
        return COVER_READ_DATA;
    case COVER_KIDS_FIRED:
        return cover_has_stray(before) ? COVER_REST : COVER_READ_KIDS;
    case COVER_TOO_MANY:
        return is_news ? COVER_LET_GO : COVER_REST;
    case COVER_WANTED:
    case COVER_CHILDREN_KNOWN:
    case COVER_CHILDREN_FAILED:
        return is_news && c->below == COVER_ASKED ? COVER_READ_EACH : COVER_REST;
    default:
        return COVER_REST;
    }
}
