/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_WATCH_STATE_H
#define FUSEFS_CORE_TREE_WATCH_STATE_H

/*
 * Which watches are set for a znode, and so how far its cached state can be trusted. watch_state.c has the transition table.
 *
 * The znode's own watches:
 *
 *      NONE ----- data read -----> DATA ----- listing read -----> BOTH
 *        ^                           |                              |
 *        +--------- fired -----------+----------- fired ------------+      and likewise through CHILDREN
 *
 * A directory is armed when each of its children is watched too, so that an inotify watch on it misses nothing:
 *
 *      UNARMED ----- used -----> ARMING ----- all children read -----> ARMED
 *         ^                        |                                     |
 *         +------- no reply -------+-------------- unused ---------------+
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The znode's own watches. */
enum watch_own {
    WATCH_NONE,
    WATCH_DATA,     /* of the data and the Stat */
    WATCH_CHILDREN, /* of the names of the children, or of there being none */
    WATCH_BOTH,
    /* one of names that are not kept any more: it stays at the server until it fires or is removed */
    WATCH_STRAY,
    WATCH_DATA_STRAY, /* that, and one of the data */
    WATCH_OWN_COUNT,
};

/* Those of its children. */
enum watch_below {
    WATCH_UNARMED,     /* each child is watched for its own sake only */
    WATCH_ARMING,      /* they are being read */
    WATCH_ARMING_MANY, /* ... and are too many to be watched each */
    WATCH_OUTDATED,    /* they were being read when the directory came to stand for another znode */
    WATCH_ARMED,       /* each is known and watched */
    WATCH_ARMED_MANY,  /* only their names are */
    WATCH_BELOW_COUNT,
};

/* Shared by all znodes of a mount. */
struct watch_totals {
    unsigned session; /* counts the sessions that began without watches */
    size_t data;      /* znodes with a data watch */
    size_t children;  /* and with a child watch */
};

struct watch_state {
    uint8_t own;                 /* enum watch_own; read it with watch_own_of */
    uint8_t below;               /* enum watch_below */
    unsigned session;            /* in which own was set */
    struct watch_totals *totals; /* NULL: none */
};

/* What stands behind WATCH_CHILDREN at the server, see read/child_watch.h. */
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

enum watch_state_event {
    /* Of its own watches. */
    WATCH_DATA_KNOWN,       /* an answer has told the data or the Stat, and has left a watch */
    WATCH_CHILDREN_KNOWN,   /* the same of the names */
    WATCH_CHILDREN_DROPPED, /* the same, but not cached: no memory, or an incomplete delta */
    WATCH_DATA_FIRED,       /* the watch of the data has fired */
    WATCH_CHILDREN_FIRED,   /* that of the names */
    WATCH_ALL_FIRED,        /* the znode was deleted, or made */
    /* Of both. */
    WATCH_UNUSED,    /* nobody looks at the directory any more, and its names are not kept */
    WATCH_FORGOTTEN, /* the inode stands for another znode, of which nothing is known */
    WATCH_DEAD,      /* the inode stands for none */
    /* Of those of its children. */
    WATCH_WANTED,        /* somebody has to hear of all that happens in the directory */
    WATCH_TOO_MANY,      /* it has more children than are to be watched */
    WATCH_ARMING_DONE,   /* each of them has been read */
    WATCH_ARMING_FAILED, /* one could not be */
};

enum watch_action {
    WATCH_NO_ACTION,     /* nothing is to be done */
    WATCH_READ_DATA,     /* read the data or the Stat again, with a watch */
    WATCH_READ_CHILDREN, /* the same with the names */
    WATCH_READ_EACH,     /* read each child, and tell the outcome by WATCH_ARMING_DONE or _FAILED */
    WATCH_RELEASE_CHILDREN, /* children that nobody looks at are not needed any more */
};

/* Takes the event in, and returns what the caller has to do, if somebody needs the znode. */
enum watch_action watch_state_step(struct watch_state *c, enum watch_state_event event);

/* Ends the own watches of all znodes, without visiting them. Directories stay armed. */
static inline void watch_totals_new_session(struct watch_totals *t)
{
    *t = (struct watch_totals){ .session = t->session + 1 };
}

static inline enum watch_own watch_own_of(struct watch_state c)
{
    return !c.totals || c.session == c.totals->session ? (enum watch_own)c.own : WATCH_NONE;
}

static inline bool watch_has_data(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_DATA || own == WATCH_BOTH || own == WATCH_DATA_STRAY;
}

static inline bool watch_has_children(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_CHILDREN || own == WATCH_BOTH;
}

static inline bool watch_has_stray(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_STRAY || own == WATCH_DATA_STRAY;
}

static inline bool watch_is_armed(struct watch_state c)
{
    return c.below == WATCH_ARMED || c.below == WATCH_ARMED_MANY;
}

/* Whether its children are being read, to arm it. */
static inline bool watch_is_arming(struct watch_state c)
{
    return c.below == WATCH_ARMING || c.below == WATCH_ARMING_MANY || c.below == WATCH_OUTDATED;
}

static inline bool watch_has_too_many(struct watch_state c)
{
    return c.below == WATCH_ARMING_MANY || c.below == WATCH_ARMED_MANY;
}

/* Whether each child is needed for the directory's sake. */
static inline bool watch_keeps_children(struct watch_state c)
{
    return c.below != WATCH_UNARMED && !watch_has_too_many(c);
}

#endif
