/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_COVER_H
#define FUSEFS_CORE_TREE_COVER_H

/*
 * What watches tell the mount of a znode, and so how far its copy can be relied on. cover.c has a table of what each event
 * makes of each state, and what is to be done then.
 *
 * The znode's own watches:
 *
 *      NONE ----- the data were read ----> DATA ----- the names were read ----> BOTH
 *        ^                                   |                                    |
 *        +------------ fired ----------------+--------------- fired --------------+      and the same by way of KIDS
 *
 * A directory is armed when each of its children is watched, too, so that an inotify watch on it misses nothing:
 *
 *      LOOSE --- somebody looks at it ---> ASKED --- all children are known ---> ARMED
 *        ^                                   |                                     |
 *        +---------- no answer --------------+--------- nobody needs it -----------+
 */
#include <stdbool.h>
#include <stdint.h>

/* The znode's own watches. */
enum cover_own {
    COVER_NONE,
    COVER_DATA, /* of the data and the Stat */
    COVER_KIDS, /* of the names of the children, or of there being none */
    COVER_BOTH,
    COVER_STRAY, /* one of names that are not kept any more: it stays at the server until it fires or is removed */
    COVER_DATA_STRAY, /* that, and one of the data */
    COVER_OWN_COUNT,
};

/* Those of its children. */
enum cover_below {
    COVER_LOOSE,      /* each child is watched for its own sake only */
    COVER_ASKED,      /* they are being read */
    COVER_ASKED_MANY, /* ... and are too many to be watched each */
    COVER_OUTDATED,   /* they were being read when the directory came to stand for another znode */
    COVER_ARMED,      /* each is known and watched */
    COVER_ARMED_MANY, /* only their names are */
    COVER_BELOW_COUNT,
};

struct cover {
    uint8_t own;   /* enum cover_own */
    uint8_t below; /* enum cover_below */
};

/* What stands behind COVER_KIDS at the server, see read/child_watch.h. */
enum child_watch_state {
    CHILD_WATCH_SET,
    CHILD_WATCH_ABSENT,  /* only a recursive watch */
    CHILD_WATCH_PENDING, /* the same, and a renewal is in flight or scheduled */
};

struct child_watch {
    uint8_t state;   /* enum child_watch_state */
    bool has_timer;  /* for a renewal */
    uint16_t events; /* received so far; wraps around */
};

enum cover_event {
    /* Of its own watches. */
    COVER_DATA_KNOWN, /* an answer has told the data or the Stat, and has left a watch */
    COVER_KIDS_KNOWN, /* the same of the names */
    COVER_KIDS_DROPPED, /* the same, but they are not cached: no memory, or the news were incomplete */
    COVER_DATA_FIRED,   /* the watch of the data has fired */
    COVER_KIDS_FIRED,   /* that of the names */
    COVER_ALL_FIRED,    /* the znode was deleted, or made */
    COVER_SESSION_LOST, /* and all its watches */
    /* Of both. */
    COVER_UNUSED,    /* nobody looks at the directory any more, and its names are not kept */
    COVER_FORGOTTEN, /* the inode stands for another znode, of which nothing is known */
    COVER_DEAD,      /* the inode stands for none */
    /* Of those of its children. */
    COVER_WANTED,          /* somebody has to hear of all that happens in the directory */
    COVER_TOO_MANY,        /* it has more children than are to be watched */
    COVER_CHILDREN_KNOWN,  /* each of them has been read */
    COVER_CHILDREN_FAILED, /* one could not be */
};

enum cover_move {
    COVER_REST,      /* nothing is to be done */
    COVER_READ_DATA, /* read the data or the Stat again, with a watch */
    COVER_READ_KIDS, /* the same with the names */
    COVER_READ_EACH, /* read each child, and tell the outcome by COVER_CHILDREN_KNOWN or _FAILED */
    COVER_LET_GO,    /* children that nobody looks at are not needed any more */
};

/* Takes the event in, and returns what the caller has to do, if somebody needs the znode. */
enum cover_move cover_step(struct cover *c, enum cover_event event);

static inline bool cover_has_data(struct cover c)
{
    return c.own == COVER_DATA || c.own == COVER_BOTH || c.own == COVER_DATA_STRAY;
}

static inline bool cover_has_kids(struct cover c)
{
    return c.own == COVER_KIDS || c.own == COVER_BOTH;
}

static inline bool cover_has_stray(struct cover c)
{
    return c.own == COVER_STRAY || c.own == COVER_DATA_STRAY;
}

static inline bool cover_is_armed(struct cover c)
{
    return c.below == COVER_ARMED || c.below == COVER_ARMED_MANY;
}

/* Whether its children are being read, to arm it. */
static inline bool cover_is_asked(struct cover c)
{
    return c.below == COVER_ASKED || c.below == COVER_ASKED_MANY || c.below == COVER_OUTDATED;
}

static inline bool cover_has_too_many(struct cover c)
{
    return c.below == COVER_ASKED_MANY || c.below == COVER_ARMED_MANY;
}

/* Whether each child is needed for the directory's sake. */
static inline bool cover_keeps_children(struct cover c)
{
    return c.below != COVER_LOOSE && !cover_has_too_many(c);
}

#endif
